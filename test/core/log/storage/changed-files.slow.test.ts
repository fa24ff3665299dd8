/** D50: a running log knows its files by their identity and contents, and not by their names. */

import { describe, expect, it } from 'vitest';
import { MARK_DELAY_MS } from '../../../../src/core/base/limits.ts';
import { readTailNote } from '../../../../src/core/log/storage/directory/tail-note.ts';
import { verifyLog } from '../../../../src/core/log/storage/inspection.ts';
import { crashStates } from '../../../support/crash-states.ts';
import { entry, StorageBench } from '../../../support/storage-bench.ts';
import { sweep } from '../../../support/sweep.ts';
import { writeSnapshot } from '../../../support/write-snapshot.ts';
import {
  ACCIDENTS,
  OPTIONAL_TARGETS,
  RunningLog,
  runStory,
  TARGETS,
  type Story,
} from './changed-files.ts';
import { settle } from './deleted-files.ts';

const SEEDS = Array.from({ length: sweep({ part: 3, whole: 30 }) }, (_, seed) => seed);
const CORRUPT = { code: 'OMNIKV_CORRUPT_DATA' };

/** Whether the accident can destroy the only copy of a file, or take the directory from the node. */
function mayRefuse({ target, accident }: Story): boolean {
  if (target === 'the data directory') return accident !== 'replaced';
  if (target === 'IDENTITY') return accident === 'deleted';
  if (target === 'LOCK' || target === 'members.json' || target in OPTIONAL_TARGETS) return false;
  // During a switch, even the spare holds something: the header of the next segment.
  return accident === 'overwritten' || accident === 'truncated';
}

describe.each(Object.keys(TARGETS) as Story['target'][])('%s', (target) => {
  it.each(Object.keys(ACCIDENTS) as Story['accident'][])(
    'is %s, and no start finds a shorter log',
    async (accident) => {
      for (const seed of SEEDS) {
        const story = { target, accident, seed };
        const allowed = mayRefuse(story) ? ['whole', 'refused'] : ['whole'];
        expect(allowed, `seed ${seed}`).toContain(await runStory(story).catch(String));
      }
    },
  );
});

it('the stories find the shorter log that a crash before the next check leaves', async () => {
  const story = { target: 'the last segment', accident: 'replaced', isUnchecked: true } as const;
  const runs = Array.from({ length: 8 }, (_, seed) => runStory({ ...story, seed }).catch(String));
  expect((await Promise.all(runs)).join()).toContain('the log is shorter');
});

/** Returns a log, and a copy of its last segment that lacks one confirmed write. */
async function withOlderTail(maxHandles?: number) {
  const run = await new RunningLog(maxHandles).create();
  await run.append(2);
  const older = run.disk.take(run.tail);
  await run.append();
  expect(older.has(run.tail)).toBe(true);
  return { run, older, disk: run.disk, repair: run.log.repair };
}

describe('an older copy of the last segment', () => {
  it('is set aside under a new name each time, and outlasts a restart', async () => {
    const { run, older, disk, repair } = await withOlderTail();
    for (let time = 0; time < 2; time++) {
      disk.replace(older);
      await run.inspect();
    }
    await run.log.close();
    await run.open();
    expect(repair.asidePaths).toEqual([`${run.tail}.1.aside`, `${run.tail}.2.aside`]);
    for (const path of repair.asidePaths) expect(disk.readFile(path)).toEqual(older.get(run.tail));
  });

  it.each(['stays', 'is deleted'])('is rejected on a full disk, if LOCK %s', async (lock) => {
    const { run, older, disk } = await withOlderTail();
    disk.replace(older);
    disk.free = 0;
    const failing = lock === 'stays' ? ['create', 'rename'] : ['write'];
    if (lock !== 'stays') disk.delete('/data/LOCK');
    disk.fault = ({ kind }) => (failing.includes(kind) ? 'ENOSPC' : undefined);
    await run.inspect();
    expect(await run.nextStart()).toBe('refused');
    disk.free = 1e9;
    disk.fault = () => undefined;
    await run.inspect();
    expect(await run.nextStart()).toBe('whole');
  });

  it('is rejected if it arrives after a clean stop', async () => {
    const { run, older, disk } = await withOlderTail();
    await run.log.close();
    disk.replace(older);
    await expect(run.open()).rejects.toThrow('replaced by an older copy');
    expect(verifyLog({ fileSystem: disk, path: '/data' }).verdict).toBe('corrupt');
  });

  it('is repaired when the segment is closed, without a periodic check', async () => {
    const { run, older, disk } = await withOlderTail();
    disk.replace(older);
    await run.append(20);
    expect(await run.nextStart()).toBe('whole');
  });

  it('holds the writes if it is copied into the file, until the right one is back', async () => {
    const { run, older, disk, repair } = await withOlderTail();
    const [right, count] = [disk.take(run.tail), run.confirmedCount];
    disk.overwrite(older);
    await run.inspect();
    await run.append();
    await settle();
    expect([repair.damagedPaths, run.confirmedCount]).toEqual([[run.tail], count]);
    expect([run.log.failure, await run.nextStart()]).toEqual([undefined, 'refused']);
    disk.overwrite(right);
    await run.inspect();
    await run.log.close();
    expect([run.confirmedCount, await run.nextStart()]).toEqual([count + 1, 'whole']);
  });

  it.each([200, 300_000])('is noticed although %i bytes were written after it', async (size) => {
    const run = await new RunningLog(100, 400_000).create();
    const older = run.disk.take(run.tail);
    await run.append(30);
    await run.inspect();
    // A direct write puts the last block back.
    const right = run.disk.readFile(run.tail);
    const from = right.findLastIndex((byte) => byte !== 0) - 4096;
    older.get(run.tail)!.set(right.subarray(from), from);
    run.disk.overwrite(older);
    await run.append(1, size);
    await run.inspect();
    expect(run.log.repair.damagedPaths).toEqual([run.tail]);
    await expect(run.log.close()).rejects.toMatchObject(CORRUPT);
  });

  it.each([0, 20])(
    'is reported without a watch when the segment closes (%i writes)',
    async (count) => {
      const { run, older, disk } = await withOlderTail(0);
      disk.replace(older);
      await run.append(count);
      expect(run.log.failure !== undefined).toBe(count > 0);
      await expect(run.log.close()).rejects.toMatchObject(CORRUPT);
      expect(await run.nextStart()).toBe('refused');
    },
  );
});

describe('a thorough check', () => {
  it.each([
    { where: 'in a large write', offset: 100_000, size: 300_000, later: 0 },
    { where: 'before the sample', offset: 500, size: 200, later: 0 },
    { where: 'in a segment that is closed since', offset: 500, size: 300_000, later: 1 },
  ])('finds damage $where, which the periodic one misses', async ({ offset, size, later }) => {
    const run = await new RunningLog(100, 400_000).create();
    const path = run.tail;
    await run.append(1, 20_000);
    await run.inspect(true);
    await run.append(1, size);
    await run.append();
    run.disk.bytesOf(path)[offset]! ^= 1;
    await run.append(later, size);
    await run.inspect();
    expect([run.log.repair.damagedPaths, await run.nextStart()]).toEqual([[], 'refused']);
    await run.inspect(true);
    expect(run.log.repair.damagedPaths).toEqual([path]);
  });

  it('suspects nothing in a busy log, and reads a closed segment only once', async () => {
    const run = await new RunningLog().create();
    const writes = run.append(70);
    while (run.confirmedCount < 100) await run.inspect(true);
    await writes;
    await run.inspect(true);
    const { rereadCount } = run.log.repair;
    await run.inspect(true);
    expect([run.bench.warnings, run.log.repair.rereadCount]).toEqual([[], rereadCount + 1]);
  });
});

it.each([300_000, 500_000])(
  'damage in a last write of %i bytes looks torn only until its Mark is written (D24)',
  async (size) => {
    const run = await new RunningLog(100, 400_000).create();
    await run.append(1, size);
    run.disk.bytesOf(run.tail)[100_000]! ^= 1;
    await expect(run.nextStart()).rejects.toThrow('the log is shorter');
    for (let half = 0; half < 2; half++) run.bench.scheduler.fire(MARK_DELAY_MS / 2);
    await settle();
    expect(await run.nextStart()).toBe('refused');
  },
);

describe.each(['cut', 'deleted'])('a read of a segment that was %s', (accident) => {
  async function afterRead(maxHandles: number) {
    const run = await new RunningLog(maxHandles).create();
    // A restart empties the cache.
    await run.log.close();
    await run.open();
    const first = run.segments[0]!;
    const right = run.disk.take(first);
    if (accident === 'cut') run.disk.setBytes(first, new Uint8Array(0));
    else run.disk.delete(first);
    expect(() => run.log.entries(1, 2)).toThrow(first);
    return { run, right };
  }

  it('holds the writes of a watched log until the file is back', async () => {
    const { run, right } = await afterRead(2);
    const count = run.confirmedCount;
    await run.append();
    await settle();
    expect([run.log.failure, run.confirmedCount]).toEqual([undefined, count]);
    run.disk.overwrite(right);
    await run.inspect();
    await run.log.close();
    expect(await run.nextStart()).toBe('whole');
  });

  it('stops a log that is not watched', async () => {
    expect((await afterRead(0)).run.log.failure).toBeDefined();
  });
});

describe('an emptied segment', () => {
  /** The snapshot reaches further than the compaction, as it does on a node that keeps a tail. */
  async function emptied(snapshotIdx: number) {
    const run = await new RunningLog().create();
    await run.append(30);
    await writeSnapshot(run.log.snapshots, snapshotIdx);
    run.log.submit([
      { kind: 'setDecidedIdx', idx: snapshotIdx },
      { kind: 'setSnapshot', snapshotIdx, compactedIdx: 1 },
    ]);
    await run.append();
    const first = run.segments[0]!;
    run.disk.setBytes(first, new Uint8Array(0));
    await run.inspect();
    return { run, first };
  }

  it.each([40, 50, 60])('stops no write if the snapshot at %i covers it', async (snapshotIdx) => {
    const { run, first } = await emptied(snapshotIdx);
    run.log.submit([{ kind: 'setSnapshot', snapshotIdx, compactedIdx: run.log.idxAfterDamage! }]);
    run.log.dropDamaged();
    await run.inspect();
    const count = run.confirmedCount;
    // Until the trim, a start may reject the log, but never finds a shorter one.
    for (let i = 0; i < 3; i++) await run.append().then(() => run.nextStart());
    await settle();
    expect([run.confirmedCount, run.segments.includes(first)]).toEqual([count + 3, false]);
    expect([run.named('.aside'), await run.nextStart()]).toEqual([[], 'whole']);
  });

  it('still holds the writes if it has an entry that the snapshot lacks', async () => {
    const { run } = await emptied(5);
    const count = run.confirmedCount;
    run.log.dropDamaged();
    await run.append();
    expect([run.log.idxAfterDamage, run.confirmedCount]).toEqual([undefined, count]);
  });
});

it('a check tells while it verifies a changed segment, but not for its own writes', async () => {
  const run = await new RunningLog().create();
  const seen = new Set<boolean>();
  run.disk.fault = () => void seen.add(run.log.repair.isVerifyingChange);
  await run.append(20);
  await run.inspect(true);
  expect(seen.has(true)).toBe(false);
  run.disk.touchCount += 1;
  await run.inspect();
  expect([seen.has(true), run.log.repair.isVerifyingChange]).toEqual([true, false]);
});

it('a power cut in a stop that repairs a file leaves no note ahead of an unsynced log', async () => {
  const bench = new StorageBench({ logOptions: { sync: 'never' } });
  const [disk, log] = [bench.fileSystem, await bench.create()];
  log.repair.watch(100);
  log.holdToMembership(1, {
    configurationId: 1,
    members: [1],
    readQuorumSize: 1,
    writeQuorumSize: 1,
  });
  log.submit([{ kind: 'setPromise', ballot: { configurationId: 1, n: 1, priority: 0, pid: 1 } }]);
  log.submit([{ kind: 'appendOnPrefix', fromIdx: 0, entries: [entry(0, 200)] }]);
  await log.flush();
  await settle();
  disk.remove('/data/members.json');
  const from = disk.changes.length;
  await log.close();
  expect(log.repair.repairCount).toBe(1);
  for (const state of crashStates(disk, { seed: 'stop', pairs: 0, mixtures: 1, from })) {
    // Unsynced writes can also reach the disk out of order, which is another error.
    const outcome = await StorageBench.after(state.fileSystem)
      .open()
      .then(() => 'opened', String);
    expect(outcome, state.label).not.toContain('had reached record');
  }
});

it('a program may remove its whole directory before it closes the log', async () => {
  const { disk, log } = await new RunningLog(0).create();
  await settle();
  disk.delete('/data');
  await expect(log.close()).resolves.toBeUndefined();
});

it('a damaged handle never takes the place of an intact copy', async () => {
  const run = await new RunningLog().create();
  const right = run.disk.take('/data');
  for (const path of [...run.segments, ...run.named('.snap')])
    run.disk.setBytes(path, new Uint8Array(9));
  run.disk.replace(right);
  await run.inspect();
  await run.append();
  expect([await run.nextStart(), run.named('.aside')]).toEqual(['whole', []]);
});

it('a segment without a handle is verified in place', async () => {
  const run = await new RunningLog(2).create();
  const first = run.segments[0]!;
  run.disk.replace(run.disk.take(first));
  await run.inspect();
  expect(run.log.repair.isRepairing).toBe(false);
  run.disk.bytesOf(first)[500]! ^= 1;
  await run.inspect();
  expect(run.log.repair.damagedPaths).toEqual([first]);
});

it('a snapshot that has changed in place is left to its owner, and holds no write', async () => {
  const run = await new RunningLog().create();
  run.disk.setBytes(run.named('.snap')[0]!, new Uint8Array(0));
  await run.inspect();
  await run.inspect();
  expect([run.snapshotCheckCount, run.log.repair.isRepairing]).toEqual([1, false]);
});

it('new times on intact files cause no repair, and an idle log is not read', async () => {
  const run = await new RunningLog().create();
  run.disk.touchCount += 1;
  await run.inspect();
  run.disk.fault = ({ kind }) => (['status', 'list'].includes(kind) ? undefined : 'EIO');
  await run.inspect();
  expect(run.bench.warnings).toEqual([]);
});

describe.each(['call', 'check'])('inode numbers that change with each %s', (when) => {
  it.each([100, 0])('cause no copy, and hide no replacement (%i handles)', async (maxHandles) => {
    const run = new RunningLog(maxHandles);
    let generation = 0;
    run.disk.generation = () => (when === 'call' ? generation++ : generation);
    await run.create();
    for (let round = 0; round < 30; round++) {
      generation += 1;
      await run.append();
      await run.inspect();
    }
    const reopened = run.bench.warnings.filter(({ event }) => event === 'storage.fileReopened');
    expect(reopened.length).toBeLessThanOrEqual(1);
    expect([run.log.failure, run.log.repair.repairCount]).toEqual([undefined, 0]);
    run.disk.replace(run.disk.take(run.tail));
    await run.append();
    await run.log.close().catch(() => undefined);
    expect(await run.nextStart()).toBe(maxHandles > 0 ? 'whole' : 'refused');
  });
});

it('the notes of this release and of 0.8.0 are read, and both end with the same line', async () => {
  const { disk, log } = await new RunningLog().create();
  await log.close();
  const text = new TextDecoder().decode(disk.readFile('/data/LOCK'));
  expect(text).toMatchInlineSnapshot(`
    "in use
    last record 0000000000000026 7955acd3
    last segment 0000000000000003 3b093ade
    "
  `);
  disk.setBytes('/data/LOCK', new TextEncoder().encode(text.replace(/last record.*\n/, '')));
  expect(readTailNote(disk, '/data')).toEqual({ seq: 3, lsn: 0 });
});
