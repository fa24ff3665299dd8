/**
 * A trimmed log: what a snapshot covers is removed from disk and memory and is not needed at the
 * next start, and nothing else is removed (D33, P9).
 */

import { beforeEach, describe, expect, it } from 'vitest';

import {
  inspectLog,
  verifyLog,
  type PersistentStorage,
} from '../../../../src/core/log/storage/index.ts';
import { worstCase } from '../../../support/crash-states.ts';
import { entry, StorageBench, texts } from '../../../support/storage-bench.ts';
import { writeSnapshot } from '../../../support/write-snapshot.ts';

const promise = { configurationId: 1, n: 4, priority: 0, pid: 1 };

type Log = PersistentStorage<Uint8Array>;

let bench: StorageBench;
let log: Log;

/** Four entries fill a segment. */
async function append(count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const { acceptedIdx } = log.state();
    log.submit([
      { kind: 'appendOnPrefix', fromIdx: acceptedIdx, entries: [entry(acceptedIdx, 900)] },
      { kind: 'setDecidedIdx', idx: acceptedIdx + 1 },
    ]);
    await log.flush();
  }
}

async function name(snapshotIdx: number, compactedIdx: number): Promise<void> {
  await writeSnapshot(log.snapshots, snapshotIdx);
  log.submit([{ kind: 'setSnapshot', snapshotIdx, compactedIdx }]);
  await log.flush();
}

/** Runs everything that needs no timer. */
async function settle(): Promise<void> {
  for (let i = 0; i < 60; i++) await new Promise((resolve) => setImmediate(resolve));
}

/** An idle log writes a Mark, which confirms the last batch. */
async function idle(): Promise<void> {
  while (bench.scheduler.timers.some(({ isCancelled }) => !isCancelled)) {
    for (const { delayMs } of bench.scheduler.timers) bench.scheduler.fire(delayMs);
    await settle();
  }
}

function segments(of = bench): number[] {
  const names = of.fileSystem.list('/data/log').filter((file) => file.endsWith('.seg'));
  return names.map((file) => Number.parseInt(file.slice(0, 16), 16)).toSorted((a, b) => a - b);
}

function contentOf(of: Log): { readonly state: unknown; readonly entries: readonly string[] } {
  const state = of.state();
  return { state, entries: texts(of.entries(state.compactedIdx, state.acceptedIdx)) };
}

/** The same machine after a kill. */
async function reopened(from = bench): Promise<Log> {
  return StorageBench.after(from.fileSystem.copy()).open();
}

beforeEach(async () => {
  bench = new StorageBench({ tailCacheBytes: 0 });
  log = await bench.create();
  log.submit([{ kind: 'setPromise', ballot: promise }]);
  await append(20);
});

describe('removeCovered', () => {
  it('removes the segments before the one that holds the first needed entry', async () => {
    const all = segments();
    expect(all.length).toBeGreaterThan(4);
    await name(14, 9);
    log.snapshots.removeCovered();
    await idle();
    const [first = 0] = segments();
    expect(segments()).toEqual(all.slice(first - 1));
    // Entry 9 is in the first remaining segment, so no earlier segment was needed.
    const items = [...inspectLog({ fileSystem: bench.fileSystem, path: '/data' })];
    const begins = items.flatMap((item) => (item.kind === 'segment' ? [item.firstIdx] : []));
    expect(begins[0]).toBeLessThanOrEqual(9);
    expect(begins[1]).toBeGreaterThan(9);
    expect(contentOf(log).entries).toEqual(Array.from({ length: 11 }, (_, i) => String(9 + i)));
    expect(contentOf(await reopened())).toEqual(contentOf(log));
  });

  it('waits until a later record confirms the one that names the snapshot (D33)', async () => {
    const all = segments();
    await name(14, 14);
    log.snapshots.removeCovered();
    await settle();
    expect(segments()).toEqual(all);
    await append(1);
    await settle();
    expect(segments().length).toBeLessThan(all.length);
  });

  it("makes the snapshot's record survive a power cut, even with sync never (D33)", async () => {
    const logOptions = { sync: 'never' } as const;
    bench = new StorageBench({ logOptions });
    log = await bench.create();
    await append(20);
    await name(14, 14);
    log.snapshots.removeCovered();
    await idle();
    expect(segments().length).toBeLessThan(5);
    const again = await StorageBench.after(worstCase(bench.fileSystem), { logOptions }).open();
    expect(again.state()).toMatchObject({ snapshotIdx: 14, compactedIdx: 14 });
  });

  it('keeps the only segment that records the promise, even if no entry is left', async () => {
    await writeSnapshot(log.snapshots, 50);
    log.submit([{ kind: 'setSnapshot', snapshotIdx: 50, compactedIdx: 50 }]);
    await log.flush();
    log.snapshots.removeCovered();
    await idle();
    expect(segments()).toHaveLength(1);
    const again = await reopened();
    expect(again.state()).toMatchObject({ promise, compactedIdx: 50, acceptedIdx: 50 });
    expect(again.state()).toEqual(log.state());
  });

  it('removes the previous snapshot, and keeps one that is finished but not yet named', async () => {
    await name(5, 0);
    await name(8, 0);
    await writeSnapshot(log.snapshots, 12);
    log.snapshots.removeCovered();
    await idle();
    const names = bench.fileSystem.list('/data/snap').map((file) => file.slice(-7));
    expect(names).toEqual(['08.snap', '0c.snap']);
    expect(segments()[0]).toBe(1);
  });

  it('resumes after a restart that found the removal half done', async () => {
    await name(14, 14);
    const next = StorageBench.after(bench.fileSystem.copy());
    log = await next.open();
    expect(segments(next)[0]).toBe(1);
    log.snapshots.removeCovered();
    await settle();
    expect(segments(next)[0]).toBeGreaterThan(2);
    expect(texts(log.entries(14, 20))).toEqual(['14', '15', '16', '17', '18', '19']);
  });

  it('lets the log be appended to, truncated and trimmed repeatedly', async () => {
    for (let round = 0; round < 12; round++) {
      const { decidedIdx, acceptedIdx } = log.state();
      await name(decidedIdx, decidedIdx - 3);
      log.submit([
        { kind: 'appendOnPrefix', fromIdx: acceptedIdx, entries: [entry('stale', 700)] },
      ]);
      log.snapshots.removeCovered();
      log.submit([{ kind: 'appendOnPrefix', fromIdx: acceptedIdx, entries: [] }]);
      await append(7);
      await settle();
      expect(segments().length).toBeLessThan(7);
      const { compactedIdx } = log.state();
      const expected = Array.from({ length: acceptedIdx + 7 - compactedIdx }, (_, i) =>
        String(compactedIdx + i),
      );
      expect(contentOf(log).entries).toEqual(expected);
      expect(contentOf(await reopened())).toEqual(contentOf(log));
    }
    await log.close();
    expect(contentOf(await bench.open())).toEqual(contentOf(log));
  });
});

describe('opening a log that does not begin at segment 1', () => {
  beforeEach(async () => {
    await name(16, 14);
    log.snapshots.removeCovered();
    await idle();
    expect(segments()[0]).toBeGreaterThan(1);
  });

  const damaged = (): StorageBench => StorageBench.after(bench.fileSystem.copy());
  const segmentFile = (of: StorageBench, at: number): string =>
    `/data/log/${of.fileSystem
      .list('/data/log')
      .filter((file) => file.endsWith('.seg'))
      .toSorted()
      .at(at)}`;

  async function refusal(of: StorageBench): Promise<string> {
    const before = of.fileSystem.contents();
    const error: unknown = await of.open().then(
      () => undefined,
      (thrown: unknown) => thrown,
    );
    expect(error).toMatchObject({ code: 'OMNIKV_CORRUPT_DATA' });
    expect(of.fileSystem.contents()).toEqual(before);
    expect(verifyLog({ fileSystem: of.fileSystem, path: '/data' }).verdict).toBe('corrupt');
    return (error as Error).message;
  }

  it('truncates a torn end of the last segment, whatever its number', async () => {
    log.submit([{ kind: 'appendOnPrefix', fromIdx: 20, entries: [entry('torn', 100)] }]);
    await log.flush();
    const crashed = damaged();
    const bytes = crashed.fileSystem.bytesOf(segmentFile(crashed, -1));
    const end = bytes.findLastIndex((byte) => byte !== 0);
    bytes[end] = bytes[end]! ^ 0x40;
    const again = await crashed.open();
    expect(again.tornBytes).toBeGreaterThan(0);
    expect(again.state()).toMatchObject({ promise, acceptedIdx: 20, compactedIdx: 14 });
  });

  it('names the entries that were lost with a segment that was still needed', async () => {
    const lacking = damaged();
    lacking.fileSystem.remove(segmentFile(lacking, 0));
    expect(await refusal(lacking)).toMatch(/entries 14 to 1\d are missing/);
  });

  it('D6: refuses a gap in the numbers', async () => {
    const lacking = damaged();
    await append(8);
    const gap = damaged();
    gap.fileSystem.remove(segmentFile(gap, 1));
    expect(await refusal(gap)).toMatch(/missing or duplicated/);
    expect(contentOf(await lacking.open()).entries).toHaveLength(6);
  });

  it('D7: rejects a log whose oldest segment lacks the promise, even if it is the last segment', async () => {
    for (let i = 0; i < 2; i++) {
      const lacking = damaged();
      while (i === 1 && segments(lacking).length > 1) {
        lacking.fileSystem.remove(segmentFile(lacking, 0));
      }
      lacking.fileSystem.bytesOf(segmentFile(lacking, 0))[80 + 50] = 0x77;
      expect(await refusal(lacking)).toMatch(/does not begin with a State/);
    }
  });
});

describe('inspecting the log of a running node while it is trimmed (D31)', () => {
  it('continues with the oldest remaining segment', async () => {
    await name(14, 14);
    const items = inspectLog({ fileSystem: bench.fileSystem, path: '/data' });
    const seen = [items.next().value!];
    log.snapshots.removeCovered();
    await idle();
    seen.push(...items);
    expect(seen.filter(({ kind }) => kind === 'problem')).toEqual([]);
    const numbers = seen.flatMap((item) => (item.kind === 'segment' ? [item.seq] : []));
    expect(numbers).toEqual([1, ...segments()]);
    expect(seen.findLast(({ kind }) => kind === 'record')).toMatchObject({ state: log.state() });
  });

  it('reports a missing segment that no trim has removed', () => {
    const { fileSystem } = bench;
    const items = inspectLog({ fileSystem, path: '/data' });
    items.next();
    const second = fileSystem.list('/data/log').toSorted()[1] ?? '';
    fileSystem.remove(`/data/log/${second}`);
    const last = [...items].at(-1);
    expect(last).toMatchObject({ kind: 'problem' });
    expect(last?.kind === 'problem' ? last.what : '').toMatch(/segment 2 is missing/);
  });
});
