/** What a node keeps for the undo of a flush. The bug bank runs these stories too. */

import assert from 'node:assert/strict';

import { KeptRun, numbers } from '../../../support/kept-run.ts';

export const DAY_MS = 86_400_000;

/** The snapshot before the flush at index 10 is that of index 6. The log is compacted up to 30. */
export async function flushed(options: Parameters<typeof KeptRun.open>[0] = {}): Promise<KeptRun> {
  const run = await KeptRun.open({ ...options, hasArchive: false });
  await run.decide(0, 6);
  await run.compact(6);
  await run.decide(6, 10);
  await run.change(10);
  await run.decide(11, 30);
  await run.compact(30);
  return run;
}

export async function survivesRestart(): Promise<void> {
  const run = await (await flushed()).restarted();
  await run.decide(30, 40);
  await run.compact(40);
  const { kept, known } = run.flushes.describe();
  assert.deepEqual(kept, [{ index: 10, snapshotIdx: 6, untilMs: DAY_MS, hasLaterLog: true }]);
  assert.deepEqual(known, [{ fromIdx: 10, toIdx: 40 }]);
  assert.deepEqual(run.snapshots, [6, 40]);
  assert.deepEqual((await run.readAll()).slice(-34), numbers(6, 40));
}

export async function admitsSkippedEntries(): Promise<void> {
  const run = await flushed();
  assert.equal(run.flushes.undoable()?.index, 10);
  await run.compact(50);
  run.load(50);
  assert.deepEqual(run.flushes.describe().known, [
    { fromIdx: 10, toIdx: 30 },
    { fromIdx: 50, toIdx: 50 },
  ]);
  assert.equal(run.flushes.undoable(), undefined);
}

export async function givesWayOnFullDisk(): Promise<void> {
  const run = await flushed();
  run.bench.fileSystem.free = 0;
  assert.equal(run.log.diskRoom(), 'enough');
  await run.idle();
  assert.deepEqual([run.files, run.snapshots, run.log.keptLog.sizeBytes], [[], [30], 0]);
  assert.equal(run.flushes.describe().changes[0]!.dropped, 'disk');
}

export async function forgetsAfterDowntime(): Promise<void> {
  const run = await (await flushed()).restarted();
  run.forgottenIdx = 11;
  await run.poll();
  assert.deepEqual([run.files, run.snapshots, run.hasRecord], [[], [30], false]);
}
