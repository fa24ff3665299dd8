/**
 * A case that seeds rarely produce: a cut-off leader returns with its own entries at and above the
 * index of the snapshot that it then needs (X4).
 */

import { expect, test } from 'vitest';

import { checkHistory } from '../../../src/lab/checker/index.ts';
import { requireConvergence } from '../../../src/lab/simulator/liveness.ts';
import type { CutLink } from '../../../src/lab/simulator/network/partitions.ts';
import { Prng } from '../../../src/lab/simulator/base/prng.ts';
import { World } from '../../../src/lab/simulator/world.ts';
import { calmPlan, leaderOf } from './calm-cluster.ts';
import { joinsBusyLoneMember } from './distant-learner.ts';

/** Enough callers that the entries which only the leader accepts reach beyond the next snapshot. */
const WRITER = {
  ...{ weights: { put: 1 }, keyCount: 5, largeShare: 0, largeSizeBytes: 0 },
  ...{ oneShotShare: 1, repeatShare: 0, thinkUs: 20_000, deadlineMs: 2_000, callerCount: 80 },
  ...{ maxSessions: 1, closeEveryMs: Infinity, isConfined: false },
};

test(
  'a snapshot is installed below the end of a log, and nothing is lost',
  { timeout: 60_000 },
  () => {
    const prng = new Prng('below the end');
    const calm = calmPlan(prng.split('plan'), 3);
    const snapshots = { pointBytes: 3_072, keptBytes: 128 };
    const plan = { ...calm, cluster: { ...calm.cluster, snapshots } };
    const world = new World({ plan, prng, onExit: () => undefined });
    const until = (isReached: () => boolean): void => {
      expect(world.run(world.queue.nowUs + 10_000_000, isReached), world.violation?.message).toBe(
        true,
      );
    };
    for (const pid of world.pids) world.start(pid);
    world.addClient(9, WRITER).start();
    until(() => leaderOf(world) !== undefined && world.invariants.decided.length > 60);
    const alone = leaderOf(world)!;
    const others = world.pids.filter((pid) => pid !== alone);
    const cuts = others.flatMap((pid): CutLink[] => [
      [pid, alone],
      [alone, pid],
    ]);
    world.partition('the leader', cuts);
    const log = world.node(alone).consensus;
    until(() => {
      return others.every(
        (pid) => world.node(pid).consensus.getCompactedIdx() > log.getDecidedIdx(),
      );
    });
    for (const client of world.clients.values()) client.stopNew();
    requireConvergence(world);
    expect(world.marks.counts()).toHaveProperty('snapshot installed below the end of the log');
    world.invariants.atEnd({
      verdict: checkHistory(world.history.entries(), { maxSteps: 5_000_000 }),
    });
    expect(world.violation).toBeUndefined();
  },
);

test('X9: a distant learner joins a member whose snapshots last less than a round trip', () => {
  expect(joinsBusyLoneMember).not.toThrow();
});

test('D42: a lagging node catches up although its only source has a damaged snapshot', () => {
  const prng = new Prng('damaged snapshot');
  const calm = calmPlan(prng.split('plan'), 3);
  const snapshots = { pointBytes: 1_024, keptBytes: 128 };
  const plan = { ...calm, cluster: { ...calm.cluster, snapshots } };
  const world = new World({ plan, prng, onExit: () => undefined });
  world.start(1);
  world.start(2);
  const writer = world.addClient(9, { ...WRITER, callerCount: 4 });
  writer.start();
  world.run(10_000_000, () => world.node(1).consensus.getCompactedIdx() > 0);
  writer.stopNew();
  world.run(world.queue.nowUs + 1_000_000, () => false);
  const decidedIdx = world.node(1).consensus.getDecidedIdx();
  world.kill(2);
  expect(world.damageSnapshot(1)).toBe(true);
  world.start(3);
  const hasCaughtUp = (): boolean => world.node(3).stateMachine.appliedIdx >= decidedIdx;
  expect(world.run(world.queue.nowUs + 10_000_000, hasCaughtUp)).toBe(true);
  expect(world.marks.counts()).toHaveProperty('damaged snapshot noticed');
  expect(world.violation).toBeUndefined();
});
