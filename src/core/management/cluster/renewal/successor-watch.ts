/** Decides when a gateway or an archiver leaves its cluster for a restored one (N48). */

import { AssertionError } from '../../../base/assert.js';
import { reasonOf } from '../../../base/errors.js';
import { RENEWAL_POLL_MS, SUCCESSOR_WAIT_MS } from '../../../base/limits.js';

export interface SuccessorWatch<Moved> {
  readonly reachesQuorum: () => Promise<boolean>;
  /** Whether the client's file already names another cluster, so that there is no way back. */
  readonly hasLeft: () => boolean;
  /** Moves to the successor. Resolves to undefined if there is none. */
  readonly move: () => Promise<Moved | undefined>;
  /** Called when a move fails for a new reason. */
  readonly onProblem: (problem: string) => void;
  readonly nowMs: () => number;
  readonly sleep: (durationMs: number) => Promise<void>;
  readonly hasEnded: () => boolean;
}

/** Many processes may share a read-only file, and must not keep the successor busy. */
const PAUSE_AFTER_FAILURE_MS = 8_000;

/** Resolves to the result of the move, or to undefined once the watch has ended. */
export async function watchForSuccessor<Moved>(
  watch: SuccessorWatch<Moved>,
): Promise<Moved | undefined> {
  let lostAtMs: number | undefined;
  let lastProblem = '';
  for (;;) {
    await watch.sleep(RENEWAL_POLL_MS);
    lostAtMs = (await watch.reachesQuorum()) ? undefined : (lostAtMs ?? watch.nowMs());
    if (watch.hasEnded()) return undefined;
    // While the old cluster serves, the restored host was only cut off, and lacks its writes.
    const isLost = lostAtMs !== undefined && watch.nowMs() - lostAtMs >= SUCCESSOR_WAIT_MS;
    if (!isLost && !watch.hasLeft()) continue;
    try {
      const moved = await watch.move();
      if (moved !== undefined) return moved;
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      if (reasonOf(error) !== lastProblem) watch.onProblem((lastProblem = reasonOf(error)));
      await watch.sleep(PAUSE_AFTER_FAILURE_MS);
    }
  }
}
