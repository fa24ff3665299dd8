/**
 * The node's side of `omnikv rescue`. In the node's own directory, the command asks it to stop by
 * locking `data/rescue/`. The kernel frees that lock when the command dies, and the node then runs
 * again on whichever data the directory holds. On another host, the command asks for an agreement.
 */

import { stat } from 'node:fs/promises';

import { startNodes } from '../../../core/base/advice/index.ts';
import { EXIT, OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import { RUN_FILE_CHECK_MS } from '../../../core/base/limits.ts';
import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import { nodeFileSystem as fileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import { sleep } from '../../../core/base/platform/node/real-time.ts';
import { replaceDataFile } from '../../../core/log/storage/directory/data-directory.ts';
import type { Refusal } from '../../../core/node/replica/requests/request.ts';
import type { NodeContext } from '../../../core/node/server/node-feature.ts';
import type { RequestOf } from '../../../core/store/wire/requests.ts';
import { isDirectoryHeld } from '../rescue/held-directory.ts';
import { encodeRescuerFile, readRescuerFile } from '../cluster/rescuer-file.ts';

/** The command prints its result in this time after it has freed the lock. */
const LAST_WORDS_MS = 2_000;

type RescuePaths = Pick<ClusterLayout, 'rescueDirectory' | 'rescueMarkerFile'>;

/**
 * Whether a rescue is in progress, or has passed its point of no return. A node asks after it has
 * locked its data, and a rescue checks that lock after it has taken its own, so one of the two sees
 * the other.
 */
async function isRescueUnderWay(layout: RescuePaths): Promise<boolean> {
  // If the disk hangs, these calls block a pool thread and not the event loop (R8).
  const exists = (path: string) => stat(path).then(Boolean, () => false);
  if (!(await exists(layout.rescueDirectory))) return false;
  return (await exists(layout.rescueMarkerFile)) || (await isDirectoryHeld(layout.rescueDirectory));
}

/** Does not return if the node has opened its data during a rescue. It must have sent nothing yet. */
export async function leaveIfRescued({ layout, process }: NodeContext): Promise<void> {
  if (!(await isRescueUnderWay(layout))) return;
  process.restartAtOnce();
  const message = `a rescue of ${layout.directory} is in progress or was interrupted`;
  // A supervisor restarts a node after this status, and `omnikv run` then waits for the rescue.
  throw new OmnikvError('OMNIKV_NOT_RESCUED', message, { suggestions: [startNodes()] });
}

/** Stops the node when a rescue asks for it. A node with a quorum never stops for one. */
export function watchForRescue(node: NodeContext): void {
  const { layout, quorum, process } = node;
  const hasQuorum = (): boolean => quorum.withoutQuorum === undefined;
  const check = async (): Promise<void> => {
    const isAsked = !hasQuorum() && (await isRescueUnderWay(layout).catch(() => false));
    if (!isAsked || hasQuorum()) later();
    else if (!process.isStopping) process.stop('rescue', () => endForRescue(node));
  };
  const later = (): void => void setTimeout(() => void check(), RUN_FILE_CHECK_MS).unref();
  later();
}

/**
 * Resolves to the exit status. A new program has freed the node's memory, which the rescue needs for
 * the same data.
 */
async function endForRescue({ layout, process }: NodeContext): Promise<number> {
  const { supervision } = process;
  if (supervision === undefined) return EXIT.done;
  process.restart?.();
  // The command runs in this container, and would end with it.
  if (supervision.supervisor === 'container' || supervision.supervisor === 'kubernetes') {
    while (await isDirectoryHeld(layout.rescueDirectory)) await sleep(RUN_FILE_CHECK_MS);
    await sleep(LAST_WORDS_MS);
  }
  return EXIT.unavailable;
}

/**
 * A survivor's part in a rescue on another host. It agrees to one rescue only, so that the survivors
 * of a cluster found one successor and not several (M29).
 *
 * The agreement is durable, because the rescuing host may fail just after its point of no return. It
 * ends when that host's node connects as a member of the old cluster, which proves that the rescue
 * was given up.
 */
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
