/** What the owner of a bucket does to an archive, in virtual time. The bug bank shares these stories. */

import assert from 'node:assert/strict';

import { lastTimeOf } from '../../../../src/features/backup/archive/model/contents.ts';
import {
  parseObject,
  type SnapshotObject,
} from '../../../../src/features/backup/archive/model/names.ts';
import { PACE } from '../../../../src/features/backup/archive/write/context.ts';
import type { Scenario } from './scenarios.ts';

/** The snapshots and log objects that were written before the time. */
function olderThan(s: Scenario, timeMs: number): string[] {
  return s.names('').filter((name) => {
    const object = parseObject({ name, sizeBytes: 0 });
    return object !== undefined && lastTimeOf(object) < timeMs;
  });
}

function problemsOf(s: Scenario): string[] {
  return s.events.flatMap((event) => (event.kind === 'problem' ? event.message : []));
}

export const BUCKET_STORIES = {
  'counts another gap each time that it loses its whole past (Y27)'(s: Scenario) {
    s.start();
    for (const gapCount of [1, 2]) {
      s.write(3);
      for (const name of olderThan(s, Infinity)) s.store.delete(name);
      s.world.run(25_000);
      assert.deepEqual([s.report!.gapCount, s.report!.error], [gapCount, undefined]);
      s.assertLatest();
    }
  },

  'notices a lost old snapshot in a whole listing, and counts it while --keep wants it (Y26)'(
    s: Scenario,
  ) {
    s.start({ keepMs: 120_000, pace: { ...PACE, listAllMs: 60_000 } });
    while (s.names('.snapshot').length < 2) s.write(1);
    s.store.delete(s.names('.snapshot')[0]!);
    s.write(10);
    assert.equal(s.report!.gapCount, 0);
    s.write(15);
    assert.equal(s.report!.gapCount, 1);
    s.write(70);
    assert.equal(s.report!.gapCount, 0);
  },

  'counts the loss of a snapshot while it was away'(s: Scenario) {
    const first = s.start();
    s.write(3);
    first.isAlive = false;
    s.store.delete(s.names('.snapshot')[0]!);
    s.start();
    assert.equal(s.report!.gapCount, 1);
  },

  'outlives a lifecycle rule with --append-only, also while the cluster is idle (Y28)'(
    s: Scenario,
  ) {
    const keepMs = 40_000;
    s.store.deniesDeletion = true;
    s.start({
      isAppendOnly: true,
      keepMs,
      pace: { ...PACE, quietMs: 2_000, verifyMs: 30_000, leaseMs: 1_000 },
    });
    for (let round = 0; round < 20; round++) {
      if (round < 8) s.write(6);
      else s.world.run(9_000);
      // The rule does not delete in order.
      const old = olderThan(s, s.cluster.trueMs - 1.5 * keepMs);
      for (const [at, name] of old.entries()) if (at % 2 === 1 || at < 3) s.store.delete(name);
      s.assertLatest();
      assert.deepEqual([s.report!.gapCount, s.report!.error], [0, undefined]);
    }
    assert.deepEqual(
      [s.store.requestCounts.delete, s.names('-merged.log'), problemsOf(s)],
      [0, [], []],
    );
  },

  'stores a new snapshot if the latest one goes cold, and deletes cold objects in their time (Y29)'(
    s: Scenario,
  ) {
    s.start({ keepMs: 200_000 });
    s.write(3);
    for (const name of olderThan(s, Infinity)) s.store.cold.add(name);
    s.write(15);
    s.assertLatest();
    assert.equal(s.report!.gapCount, 1);
    assert.match(s.report!.error!, /objects are in cold storage/);
    s.write(170);
    assert.deepEqual([s.report!.gapCount, s.report!.error], [0, undefined]);
    assert.ok(s.names('').every((name) => !s.store.cold.has(name)));
  },

  'continues a wholly cold archive only if the nodes remember it (Y29)'(s: Scenario) {
    const first = s.start();
    s.write(3);
    first.isAlive = false;
    for (const name of s.names('')) s.store.cold.add(name);
    const names = s.names('');
    assert.throws(() => s.start({ keepMs: 1_000 }), /may be the archive of another cluster/);
    assert.deepEqual(s.names(''), names);
    s.start({
      *recall() {
        yield 1;
        return { ageMs: 1_000, gapCount: 0 };
      },
    });
    s.write(3);
    s.assertLatest();
  },

  'places a recent time although the objects before it are cold'(s: Scenario) {
    s.start({ keepMs: 200_000 });
    while (s.names('.snapshot').length < 2) s.write(1);
    s.write(3);
    const { timeMs } = parseObject({
      name: s.names('.snapshot').sort()[1]!,
      sizeBytes: 0,
    }) as SnapshotObject;
    s.cluster.clockErrorMs = 10_000;
    const disputed = s.write(4);
    s.cluster.clockErrorMs = 0;
    s.write(10);
    const recent = s.write(2);
    s.write(2);
    for (const name of olderThan(s, timeMs)) s.store.cold.add(name);
    assert.ok(s.store.cold.size > 20);
    assert.equal(s.at(recent), recent.digest);
    // Clocks that disagree make the restore search the archiver's readings in every era.
    assert.throws(() => s.at(disputed), /cannot be placed/);
    assert.throws(() => s.at(s.cluster.instants[2]!), /cold storage/);
  },

  'prunes although every object goes cold before --keep ends'(s: Scenario) {
    s.start({ keepMs: 80_000, pace: { ...PACE, listAllMs: PACE.listMs } });
    const [first] = s.names('.snapshot');
    for (let round = 0; round < 20; round++) {
      s.write(4);
      for (const name of olderThan(s, s.cluster.trueMs - 40_000)) s.store.cold.add(name);
    }
    assert.ok(!s.store.objects.has(first!));
    assert.deepEqual(s.gaps, []);
    s.assertLatest();
  },

  'keeps reporting that it may not delete'(s: Scenario) {
    s.store.deniesDeletion = true;
    s.start({ keepMs: 10_000 });
    s.write(20);
    for (let round = 0; round < 20; round++) {
      s.write(4);
      assert.match(s.report!.error!, /old objects are kept/);
    }
  },

  'exits after a pause in which its successor has deleted its lease (Y8)'(s: Scenario) {
    const pace = { ...PACE, leaseMs: 1_000 };
    const first = s.start({ pace });
    first.pausedUntilUs = s.world.queue.nowUs + 120e6;
    const second = s.start({ pace });
    s.world.run(95_000);
    assert.ok(!s.store.objects.has('0000000000000005.lease'));
    assert.deepEqual([first.isAlive, second.isAlive], [false, true]);
  },
};
