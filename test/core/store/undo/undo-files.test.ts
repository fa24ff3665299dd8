import { expect, it } from 'vitest';

import { MAX_RECORDED_CHANGES } from '../../../../src/core/base/limits.ts';
import { listDataDirectory, PersistentStorage } from '../../../../src/core/log/storage/index.ts';
import { FlushRecord } from '../../../../src/core/store/undo/flush-record.ts';
import { readRoot } from '../../../style/sources.ts';
import { changeAt, KeptRun, numbers } from '../../../support/kept-run.ts';
import { StorageBench } from '../../../support/storage-bench.ts';
import * as stories from './flush-stories.ts';

const { DAY_MS, flushed } = stories;
const keptOf = (run: KeptRun) => run.flushes.describe().kept.map(({ index }) => index);
const leftOf = (run: KeptRun) => [run.files, run.snapshots, run.hasRecord];

it('the files of a flush stay through snapshots and a restart (Y50)', stories.survivesRestart);
it('a record has a gap where a snapshot has skipped entries (Y52)', stories.admitsSkippedEntries);
it('the files count as free space, and go when it runs short (Y51)', stories.givesWayOnFullDisk);
it(
  'a node that was down removes the files of a forgotten flush (Y53)',
  stories.forgetsAfterDowntime,
);

it('a node keeps and writes nothing without a flush, or for one of unknown age', async () => {
  const run = await KeptRun.open({ hasArchive: false });
  await run.change(0, { change: 'swapped' });
  await run.change(1, { dropped: 'olderLeader' });
  await run.decide(2, 30);
  await run.compact(30);
  expect(leftOf(run)).toEqual([[], [30], false]);
});

it('the files go after a day', async () => {
  const run = await flushed();
  run.wallMs = DAY_MS - 1;
  await run.poll();
  expect(run.snapshots).toEqual([6, 30]);
  run.wallMs = DAY_MS;
  await run.poll();
  expect(leftOf(run)).toEqual([[], [30], false]);
});

it("a leader's clock that is ahead does not prolong the day", async () => {
  const run = await KeptRun.open({ hasArchive: false });
  await run.change(0, { timeMs: 400 * DAY_MS });
  expect(run.flushes.undoable()?.untilMs).toBe(DAY_MS);
});

it('a storage without a retention leaves the files of a flush in place', async () => {
  const fileSystem = (await flushed()).bench.fileSystem.copy();
  const { options } = new StorageBench({ fileSystem });
  await (await PersistentStorage.open({ ...options, retention: undefined })).close();
  expect(keptOf(await KeptRun.open({ fileSystem, hasArchive: false }))).toEqual([10]);
});

it('a time of 0 keeps nothing, and removes what was kept', async () => {
  expect(leftOf(await flushed({ keepForUndoMs: 0 }))).toEqual([[], [30], false]);
  const run = await (await flushed()).restarted({ keepForUndoMs: 0 });
  await run.poll();
  expect(leftOf(run)).toEqual([[], [30], false]);
});

it('an undo stays recorded after the node has dropped the log that contains it (Y52)', async () => {
  const first = await flushed({ keptLogBytes: 0 });
  expect(await first.readAll()).toEqual(expect.arrayContaining(numbers(6, 11)));
  expect(first.flushes.describe().kept).toMatchObject([{ index: 10, hasLaterLog: false }]);
  await first.change(30, { change: 'replaced', replacement: { id: 'a', plan: '{}' } });
  await first.decide(31, 50);
  await first.compact(50);
  const run = await first.restarted({ keptLogBytes: 0 });
  expect(await run.readAll()).not.toContain('30');
  expect(run.flushes.describe().changes.map(({ index }) => index)).toEqual([10, 30]);
  expect(run.flushes.undoable()).toBeUndefined();
});

it('a flush keeps the later segment that says that it is decided (D45)', async () => {
  const run = await KeptRun.open({ hasArchive: false, keptLogBytes: 0 });
  await run.accept(0, 12);
  run.flushes.add(changeAt(1));
  await run.decide(12, 30);
  await run.compact(30);
  expect((await run.readAll()).slice(0, 2)).toEqual(numbers(0, 2));
});

it('at the bound, the two flushes that removed most stay, and of equal ones the first', async () => {
  const run = await flushed({ keptLogBytes: 0 });
  for (const [index, sizeBytes] of [
    [30, 1],
    [40, 5_000],
    [50, 1_000],
  ] as const) {
    await run.change(index, { sizeBytes });
    await run.decide(index + 1, index + 10);
    await run.compact(index + 10);
  }
  const reasons = run.flushes.describe().changes.map(({ dropped }) => dropped);
  expect(reasons).toEqual([undefined, 'limit', undefined, 'limit']);
  expect(run.snapshots).toEqual([6, 40, 60]);
});

it('a thousand flushes displace neither the first one nor the last, and stay within the bound', async () => {
  const run = await flushed({ keptLogBytes: 20_000 });
  for (let index = 30; index < 1_030; index++) {
    await run.change(index, { sizeBytes: 10 });
    if (index % 100 === 0) await run.compact(index + 1);
  }
  const { changes, known, omittedIdx } = run.flushes.describe();
  expect(changes).toHaveLength(MAX_RECORDED_CHANGES);
  expect(known).toEqual([{ fromIdx: 10, toIdx: 1_030 }]);
  const last = changes.filter(({ index }) => index >= omittedIdx - 1);
  expect(last.map(({ index }) => String(index))).toEqual(numbers(omittedIdx, 1_030));
  expect(keptOf(run)).toEqual(expect.arrayContaining([10, 1_029]));
  expect(run.files.length * 4_096).toBeLessThanOrEqual(20_000 + 2 * 2 * 4_096);
});

it('a full record omits a large flush without files before a small one with files', async () => {
  const run = await KeptRun.open({ hasArchive: false });
  await run.change(0, { sizeBytes: 1 });
  for (let index = 1; index <= MAX_RECORDED_CHANGES; index++)
    await run.change(index, { dropped: 'disk' });
  expect(keptOf(run)).toEqual([0]);
});

it('a flush needs only the snapshot that was in progress, once that is complete', async () => {
  const run = await KeptRun.open({ hasArchive: false });
  await run.decide(0, 6);
  await run.compact(6);
  await run.decide(6, 20);
  await run.change(20);
  await run.compact(18);
  expect([run.snapshots, run.files]).toEqual([[18], []]);
  await run.compact(21);
  expect((await run.restarted()).flushes.describe().kept).toMatchObject([{ snapshotIdx: 18 }]);
});

it('a record that has to omit a replacement is no longer complete (Y52)', async () => {
  const run = await flushed();
  await run.change(30, { change: 'replaced' });
  for (let index = 31; index < 30 + MAX_RECORDED_CHANGES; index++)
    await run.change(index, { change: 'swapped' });
  expect(run.flushes.describe().known[0]!.fromIdx).toBe(31);
  expect(run.flushes.undoable()).toBeUndefined();
});

it("an archive and a flush do not use up each other's bound", async () => {
  const run = await flushed({ keptLogBytes: 4 * 4_096 });
  run.isWanted = true;
  run.log.keptLog.segments.keepFrom(30);
  await run.decide(30, 40);
  await run.compact(40);
  const needed = [...numbers(6, 11), ...numbers(30, 40)];
  expect(await run.readAll()).toEqual(expect.arrayContaining(needed));
  run.log.keptLog.segments.keepFrom(40);
  await run.idle();
  expect([keptOf(run), run.log.keptLog.segments.archiveBytes]).toEqual([[10], 0]);
});

it.each(['segment', 'snapshot'])('a flush whose %s was deleted is not offered', async (kind) => {
  const first = await flushed();
  const path = kind === 'segment' ? first.files[0]! : '/data/snap/0000000000000006.snap';
  first.bench.fileSystem.remove(path);
  for (const run of [await first.restarted(), first]) {
    expect(run.flushes.undoable()).toBeUndefined();
    expect(run.flushes.describe().changes).toMatchObject([{ dropped: 'missing' }]);
    await run.idle();
    expect([run.files, run.snapshots, run.log.failure]).toEqual([[], [30], undefined]);
  }
});

it('a damaged record costs only the undo, and leaves no file behind', async () => {
  const first = await flushed();
  const bytes = first.bench.fileSystem.bytesOf('/data/FLUSHES').slice();
  for (const damaged of [bytes.with(8, bytes[8]! ^ 1), bytes.slice(0, 9), new Uint8Array()]) {
    first.bench.fileSystem.setBytes('/data/FLUSHES', damaged);
    const run = await first.restarted();
    await run.poll();
    expect(leftOf(run)).toEqual([[], [30], false]);
  }
});

it('a record that cannot be written delays no snapshot, and is written later (Y51)', async () => {
  const run = await KeptRun.open({ hasArchive: false });
  const { fileSystem } = run.bench;
  const open = fileSystem.open.bind(fileSystem);
  fileSystem.open = (path, mode) => {
    if (path.includes('FLUSHES')) throw Object.assign(new Error('full'), { code: 'ENOSPC' });
    return open(path, mode);
  };
  await run.change(0);
  await run.decide(1, 10);
  await run.compact(10);
  expect([run.snapshots, run.hasRecord, run.log.failure]).toEqual([[10], false, undefined]);
  fileSystem.open = open;
  await run.poll();
  expect(keptOf(await run.restarted())).toEqual([0]);
});

it('the kept files are removed with the data directory, and cause no warning', async () => {
  const run = await (await flushed()).restarted();
  const { files } = listDataDirectory(run.bench.fileSystem, '/data');
  expect(files).toEqual(expect.arrayContaining([...run.files, '/data/FLUSHES']));
  expect(run.bench.warnings).toEqual([]);
});

it('a record of version 1 keeps opening, but only in its own directory', () => {
  const bytes = Buffer.from(readRoot('test/fixtures/flushes-1.txt').trim(), 'hex');
  expect(FlushRecord.decode(bytes, 8, 100)).toBeUndefined();
  expect(FlushRecord.decode(bytes, 7, 100)).toMatchObject({
    known: [{ fromIdx: 10, toIdx: 31 }],
    rows: [
      { change: changeAt(10), base: { snapshotIdx: 6, firstSeq: 3, lastSeq: 4 } },
      { change: changeAt(30, { change: 'replaced', replacement: { id: 'a', plan: '{}' } }) },
    ],
  });
});
