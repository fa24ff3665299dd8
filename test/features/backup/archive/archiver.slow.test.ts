import { describe, expect, it } from 'vitest';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { packEntries } from '../../../../src/core/store/wire/packed-entries.ts';
import { digitsOf } from '../../../../src/features/backup/archive/model/names.ts';
import {
  encodeBlock,
  encodeFirst,
  LOG_END_1,
  LOG_HEAD_1,
  VERSION_MARK,
} from '../../../../src/features/backup/archive/model/records.ts';
import { replayMoment } from '../../../../src/features/backup/archive/read/replay.ts';
import { PACE } from '../../../../src/features/backup/archive/write/context.ts';
import { StoreError } from '../../../../src/features/backup/object-store/store.ts';
import { ArchiveRun } from '../../../../src/lab/simulator/archive/archive-run.ts';
import { atOnce } from '../../../../src/lab/simulator/archive/archive-world.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { sweep } from '../../../support/sweep.ts';
import { archiveUnderWrongClocks, LATEST, Scenario, STORIES, YEAR_MS } from './scenarios.ts';

describe('the archiver', () => {
  it.each(Object.entries(STORIES))('%s', (_, story) => story(new Scenario()));

  const seedCount = sweep({ part: 1, whole: 100 });
  const firstSeeds = Array.from(
    { length: sweep({ part: 1, whole: 20 }) },
    (_, at) => 1 + at * seedCount,
  );
  it.each(firstSeeds)(
    'keeps the invariants of the simulator under random faults, from seed %i',
    (first) => {
      for (let seed = first; seed < first + seedCount; seed++)
        expect(() => new ArchiveRun({ prng: new Prng(seed) }).run(), `seed ${seed}`).not.toThrow();
    },
  );

  it('has no gap if a snapshot appears after its put has failed and its log was dropped', () => {
    const s = new Scenario();
    const { objects } = s.store;
    const put = objects.set.bind(objects);
    const delayed: [string, Uint8Array][] = [];
    objects.set = (name, bytes) => {
      if (!name.endsWith('.snapshot')) return put(name, bytes);
      delayed.push([name, bytes]);
      throw new StoreError('unavailable', 'no answer');
    };
    s.start();
    s.write(5);
    put(...delayed[0]!);
    const { snapshots, logs } = s.world.catalog().contents;
    expect(logs[0]!.firstIdx).toBeGreaterThan(snapshots[0]!.idx);
    // The archiver lists the late snapshot before it can store another.
    s.world.run(2 * PACE.listMs);
    objects.set = put;
    s.world.run(PACE.retryMs);
    s.write(2);
    expect(s.gaps).toEqual([]);
    s.assertLatest();
  });

  it('places the times after a clock that was ahead, even if the stamps keep its wrong time', () => {
    const s = new Scenario();
    s.cluster.holdsStamps = true;
    STORIES['places the times after a clock that was ahead, and none during it (Y7)'](s);
  });

  it("places a time that the leader's clock has shown twice only with the archiver's", () => {
    const s = new Scenario();
    s.start();
    const twice = s.write(5);
    s.cluster.clockErrorMs = -5_000;
    s.write(5);
    expect(s.at(twice)).toBe(twice.digest);
    expect(() => s.at(twice, 'leader')).toThrow('cannot be placed');
  });

  it("names a command for each clock's state, and --clock leader (Y23)", () => {
    const s = new Scenario();
    s.world.clockErrorMs = 6_000;
    s.start();
    const [byArchiver, byLeader] = [s.write(3), s.write(4)];
    s.write(2);
    const moment = { kind: 'at', timeMs: byLeader.trueMs } as const;
    const line = (idx: number): unknown =>
      expect.stringMatching(
        `^\\S+Z by the leader's clock, \\S+Z by the archiver's: the same command with --before ${idx}$`,
      );
    expect(() => s.world.restore(moment)).toThrow(
      expect.objectContaining({
        code: 'OMNIKV_NOT_ARCHIVED',
        suggestions: [
          line(byArchiver.idx),
          line(byLeader.idx),
          expect.stringContaining('--flushes'),
          expect.stringContaining('--clock leader'),
        ],
      }),
    );
    expect(s.at(byLeader, 'leader')).toBe(byLeader.digest);
  });

  it('places a time between wrong clocks if no write lies between them (Y23)', () => {
    const s = new Scenario();
    s.cluster.clockErrorMs = 5_000;
    s.start();
    s.write(2);
    s.world.run(10_000);
    const idle = { trueMs: s.cluster.trueMs };
    s.world.run(10_000);
    const { digest } = s.write(1);
    expect(s.at(idle)).toBe(digest);
  });

  it('says whether both clocks have placed a time (Y21)', () => {
    const s = new Scenario();
    const first = s.start();
    const seen = s.write(2);
    first.isAlive = false;
    const unseen = s.write(2);
    s.start();
    const isConfirmed = ({ trueMs: timeMs }: typeof seen) =>
      atOnce(replayMoment(s.world.catalog(), { kind: 'at', timeMs })).isTimeConfirmed;
    expect([seen, unseen].map(isConfirmed)).toEqual([true, false]);
  });

  it.each([
    [3_000, 'ahead of'],
    [-3_000, 'behind'],
  ])("reports a leader's clock that is off by %i ms, until it is corrected", (errorMs, words) => {
    const s = new Scenario();
    s.start();
    s.cluster.clockErrorMs = errorMs;
    s.world.run(5_000);
    expect(s.report!.error).toContain(`${words} the archiver's`);
    s.cluster.clockErrorMs = 0;
    s.world.run(5_000);
    expect(s.report!.error).toBeUndefined();
  });

  it('gives no new state for a pruned time after a clock was ahead and then behind (Y7)', () => {
    const s = new Scenario();
    s.start({ keepMs: 20_000 });
    const pruned = s.write(2);
    for (const errorMs of [YEAR_MS, -YEAR_MS, 0]) {
      s.cluster.clockErrorMs = errorMs;
      s.write(3);
    }
    const kept = s.write(1);
    for (const { name, era } of s.world.catalog().contents.logs) {
      if (era === 0) s.store.delete(name);
    }
    expect(() => s.at(pruned)).toThrow('cannot be placed');
    expect(s.at(kept)).toBe(kept.digest);
  });

  it('gives no later state for a time whose held stamps were pruned (Y7)', () => {
    const s = new Scenario();
    s.cluster.holdsStamps = true;
    s.start().isAlive = false;
    s.write(1);
    s.cluster.clockErrorMs = -YEAR_MS;
    const during = s.write(3);
    s.cluster.clockErrorMs = 0;
    const { appliedIdx } = s.cluster.stateMachine;
    const readLog = s.cluster.readLog.bind(s.cluster);
    s.cluster.readLog = function* (fromIdx) {
      const page = yield* readLog(fromIdx);
      yield 1_000;
      return { ...page, entries: page.entries.slice(0, 1) };
    };
    s.start({ keepMs: 100_000 });
    s.world.run(30_000);
    for (const { name, endIdx } of s.world.catalog().contents.logs) {
      if (endIdx < appliedIdx) s.store.delete(name);
    }
    expect(() => s.at(during)).toThrow('cannot be placed');
  });

  it('gives no later state if a held stamp before the first snapshot was pruned (Y7)', () => {
    const s = new Scenario();
    s.cluster.holdsStamps = true;
    const openSnapshot = s.cluster.openSnapshot.bind(s.cluster);
    s.cluster.openSnapshot = function* () {
      yield 20_000;
      return yield* openSnapshot();
    };
    s.start();
    s.cluster.clockErrorMs = -YEAR_MS;
    const during = s.write(3);
    s.write(2);
    s.cluster.clockErrorMs = 0;
    const { appliedIdx } = s.cluster.stateMachine;
    s.world.run(20_000);
    for (const { name, firstIdx, form } of s.world.catalog().contents.logs) {
      expect(firstIdx === appliedIdx || form === 'early').toBe(true);
      if (firstIdx < appliedIdx) s.store.delete(name);
    }
    for (const clock of [undefined, 'leader'] as const)
      expect(() => s.at(during, clock)).toThrow('cannot be placed');
  });

  it('claims no time for a snapshot that has lost the writes during its transfer (Y9)', () => {
    const s = new Scenario();
    const openSnapshot = s.cluster.openSnapshot.bind(s.cluster);
    s.cluster.openSnapshot = function* () {
      const source = yield* openSnapshot();
      s.cluster.write();
      return source;
    };
    s.start();
    s.cluster.isReachable = false;
    s.world.run(1_000);
    for (const name of s.names('.log')) s.store.delete(name);
    s.world.run(20_000);
    expect(() => s.at({ trueMs: s.world.catalog().contents.ranges[0]!.toMs })).toThrow('gap');
    expect(s.report).toMatchObject({ ageMs: undefined, windowStartMs: undefined });
  });

  it('needs --history for an index that two timelines have', () => {
    const s = new Scenario();
    s.start();
    const { idx, digest } = s.write(5);
    s.cluster.rollBack(3);
    s.world.run(2_000);
    s.adopt();
    s.assertLatest();
    s.write(5);
    expect(() => s.world.restore({ kind: 'before', idx })).toThrow('timelines 1 and 2');
    expect(s.world.restore({ kind: 'before', idx, history: 1 })).toBe(digest);
    expect(s.report).toMatchObject({ gapCount: 1, error: undefined });
  });

  it('suggests --history for a time that two histories have', () => {
    const s = new Scenario();
    s.start();
    const { trueMs: timeMs, digest } = s.write(3);
    for (const name of [...s.names('.log'), ...s.names('.snapshot')])
      s.store.objects.set(name.replace('000001-', '000002-'), s.store.objects.get(name)!);
    expect(() => s.world.restore({ kind: 'at', timeMs })).toThrow('1 and 2: add --history N');
    expect(s.world.restore({ kind: 'at', timeMs, history: 1 })).toBe(digest);
  });

  it.each([0, 1, 20])(
    'counts and dates the entries that a log with %i new writes lacks',
    (count) => {
      const s = new Scenario();
      const first = s.start();
      s.write(9);
      const [oldest, newest] = [s.write(1), s.write(6)];
      const { appliedIdx: endIdx } = s.cluster.stateMachine;
      first.isAlive = false;
      s.cluster.rollBack(7);
      s.write(count);
      expect(s.adopt().givenUp).toMatchObject({
        entryCount: endIdx - oldest.idx,
        fromMs: oldest.trueMs,
        toMs: newest.trueMs,
      });
    },
  );

  it('rejects older disks that answer only after it has opened the archive (Y71)', () => {
    const s = new Scenario();
    const first = s.start();
    s.write(3);
    first.isAlive = s.cluster.isReachable = false;
    s.cluster.rollBack(2);
    const second = s.start();
    s.cluster.isReachable = true;
    s.world.run(1_000);
    expect([second.refusal?.code, s.gaps]).toEqual(['OMNIKV_ARCHIVE_DIFFERS', []]);
  });

  it("still rejects older disks after their nodes have dropped the archive's last index (Y71)", () => {
    const s = new Scenario();
    const { cluster } = s;
    const first = s.start();
    s.write(2);
    s.world.run(10_000);
    const { keepFromIdx } = cluster;
    s.write(4);
    const boundIdx = cluster.stateMachine.appliedIdx;
    s.write(8);
    const digest = cluster.stateMachine.digest();
    first.isAlive = false;
    cluster.rollBack(12);
    const plan = {
      *recall() {
        yield 1;
        return { ageMs: 0, gapCount: 0, keepFromIdx };
      },
    };
    expect(s.start(plan).refusal?.code).toBe('OMNIKV_ARCHIVE_DIFFERS');

    // The cluster goes on serving, and at their bound the nodes give up the newest kept segments (Y2).
    const { idx: compactedIdx } = s.write(40);
    const readLog = cluster.readLog.bind(cluster);
    cluster.readLog = function* (fromIdx) {
      const page = yield* readLog(fromIdx);
      const count = fromIdx < compactedIdx ? Math.max(0, boundIdx - fromIdx) : Infinity;
      return { ...page, entries: page.entries.slice(0, count), compactedIdx };
    };
    expect([s.start(plan).refusal?.code, s.gaps]).toEqual(['OMNIKV_ARCHIVE_DIFFERS', []]);
    expect(s.world.restore(LATEST)).toBe(digest);
  });

  it("reports a store's error with its remedy", () => {
    const s = new Scenario();
    s.start();
    s.store.objects.set = () => {
      throw new OmnikvError('OMNIKV_IO', 'no disk', { suggestions: ['Mount it.'] });
    };
    s.write(2);
    expect(s.report!.error).toBe('the log cannot be stored: no disk; try: Mount it.');
  });

  it.each([0, 1])(
    'does not continue damaged last entries, of which the cluster lacks %i',
    (count) => {
      const s = new Scenario();
      const first = s.start();
      s.write(3);
      s.cluster.write();
      const lastLog = () => s.world.catalog().contents.logs.at(-1)!;
      while (lastLog().endIdx < s.cluster.stateMachine.appliedIdx) s.world.run(50);
      first.isAlive = false;
      s.flip(lastLog().name);
      if (count > 0) s.cluster.rollBack(count);
      expect(s.start().isAlive).toBe(count === 0);
      if (count > 0) s.adopt();
      s.assertLatest();
      expect(s.gaps).toEqual(['damaged']);
    },
  );

  it('reports a gap beyond the bound of the nodes', () => {
    const s = new Scenario();
    s.start().isAlive = false;
    const lost = s.write(3);
    s.cluster.dropKeptLog();
    s.start();
    expect(s.gaps).toEqual(['compacted']);
    expect(() => s.at(lost)).toThrow('is in a gap');
    s.assertLatest();
  });

  it('writes one object a minute while the cluster is idle, and stays young', () => {
    const s = new Scenario();
    s.start();
    s.world.run(130_000);
    const count = s.names('.log').length;
    s.world.run(120_000);
    expect(s.names('.log')).toHaveLength(count + 2);
    expect(s.report!.ageMs).toBeLessThan(1_000);
  });

  it('merges objects under a reader, which lists again (Y3)', () => {
    const s = new Scenario();
    s.start({ pace: { ...PACE, mergeMs: 8_000 } });
    s.write(3);
    const [catalog, digest] = [s.world.catalog(), s.cluster.stateMachine.digest()];
    s.write(20);
    expect(s.names('.log')).not.toContain(catalog.contents.logs.at(-1)!.name);
    expect(atOnce(replayMoment(catalog, LATEST)).stateMachine.digest()).toBe(digest);
  });

  it('restores a time within --keep, and prunes older objects even if one is stamped a year ahead', () => {
    const s = new Scenario();
    s.start({ keepMs: 20_000 });
    const old = s.write(2);
    s.cluster.clockErrorMs = YEAR_MS;
    s.write(2);
    s.cluster.clockErrorMs = 0;
    const kept = s.write(12);
    s.write(12);
    expect(s.at(kept)).toBe(kept.digest);
    expect(() => s.at(old)).toThrow('before the start');
  });

  it.each([
    [12_000, 'shorter than --keep'],
    [100, '--max-size'],
  ])(
    'keeps the latest state at a --max-size of %i, and says what it gives up',
    (maxBytes, text) => {
      const s = new Scenario();
      s.start({ maxBytes });
      s.write(80);
      expect(s.store.sizeBytes).toBeLessThan(12_000);
      expect(s.report!.error).toContain(text);
      s.assertLatest();
    },
  );

  it('outlasts a full store without a gap, and reports it meanwhile', () => {
    const s = new Scenario();
    s.start();
    s.store.capacityBytes = s.store.sizeBytes;
    const waiting = s.write(10);
    expect(s.report!.error).toContain('full');
    expect(s.report!.ageMs).toBeGreaterThan(10_000);
    s.store.capacityBytes = Infinity;
    s.world.run(10_000);
    expect([s.at(waiting), s.report!.error]).toEqual([waiting.digest, undefined]);
  });

  it('frees a full store by itself when its objects are older than --keep', () => {
    const s = new Scenario();
    s.store.capacityBytes = 12_000;
    s.start({ keepMs: 100_000 });
    s.write(70);
    expect(s.report!.error).toContain('full');
    s.world.run(70_000);
    s.assertLatest();
  });

  it.each([false, true])('rejects a second writer (conditions ignored: %s) (Y8)', (isIgnored) => {
    const s = new Scenario();
    s.store.ignoresConditions = isIgnored;
    const [first, second] = [s.start(), s.start()];
    first.pausedUntilUs = s.world.queue.nowUs + 40e6;
    expect([first.isAlive, second.isAlive]).toEqual([true, false]);
    const third = s.start();
    s.write(15);
    expect([first.isAlive, third.isAlive]).toEqual([false, true]);
    s.assertLatest();
  });
});

describe('an archive of format 1', () => {
  /** Stores a snapshot, and then what `work` writes, as a killed omnikv 0.4.0 leaves them. */
  function record<Result>(s: Scenario, work: () => Result): Result {
    const { cluster, store } = s;
    const snapshot = atOnce(cluster.openSnapshot());
    const head = { clusterId: cluster.clusterId, firstIdx: snapshot.snapshotIdx };
    const files = { snapshot: [] as Uint8Array[], log: [encodeFirst(LOG_HEAD_1, head)] };
    for (let chunk; (chunk = atOnce(snapshot.next())) !== undefined;) files.snapshot.push(chunk);
    s.world.run(1_000);
    const result = work();
    let endIdx = head.firstIdx;
    while (endIdx < cluster.stateMachine.appliedIdx) {
      const { entries } = atOnce(cluster.readLog(endIdx));
      files.log.push(encodeBlock({ firstIdx: endIdx, untilMs: 0, entries: packEntries(entries) }));
      endIdx += entries.length;
    }
    files.log.push(new Uint8Array(40));
    const untilMs = Math.max(cluster.trueMs, cluster.stateMachine.stampMs);
    const end = [
      encodeFirst(LOG_END_1, {
        ...head,
        endIdx,
        untilMs,
        snapshotIdx: head.firstIdx,
        isComplete: false,
      }),
    ];
    for (const [kind, chunks] of Object.entries({ ...files, end }))
      store.objects.set(`${digitsOf(head.firstIdx)}.${kind}`, Buffer.concat(chunks));
    return result;
  }

  it.each([0, 3])('is continued after %i writes without a gap, and pruned in its time', (count) => {
    const s = new Scenario();
    record(s, () => s.write(count));
    const unseen = s.write(2);
    s.start({ keepMs: 30_000 });
    expect([s.gaps, s.at(unseen)]).toEqual([[], unseen.digest]);
    s.write(35);
    expect(s.names('').filter((name) => /^\d+\.(?!lease)/.test(name))).toEqual([VERSION_MARK.name]);
    expect(s.events.filter(({ kind }) => kind === 'problem')).toEqual([]);
    s.assertLatest();
  });

  it('gives no old state for a time after a clock that was ahead', () => {
    const s = new Scenario();
    s.cluster.holdsStamps = true;
    const [before, after] = record(s, () => {
      const first = s.write(2);
      s.cluster.clockErrorMs = YEAR_MS;
      s.write(2);
      s.cluster.clockErrorMs = 0;
      return [first, s.write(2)] as const;
    });
    expect(s.at(before)).toBe(before.digest);
    expect(() => s.at(after)).toThrow('cannot be placed');
  });

  it('names a missing log file, and warns about one that a copy has cut short', () => {
    const s = new Scenario();
    record(s, () => s.write(2));
    const name = s.names('.log')[0]!;
    s.store.objects.set(name, s.store.objects.get(name)!.subarray(0, -50));
    expect(s.world.catalog().warnings).toEqual([expect.stringContaining('ends too early')]);
    s.store.delete(name);
    expect(() => s.world.restore(LATEST)).toThrow(`${name} is missing`);
  });
});

it('restores the data of a disputed time that has writes around it (Y23)', () => {
  expect(archiveUnderWrongClocks).not.toThrow();
});
