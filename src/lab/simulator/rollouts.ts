/** Restarts the nodes of a user's machine as a deployment does, so that they meet other releases. */

import type { Prng } from './base/prng.ts';
import type { World } from './world.ts';

const MIN_GAP_MS = 300;
const MAX_GAP_MS = 900;

/** Restarts a node now and then while all run, until the faults end. */
export function startRollouts(world: World, prng: Prng, safetyMs: number): void {
  const restartOne = (): void => {
    const isWhole = world.pids.every((pid) => world.stateOf(pid) === 'running');
    if (!isWhole) return;
    const pid = prng.pick(world.pids);
    world.kill(pid);
    world.start(pid);
  };
  for (let atMs = MIN_GAP_MS; atMs < safetyMs; atMs += prng.int(MIN_GAP_MS, MAX_GAP_MS))
    world.queue.after(atMs * 1_000, restartOne);
}
