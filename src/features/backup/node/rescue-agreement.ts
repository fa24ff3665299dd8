/**
 * A survivor's part in `omnikv rescue` on another host. It agrees to one rescue only, so that the
 * survivors of a cluster found one successor and not several (M29).
 *
 * The agreement is durable, because the rescuing host may fail just after its point of no return. It
 * ends when that host's node connects as a member of the old cluster, which proves that the rescue
 * was given up.
 */

import { reasonOf } from '../../../core/base/errors.ts';
import { encodeRescuerFile, readRescuerFile } from '../cluster/rescuer-file.ts';
import { nodeFileSystem as fileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import type { NodeContext } from '../../../core/node/server/node-feature.ts';
import { replaceDataFile } from '../../../core/log/storage/directory/data-directory.ts';
import type { RequestOf } from '../../../core/store/wire/requests.ts';
import type { Refusal } from '../../../core/node/replica/requests/request.ts';

export class RescueAgreement {
  readonly #node: NodeContext;
  readonly #path: string;
  /** False once the file is known to be absent, so that an ordinary connection reads nothing. */
  #mayExist: boolean;

  constructor(node: NodeContext) {
    this.#node = node;
    this.#path = node.layout.rescuerFile(node.pid);
    this.#mayExist = fileSystem.status(this.#path) !== undefined;
  }

  /** Returns why the node rejects the request, in which case it has changed nothing. */
  agree({ by, takesOver, isCheck }: RequestOf<'agreeToRescue'>): Refusal | undefined {
    const { pid, replica, quorum } = this.#node;
    const rejection = (reason: string): Refusal => {
      const message = `node ${pid} does not agree to the rescue: ${reason}`;
      return { code: 'OMNIKV_NOT_RESCUED', message, leader: 0 };
    };
    if (quorum.withoutQuorum === undefined) return rejection('it has a quorum');
    try {
      const other =
        readRescuerFile(fileSystem, this.#path, replica.configuration?.members ?? []) ?? by;
      if (other !== by && !takesOver)
        return rejection(`it has agreed to one on the host of node ${other}`);
      if (isCheck) return undefined;
      this.#mayExist = true;
      replaceDataFile(fileSystem, this.#path, encodeRescuerFile(by));
      return undefined;
    } catch (error) {
      return rejection(reasonOf(error));
    }
  }

  onPeerUp(peer: number): void {
    if (!this.#mayExist) return;
    try {
      if (readRescuerFile(fileSystem, this.#path, [peer]) === undefined) return;
      fileSystem.remove(this.#path);
      this.#mayExist = false;
    } catch {
      // An agreement that stays only makes another rescue ask for `--take-over`.
    }
  }
}
