/**
 * A survivor's part in `omnikv rescue` on another host. It agrees to one rescue only, so that the
 * survivors of a cluster found one successor and not several (M29).
 *
 * The agreement is durable, because the rescuing host may fail just after its point of no return. It
 * ends when that host's node connects as a member of the old cluster, which proves that the rescue
 * was given up.
 */

import { reasonOf } from '../../../core/base/errors.ts';
import { encodeRescuerFile, readRescuerFile } from '../../../core/config/rescuer-file.ts';
import type { FileSystem } from '../../../core/base/platform/ports/index.ts';
import { replaceDataFile } from '../../../core/log/storage/directory/data-directory.ts';
import type { RequestOf } from '../../../core/store/wire/requests.ts';
import type { Refusal } from '../../../core/node/replica/requests/request.ts';

export interface RescueAgreementOptions {
  readonly pid: number;
  readonly fileSystem: FileSystem;
  readonly path: string;
  readonly members: () => readonly number[];
  readonly hasQuorum: () => boolean;
}

export class RescueAgreement {
  readonly #options: RescueAgreementOptions;
  /** False once the file is known to be absent, so that an ordinary connection reads nothing. */
  #mayExist: boolean;

  constructor(options: RescueAgreementOptions) {
    this.#options = options;
    this.#mayExist = options.fileSystem.status(options.path) !== undefined;
  }

  /** Returns why the node rejects the request, in which case it has changed nothing. */
  agree({ by, takesOver, isCheck }: RequestOf<'agreeToRescue'>): Refusal | undefined {
    const { pid, fileSystem, path, members, hasQuorum } = this.#options;
    const rejection = (reason: string): Refusal => {
      const message = `node ${pid} does not agree to the rescue: ${reason}`;
      return { code: 'OMNIKV_NOT_RESCUED', message, leader: 0 };
    };
    if (hasQuorum()) return rejection('it has a quorum');
    try {
      const other = readRescuerFile(fileSystem, path, members()) ?? by;
      if (other !== by && !takesOver)
        return rejection(`it has agreed to one on the host of node ${other}`);
      if (isCheck) return undefined;
      this.#mayExist = true;
      replaceDataFile(fileSystem, path, encodeRescuerFile(by));
      return undefined;
    } catch (error) {
      return rejection(reasonOf(error));
    }
  }

  onPeerUp(peer: number): void {
    const { fileSystem, path } = this.#options;
    if (!this.#mayExist) return;
    try {
      if (readRescuerFile(fileSystem, path, [peer]) === undefined) return;
      fileSystem.remove(path);
      this.#mayExist = false;
    } catch {
      // An agreement that stays only makes another rescue ask for `--take-over`.
    }
  }
}
