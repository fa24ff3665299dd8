/** The files that a node keeps for an archive or an undo survive power cuts, and their damage is harmless. */

import { expect, it } from 'vitest';

import { flushed } from '../core/store/undo/flush-stories.ts';
import { crashStates } from '../support/crash-states.ts';
import { changeAt, KeptRun, numbers } from '../support/kept-run.ts';
import type { MemoryFileSystem } from '../support/memory-file-system.ts';
import { sweep } from '../support/sweep.ts';

async function withReplacedEntries(): Promise<KeptRun> {
  const run = await KeptRun.open();
  await run.decide(0, 2);
  await run.acceptUndecided(2, 5);
  await run.decide(2, 14);
  return run;
}

it('a power cut while segments are kept or released loses none that the archive needs', async () => {
  const first = await withReplacedEntries();
  const from = first.bench.fileSystem.changes.length;
  await first.compact(12);
  first.log.keptLog.segments.keepFrom(7);
  await first.idle();
  const plan = { seed: 'kept', pairs: 2, mixtures: sweep({ part: 1, whole: 50 }), from };
  let count = 0;
  for (const { fileSystem, label } of crashStates(first.bench.fileSystem, plan)) {
    const run = await KeptRun.open({ fileSystem });
    await run.compact(14);
    expect((await run.readAll()).slice(-7), label).toEqual(numbers(7, 14));
    const sizeBytes = run.files.reduce((sum, path) => sum + fileSystem.bytesOf(path).length, 0);
    expect(run.log.keptLog.segments.sizeBytes, label).toBe(sizeBytes);
    count += 1;
  }
  expect(count).toBeGreaterThan(20);
});

type Damage = (files: MemoryFileSystem, path: string, at: number) => void;

it.each<[string, Damage]>([
  [
    'flipped byte',
    (files, path, at) => {
      const bytes = files.bytesOf(path);
      files.setBytes(path, bytes.with(at, bytes[at]! ^ 1));
    },
  ],
  [
    'zeroed end',
    (files, path, at) => files.setBytes(path, files.bytesOf(path).slice().fill(0, at)),
  ],
  ['truncation', (files, path, at) => files.setBytes(path, files.bytesOf(path).slice(0, at))],
  ['removal', (files, path) => files.remove(path)],
])('a %s makes a gap, but gives no wrong entry and stops no node (D46)', async (_, damage) => {
  const first = await withReplacedEntries();
  await first.compact(14);
  for (const path of first.files.slice(0, 3)) {
    for (let at = 0; at < 4_096; at += sweep({ part: 1_401, whole: 7 })) {
      const fileSystem = first.bench.fileSystem.copy();
      const run = await KeptRun.open({ fileSystem });
      damage(fileSystem, path, at);
      const restarted = await KeptRun.open({ fileSystem: fileSystem.copy() });
      for (const each of [run, restarted]) {
        expect((await each.readAll(Infinity)).slice(-8)).toEqual(numbers(6, 14));
      }
      run.log.keptLog.segments.keepFrom(14);
      await run.idle();
      expect([run.files, run.log.failure]).toEqual([[], undefined]);
    }
  }
});

it('after a power cut, a flush is in the log or kept whole, and never looks fresh once undone (Y50, Y52)', async () => {
  const first = await KeptRun.open({ hasArchive: false });
  await first.decide(0, 6);
  await first.compact(6);
  await first.change(6);
  const from = first.bench.fileSystem.changes.length;
  await first.decide(7, 12);
  await first.compact(12);
  await first.change(12, { change: 'replaced' });
  await first.compact(13);
  const plan = { seed: 'flush', pairs: 2, mixtures: sweep({ part: 1, whole: 50 }), from };
  const seen = new Set<number>();
  for (const { fileSystem, label } of crashStates(first.bench.fileSystem, plan)) {
    const run = await KeptRun.open({ fileSystem, hasArchive: false });
    const { snapshotIdx, decidedIdx } = run.log.state();
    seen.add(snapshotIdx);
    // The node applies the entries after its snapshot again.
    if (snapshotIdx <= 6) run.flushes.add(changeAt(6));
    if (snapshotIdx <= 12) run.flushes.add(changeAt(12, { change: 'replaced' }));
    await run.decide(decidedIdx, 16);
    await run.compact(16);
    expect(run.flushes.describe(), label).toMatchObject({
      changes: [{ index: 6 }, { index: 12 }],
      known: [{ fromIdx: 6, toIdx: 16 }],
      kept: [{ index: 6, snapshotIdx: 6, hasLaterLog: true }],
    });
    expect((await run.readAll()).slice(-10), label).toEqual(numbers(6, 16));
    expect(run.snapshots, label).toEqual([6, 16]);
  }
  expect(seen).toEqual(new Set([6, 12, 13]));
});

it('a power cut while a flush is forgotten leaves none of its files (Y53)', async () => {
  const first = await flushed();
  const from = first.bench.fileSystem.changes.length;
  first.forgottenIdx = 11;
  await first.poll();
  const plan = { seed: 'forget', pairs: 2, mixtures: sweep({ part: 1, whole: 50 }), from };
  let count = 0;
  for (const { fileSystem, label } of crashStates(first.bench.fileSystem, plan)) {
    const run = await KeptRun.open({ fileSystem, hasArchive: false });
    run.forgottenIdx = 11;
    await run.poll();
    expect([run.files, run.snapshots, run.hasRecord], label).toEqual([[], [30], false]);
    count += 1;
  }
  expect(count).toBeGreaterThan(5);
});
