/** Runs the watch for a successor in virtual time. */

import { watchForSuccessor } from '../../../src/core/management/cluster/renewal/successor-watch.js';

export interface Scenario {
  readonly hasQuorumAt: (nowMs: number) => boolean;
  readonly hasLeft?: boolean;
  /** The move fails until then, as it does for a read-only file. */
  readonly failsUntilMs?: number;
}

/** `movedAtMs` is undefined if the client has stayed for ten minutes. */
export async function watchIn({ hasQuorumAt, hasLeft = false, failsUntilMs = 0 }: Scenario) {
  let nowMs = 0;
  const problems: string[] = [];
  const movedAtMs = await watchForSuccessor({
    reachesQuorum: () => Promise.resolve(hasQuorumAt(nowMs)),
    hasLeft: () => hasLeft,
    move: () =>
      nowMs < failsUntilMs ? Promise.reject(new Error('read-only')) : Promise.resolve(nowMs),
    onProblem: (problem) => void problems.push(problem),
    nowMs: () => nowMs,
    sleep: (durationMs) => Promise.resolve(void (nowMs += durationMs)),
    hasEnded: () => nowMs > 600_000,
  });
  return { movedAtMs, problems };
}
