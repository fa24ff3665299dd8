/** Values in slabs: each row keeps its value, however the values are moved. */

import { expect, it } from 'vitest';

import {
  MAX_SLOT_VALUE_BYTES,
  RowValues,
  type TextOrBytes,
} from '../../../../src/core/store/kv/table/row-values.ts';
import { isEqualValue, valueSizeBytes } from '../../../../src/core/store/kv/model/value.ts';
import { sweep } from '../../../support/sweep.ts';

const SIZES = [0, 1, 8, 9, 1_024, 1_025, 1_100, 16_000, MAX_SLOT_VALUE_BYTES, 16_385];
const MiB = 1_048_576;

const bytes = (size: number, mark: number): TextOrBytes => {
  return { kind: 'bytes', value: new Uint8Array(Buffer.alloc(size, `${mark},`)) };
};

const SEEDS = [1, 2, 3].slice(0, sweep({ part: 1, whole: 3 }));
const STEPS = sweep({ part: 1_500, whole: 4_000 });

it.each(SEEDS)('holds what a Map holds, while slabs fill and empty: seed %i', (seed) => {
  let state = seed;
  const below = (count: number): number => (state = (state * 48_271) % (2 ** 31 - 1)) % count;
  const values = new RowValues();
  const model = new Map<number, TextOrBytes>();
  for (const removedOfTen of [1, 9, 1, 5]) {
    for (let step = 0; step < STEPS; step++) {
      const [row, size] = [3 * below(1_500), SIZES[below(SIZES.length)]!];
      const filler = below(2) === 0 ? `${step},` : `\u{feff}ä€${step}`;
      const value: TextOrBytes =
        below(2) === 0 ? bytes(size, step) : { kind: 'text', value: ''.padEnd(size, filler) };
      if (below(10) < removedOfTen) {
        values.remove(row);
        model.delete(row);
      } else {
        values.set(row, value);
        model.set(row, value);
      }
    }
    const [copied, loaded] = [new RowValues(), new RowValues()];
    for (let row = 0; row < 4_500; row++) {
      copied.copyFrom(values, row);
      const encoded = values.encodedOf(row);
      if (encoded !== undefined) loaded.setEncoded(row, encoded);
      expect(encoded !== undefined).toBe(model.has(row));
    }
    const sizeBytes = [...model.values()].reduce((sum, value) => sum + valueSizeBytes(value), 0);
    for (const each of [values, copied, loaded]) {
      const wrong = [...model].filter(([row, value]) => !isEqualValue(each.get(row)!, value));
      expect(wrong.map(([row]) => row)).toEqual([]);
      expect(each.sizeBytes).toBe(sizeBytes);
    }
  }
});

it.each([100, 20_000, 300_000])(
  'copies the bytes that it is given, and never changes bytes that it returned: %i',
  (size) => {
    const values = new RowValues();
    // The `slice` of a Buffer is a view.
    const given = Buffer.alloc(size, '1,');
    values.set(0, { kind: 'bytes', value: given });
    given.fill(0);
    const got = values.get(0)!;
    values.set(0, bytes(size, 2));
    expect(isEqualValue(got, bytes(size, 1))).toBe(true);
  },
);

it('uses memory in proportion to the live values, whichever are removed or resized (R6)', () => {
  const values = new RowValues();
  const rows = Array.from({ length: 10_000 }, (_, row) => row);
  for (const size of [1_025, 3_000, 500]) {
    for (const row of rows) values.set(row, bytes(size, row));
    expect(values.slabBytes).toBeLessThan(1.13 * values.sizeBytes + MiB);
  }
  for (const row of rows) if (row % 100 !== 0) values.remove(row);
  expect(values.slabBytes).toBeLessThan(MiB);
});

it.each([8_000, 200_000])(
  'releases the slab of deleted values without a collection: %i',
  (size) => {
    const values = new RowValues();
    const rows = Array.from({ length: Math.ceil(MiB / size) }, (_, row) => row);
    for (const row of rows) values.set(row, bytes(size, row));
    const { buffer } = values.slabOf(rows.at(-1)!);
    for (const row of rows) values.remove(row);
    expect(buffer.byteLength).toBeLessThanOrEqual(Math.max(1.2 * size, 80_000));
  },
);

it('never gives a Redis command an outdated copy of a long value in a slot', () => {
  const values = new RowValues();
  const seen = [1, 2].map((mark) => {
    values.set(0, bytes(20_000, mark));
    return values.largeStringOf(0)!.slice(0, 1);
  });
  expect(seen).toEqual(['1', '2']);
});
