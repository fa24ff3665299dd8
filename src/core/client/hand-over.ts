/** Waits for a successor that is starting, catching up or has a slow disk. */

import { errorIdOf } from '../base/errors.ts';
import { HAND_OVER_TIMEOUT_MS } from '../base/limits.ts';

const PAUSE_MS = 100;

/** A leader gives up a hand-over after a second, so this asks again while a whole attempt fits. */
export async function repeatHandOver<Result>(
  attempt: () => Promise<Result>,
  leftMs: () => number,
  sleep: (durationMs: number) => Promise<unknown>,
): Promise<Result> {
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      const hasTime = leftMs() > HAND_OVER_TIMEOUT_MS + 2 * PAUSE_MS;
      if (errorIdOf(error) !== 'OMNIKV_NOT_HANDED_OVER' || !hasTime) throw error;
      await sleep(PAUSE_MS);
    }
  }
}
