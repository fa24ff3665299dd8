/** A cluster without faults. A test injects the faults that it needs. */

import { drawPlan, withoutFaults, type RunPlan } from '../../../src/lab/simulator/base/plan.ts';
import type { Prng } from '../../../src/lab/simulator/base/prng.ts';
import type { World } from '../../../src/lab/simulator/world.ts';

/** The link latencies are those of one machine. */
export function calmPlan(prng: Prng, nodeCount: number): RunPlan {
  return withoutFaults(drawPlan(prng, { nodeCount, safetyMs: 0 }));
}

export function leaderOf(world: World): number | undefined {
  return world.pids.find((pid) => {
    const status = world.node(pid).consensus.status();
    return status.role === 'leader' && status.isServing;
  });
}

export function decidedOf(world: World): number {
  return Math.max(...world.pids.map((pid) => world.node(pid).consensus.getDecidedIdx()));
}
