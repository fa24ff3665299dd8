import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { FlushRecord, type RecordRow } from '../../../../src/core/store/undo/flush-record.ts';
import {
  planUndoFiles,
  type UndoFileSizes,
} from '../../../../src/core/store/undo/plan-undo-files.ts';
import { omittedIdxOf } from '../../../../src/core/store/wire/kept-flushes.ts';
import { readRoot } from '../../../style/sources.ts';
import { changeAt } from '../../../support/kept-run.ts';
import { flushed } from './flush-stories.ts';

type Flush = readonly [databases: readonly number[], sizeBytes: number];

const cache = (length: number) => Array.from({ length }, (): Flush => [[1], 1_000]);

/** Each flush needs one segment of its own. */
function rowOf([databases, sizeBytes]: Flush, index: number): RecordRow {
  const base = { snapshotIdx: index, firstSeq: index, lastSeq: index };
  return { change: changeAt(index, { databases, sizeBytes }), sinceMs: 0, base };
}

/** Plans after every flush, as a node does. A segment takes one byte. */
function survivorsOf(flushes: readonly Flush[], sizes: Partial<UndoFileSizes>): number[] {
  const rows: RecordRow[] = [];
  for (const next of flushes.map(rowOf)) {
    const { dropped } = planUndoFiles([...rows, next], {
      segments: new Map(flushes.map((_, seq) => [seq, 1])),
      firstLiveSeq: rows.push(next),
      snapshots: new Map(),
      diskBytes: Infinity,
      maxBytes: Infinity,
      exempt: 'largest',
      ...sizes,
    });
    for (const [row, reason] of dropped)
      [row.base, row.change] = [undefined, { ...row.change, dropped: reason }];
  }
  return rows.flatMap(({ base, change }) => (base === undefined ? [] : change.index));
}

it.each([
  [{ diskBytes: 1 }, [10]],
  [{ diskBytes: 3 }, [0, 10, 20]],
  [{ maxBytes: 1 }, [0, 1, 10]],
  [{ maxBytes: 0 }, [0, 1]],
  [{ maxBytes: 0, exempt: 'latest' }, [10, 20]],
] as const)(
  'of a small flush 10 amid those of a cache, the bound %j leaves %j (Y51)',
  (sizes, kept) => {
    expect(survivorsOf([...cache(10), [[0], 5], ...cache(10)], sizes)).toEqual(kept);
  },
);

it('a FLUSHALL outlasts the larger flushes of a cache that it has emptied too', () => {
  expect(survivorsOf([...cache(3), [[0, 1], 900], ...cache(3)], { diskBytes: 1 })).toEqual([3]);
});

it('a large accident outlasts its small repeats, and a small flush elsewhere', () => {
  expect(survivorsOf([[[1], 1e6], ...cache(5), [[2], 1]], { diskBytes: 1 })).toEqual([0]);
});

it("a flush that is neither its database's latest nor its largest outlasts routine ones", () => {
  const flushes: Flush[] = [...cache(10), [[0], 9], [[0], 5], [[0], 1], ...cache(10)];
  expect(survivorsOf(flushes, { diskBytes: 5 })).toEqual([0, 10, 11, 12, 22]);
});

it('a flush that exceeds the disk passes its exemption on', () => {
  const sizes = { snapshots: new Map([[2, 100]]), diskBytes: 10, maxBytes: 0 };
  expect(survivorsOf([...cache(2), [[1], 1e6]], sizes)).toEqual([0, 1]);
});

it('with keep_for_undo_bytes, a node keeps the latest flush instead of the largest', async () => {
  const run = await flushed({ keepForUndoBytes: 0 });
  await run.change(30, { sizeBytes: 1 });
  await run.decide(31, 40);
  await run.compact(40);
  expect(run.flushes.describe().kept).toMatchObject([{ index: 30 }]);
  expect(run.snapshots).toEqual([30, 40]);
});

it("a full record keeps each database's latest and largest flush, and stores what it omits of each (Y52)", async () => {
  const databases = fc.oneof(
    { weight: 9, arbitrary: fc.constant([1]) },
    fc.uniqueArray(fc.nat(15), { minLength: 1, maxLength: 3 }),
  );
  const flushes = fc.array(fc.tuple(databases, fc.nat(9_999), fc.nat(9)), {
    minLength: 300,
    maxLength: 300,
  });
  const property = fc.property(flushes, (drawn) => {
    const rows = drawn.map(([dbs, sizeBytes, luck], index): RecordRow => {
      const row = rowOf([[...dbs], sizeBytes], index);
      return luck > 0
        ? row
        : { ...row, base: undefined, change: { ...row.change, dropped: 'disk' } };
    });
    let record = new FlushRecord();
    for (const [at, row] of rows.entries()) {
      record.add(row);
      if (at % 50 === 49) record = FlushRecord.decode(record.encode(7), 7, Infinity)!;
    }
    const recorded = new Set(record.rows.map(({ change }) => change.index));
    for (let db = 0; db < 16; db++) {
      const own = rows.map(({ change }) => change).filter((each) => each.databases.includes(db));
      const omitted = own.filter(({ index }) => !recorded.has(index));
      const [largest] = own
        .filter(({ dropped }) => dropped === undefined)
        .sort((a, b) => b.sizeBytes - a.sizeBytes);
      expect(omitted.filter((each) => each === own.at(-1) || each === largest)).toEqual([]);
      expect(omittedIdxOf(record, db)).toBe((omitted.at(-1)?.index ?? -1) + 1);
    }
  });
  await fc.assert(property, { numRuns: 8 });
});

it('a record with spared databases keeps opening', () => {
  const bytes = Buffer.from(readRoot('test/fixtures/flushes-1-spared.txt').trim(), 'hex');
  const record = FlushRecord.decode(bytes, 7, 100)!;
  expect(record.known).toEqual([{ fromIdx: 10, toIdx: 31 }]);
  expect([0, 1, 2].map((db) => omittedIdxOf(record, db))).toEqual([0, 25, 12]);
});
