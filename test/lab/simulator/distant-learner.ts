/** A lone member, as `member abandon` can leave it, gets a new member in a distant site. */

import assert from 'node:assert/strict';

import { Prng } from '../../../src/lab/simulator/base/prng.ts';
import { checkFetches, PROBE_PLAN, requireNewMember } from '../../../src/lab/simulator/liveness.ts';
import { World } from '../../../src/lab/simulator/world.ts';
import { calmPlan } from './calm-cluster.ts';

const ROUND_TRIP_MS = 300;

/** The member waits for no peer, so it writes several snapshots within each round trip (X9). */
export function joinsBusyLoneMember(): void {
  const prng = new Prng('distant learner');
  const calm = calmPlan(prng.split('plan'), 1);
  const plan = {
    ...calm,
    network: { ...calm.network, distanceUs: 500 * ROUND_TRIP_MS, siteCount: 2 },
    cluster: { ...calm.cluster, snapshots: { pointBytes: 512, keptBytes: 64 } },
    clients: { ...calm.clients, count: 0 },
  };
  const world = new World({ plan, prng, onExit: () => undefined });
  world.start(1);
  world.addClient(1, { ...PROBE_PLAN, thinkUs: 5_000 }).start();
  world.run(500_000);
  const compactedIdx = world.node(1).consensus.getCompactedIdx();
  world.run(world.queue.nowUs + 500 * ROUND_TRIP_MS);
  assert(world.node(1).consensus.getCompactedIdx() > compactedIdx);
  requireNewMember(world);
  checkFetches(world);
  assert.equal(world.violation?.message, undefined);
}
