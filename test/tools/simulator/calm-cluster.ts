/** A cluster without faults. A test injects the faults that it needs. */

import { drawPlan, type RunPlan } from '../../../src/core/tools/simulator/base/plan.js';
import type { Prng } from '../../../src/core/tools/simulator/base/prng.js';
import type { World } from '../../../src/core/tools/simulator/world.js';

/** The link latencies are those of one machine. */
export function calmPlan(prng: Prng, nodeCount: number): RunPlan {
  const plan = drawPlan(prng, { nodeCount, safetyMs: 0 });
  const never = Object.fromEntries(Object.keys(plan.nemesis).map((name) => [name, Infinity]));
  return {
    ...plan,
    coordination: undefined,
    parts: undefined,
    nemesis: { ...plan.nemesis, ...never },
    cluster: {
      ...plan.cluster,
      flexibleQuorum: undefined,
      electionTickTimeout: 30,
      leaderPriorities: Array.from({ length: nodeCount }, () => 0),
    },
    disk: {
      ...plan.disk,
      ...{ syncLatencyUs: 300, writeLatencyUs: 30, spikeProbability: 0, errorProbability: 0 },
      ...{ syncErrorProbability: 0, shortWriteProbability: 0, capacityBytes: Infinity },
    },
    network: {
      ...plan.network,
      ...{ minLatencyUs: 50, meanLatencyUs: 200, lossProbability: 0, duplicateProbability: 0 },
      ...{ reorderProbability: 0, breakProbability: 0, isCutSilent: true },
      bytesPerSecond: Infinity,
      distanceUs: 0,
    },
    clients: { count: 3, meanLatencyUs: 200, breakProbability: 0 },
  };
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
