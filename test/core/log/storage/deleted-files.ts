/** A watched log of several segments and a snapshot, whose files a test deletes (D50). */

import assert from 'node:assert/strict';
import { setImmediate as yieldLoop } from 'node:timers/promises';
import { crashStates } from '../../../support/crash-states.ts';
import { entry, StorageBench, texts } from '../../../support/storage-bench.ts';
import { readSnapshot, snapshotChunks, writeSnapshot } from '../../../support/write-snapshot.ts';

const BALLOT = { configurationId: 1, n: 3, priority: 0, pid: 2 };
export type Choice = (paths: string[]) => string[];
const segments: Choice = (paths) => paths.filter((path) => path.endsWith('.seg'));

export const CHOICES = {
  'the first segment': (paths) => segments(paths).slice(0, 1),
  'a middle segment': (paths) => segments(paths).slice(1, 2),
  'the last segment': (paths) => segments(paths).slice(-1),
  'the snapshot': (paths) => paths.filter((path) => path.endsWith('.snap')),
  'the spare segment': () => ['/data/log/next.tmp'],
  'both directories': (paths) => [...paths, '/data/log', '/data/snap'],
} satisfies Record<string, Choice>;

export async function settle(): Promise<void> {
  for (let turn = 0; turn < 200; turn++) await yieldLoop();
}

export async function watchedLog(maxHandles = 100) {
  const bench = new StorageBench({ tailCacheBytes: 1 });
  const disk = bench.fileSystem;
  const log = await bench.create();
  log.repair.watch(maxHandles);
  const append = async (count = 1) => {
    for (let i = 0; i < count; i++) {
      const fromIdx = log.state().acceptedIdx;
      log.submit([{ kind: 'appendOnPrefix', fromIdx, entries: [entry(fromIdx, 600)] }]);
      await log.flush();
    }
  };
  log.submit([{ kind: 'setPromise', ballot: BALLOT }]);
  await append(10);
  await writeSnapshot(log.snapshots, 1);
  log.submit([
    { kind: 'setDecidedIdx', idx: 1 },
    { kind: 'setSnapshot', snapshotIdx: 1, compactedIdx: 1 },
  ]);
  await log.flush();
  await settle();
  const remove = (choose: Choice) => {
    const paths = [...disk.contents().keys()].filter((path) => /\/(log|snap)\//.test(path));
    for (const path of choose(paths.sort())) disk.remove(path);
  };
  return { bench, disk, log, append, remove };
}

type Log = Awaited<ReturnType<StorageBench['open']>>;

export async function assertWhole(log: Log, count: number): Promise<void> {
  assert.deepEqual(log.state().promise, BALLOT);
  assert.ok(log.state().acceptedIdx >= count, 'the log is shorter');
  const names = Array.from({ length: count - 1 }, (_, i) => String(i + 1));
  assert.deepEqual(texts(log.entries(1, count)), names);
  assert.ok(Buffer.concat(snapshotChunks(1)).equals(await readSnapshot(log.snapshots, 1)));
}

/** Every power cut leaves the whole log or, until a further write is confirmed, a rejected one. */
export async function checkPowerCuts(choose: Choice): Promise<number> {
  const { disk, log, append, remove } = await watchedLog();
  const inFlight = append();
  remove(choose);
  log.repair.check();
  const from = disk.changes.length;
  await inFlight;
  for (const count of [11, 12]) {
    disk.note(count);
    await append();
  }
  let openedCount = 0;
  for (const state of crashStates(disk, { seed: 'repair', pairs: 0, mixtures: 1, from })) {
    const confirmed = state.notes.at(-1) as number | undefined;
    const opened = await StorageBench.after(state.fileSystem)
      .open()
      .catch((error: unknown) => {
        assert.equal(confirmed, undefined, `${state.label}: ${String(error)}`);
        assert.match((error as { code: string }).code, /CORRUPT_DATA|DATA_MISSING/);
      });
    if (opened === undefined) continue;
    await assertWhole(opened, confirmed ?? 10);
    openedCount += 1;
  }
  return openedCount;
}

/** The process dies before any check has missed the last segment. */
export async function checkUnnoticedDeletion(): Promise<void> {
  const { disk, remove } = await watchedLog();
  remove(CHOICES['the last segment']);
  await assert.rejects(StorageBench.after(disk.copy()).open(), /the last segment, .* is missing/);
}
