/** D50 under load: files vanish or are replaced on all nodes, again and again, and then the power fails. */

import assert from 'node:assert/strict';
import { checkHistory } from '../../../src/lab/checker/index.ts';
import { Prng } from '../../../src/lab/simulator/base/prng.ts';
import { requireConvergence } from '../../../src/lab/simulator/liveness.ts';
import { World } from '../../../src/lab/simulator/world.ts';
import { calmPlan } from './calm-cluster.ts';

const WRITER = {
  weights: { put: 1 },
  keyCount: 5,
  largeShare: 0,
  largeSizeBytes: 0,
  oneShotShare: 1,
  repeatShare: 0,
  thinkUs: 10_000,
  deadlineMs: 2_000,
  callerCount: 4,
  maxSessions: 1,
  closeEveryMs: Infinity,
  isConfined: false,
};

export function survivesDeletions(seed: number, { isReplacing = false } = {}): void {
  const prng = new Prng(`deleted files ${seed}`);
  const calm = calmPlan(prng.split('plan'), 3);
  const snapshots = { pointBytes: 2_048, keptBytes: 128 };
  const plan = { ...calm, cluster: { ...calm.cluster, snapshots, segmentBytes: 4_096 } };
  const world = new World({ plan, prng, onExit: () => undefined });
  const until = (isReached: () => boolean) => {
    const isInTime = world.run(world.queue.nowUs + 20_000_000, isReached);
    assert.ok(isInTime, world.violation?.message ?? 'the cluster has stalled');
  };
  for (const pid of world.pids) world.start(pid);
  const writer = world.addClient(9, WRITER);
  writer.start();
  const decideMore = () => {
    const count = world.invariants.decided.length + prng.int(5, 40);
    until(() => world.invariants.decided.length > count);
  };
  // The copy of a preallocated segment has zeros where the later records are.
  const copyOf = (path: string, bytes: Uint8Array) =>
    isReplacing && !path.endsWith('.tmp')
      ? bytes.slice().fill(0, prng.pick([prng.int(0, bytes.length), bytes.length]))
      : undefined;
  for (let round = 0; round < 6; round++) {
    decideMore();
    const share = prng.pick([0.4, 1]);
    const repairs = world.pids.map((pid) =>
      world.node(pid).deleteFiles(() => prng.chance(share), copyOf),
    );
    until(() => repairs.every(({ isRepairing }) => !isRepairing));
  }
  decideMore();
  world.blackout();
  for (const pid of world.pids) world.start(pid);
  decideMore();
  writer.stopNew();
  requireConvergence(world);
  const verdict = checkHistory(world.history.entries(), { maxSteps: 5_000_000 });
  world.invariants.atEnd({ verdict });
  assert.equal(world.violation?.message, undefined);
}
