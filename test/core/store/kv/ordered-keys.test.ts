/** The sorted index of keys, into which new keys are merged incrementally in idle moments. */

import { expect, it } from 'vitest';

import { OrderedKeys, type KeyBounds } from '../../../../src/core/store/kv/table/ordered-keys.ts';
import { Rows } from '../../../../src/core/store/kv/table/rows.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';

const everything: KeyBounds = { from: '', to: undefined };

/** Rows and the order over them, as the store keeps them. */
class Tested {
  readonly rows = new Rows();
  readonly order = new OrderedKeys(this.rows);

  /** Adds the key without sorting it in, and returns its row. */
  add(key: string): number {
    const row = this.rows.add(key, { kind: 'u64', value: 0n }, 0);
    this.order.added(row, 4);
    return row;
  }

  remove(row: number): void {
    this.order.removing(row);
    this.rows.remove(row);
  }

  keys(isReverse = false): (string | undefined)[] {
    const { order } = this;
    const rows = isReverse ? order.descending(everything) : order.ascending(everything);
    return [...rows].map((row) => this.rows.keyOf(row));
  }
}

it('sorts in a bounded number of keys per call, and reports when none is left', () => {
  const tested = new Tested();
  for (const key of ['d', 'b', 'a', 'c']) tested.add(key);
  const { order } = tested;
  // The pieces are smaller than the remainder, so that the index is not rebuilt in one go.
  expect([order.sortIn(1), order.sortIn(1), order.sortIn(2)]).toEqual([true, true, false]);
  expect(order.sortIn(10)).toBe(false);
  expect(tested.keys()).toEqual(['a', 'b', 'c', 'd']);
});

it('has each key once, however often it was removed and added before it was sorted in', () => {
  const tested = new Tested();
  tested.add('b');
  let a = tested.add('a');
  for (let i = 0; i < 5; i++) {
    tested.remove(a);
    a = tested.add('a');
  }
  expect(tested.keys()).toEqual(['a', 'b']);
  tested.remove(a);
  tested.add('a');
  expect(tested.keys(true)).toEqual(['b', 'a']);
});

it("lists a row's current key if the row was reused before it was sorted in", () => {
  const tested = new Tested();
  const old = tested.add('old');
  tested.add('b');
  tested.remove(old);
  expect(tested.add('new')).toBe(old);
  tested.order.sortIn(1);
  expect(tested.keys()).toEqual(['b', 'new']);
  tested.remove(old);
  expect(tested.keys()).toEqual(['b']);
});

it('starts empty again after its last key was removed', () => {
  const tested = new Tested();
  const a = tested.add('a');
  tested.order.sortIn(1);
  tested.remove(a);
  expect(tested.keys()).toEqual([]);
  tested.add('b');
  expect(tested.keys()).toEqual(['b']);
});

it('incrementally drops the pending entries of removed keys, even without any scan (R8)', () => {
  const tested = new Tested();
  let lookedAtCount = 0;
  const keyOf = tested.rows.keyOf.bind(tested.rows);
  tested.rows.keyOf = (row) => {
    lookedAtCount += 1;
    return keyOf(row);
  };
  const live: number[] = [];
  let most = 0;
  for (let i = 0; i < 20_000; i++) {
    lookedAtCount = 0;
    live.push(tested.add(`key ${i}`));
    most = Math.max(most, lookedAtCount);
    if (live.length > 4) tested.remove(live.shift()!);
  }
  expect(most).toBeLessThan(100);
  expect(tested.order.blockCount).toBeLessThan(10);
  expect(tested.keys()).toHaveLength(4);
});

it('keeps few blocks for few keys, however many there were (R6)', () => {
  const tested = new Tested();
  const rows = Array.from({ length: 50_000 }, (_, i) => {
    const row = tested.add(`key ${String(i).padStart(6, '0')}`);
    if (i % 100 === 99) while (tested.order.sortIn(50));
    return row;
  });
  const stay = rows.filter((row, i) => {
    if (i % 600 === 0) return true;
    tested.remove(row);
    return false;
  });
  expect(tested.order.blockCount).toBeLessThan(4);
  expect(tested.keys()).toHaveLength(stay.length);
});

const KEY_SHAPES: Record<string, (prng: Prng) => string> = {
  'short keys': (prng) => `k${prng.int(0, 1e6)}`,
  'a long shared prefix': (prng) => `${'tenant/'.repeat(9)}${prng.int(0, 1e6)}`,
  'keys that are prefixes of each other': (prng) => drawKey(prng, ['\0', 'a'], 20),
  'every kind of character': (prng) =>
    drawKey(prng, ['\0', 'þ', 'ÿ', 'Ā', '\ud7ff', '\ue000', '\uffff', '𐀀', '\u{10ffff}'], 8),
};

function drawKey(prng: Prng, characters: readonly string[], maxLength: number): string {
  return Array.from({ length: prng.int(1, maxLength) }, () => prng.pick(characters)).join('');
}

it.each(Object.entries(KEY_SHAPES))(
  'sorts in bulk by UTF-8 bytes while keys come and go between the slices: %s',
  (_, nextKey) => {
    const prng = new Prng(7);
    const rows = new Rows();
    const order = new OrderedKeys(rows);
    const live = new Map<string, number>();
    const toggle = (key: string): void => {
      const row = live.get(key);
      if (row === undefined) {
        live.set(key, rows.add(key, { kind: 'u64', value: 0n }, 0));
        order.added(live.get(key)!, live.size);
        return;
      }
      order.removing(row);
      rows.remove(row);
      live.delete(key);
    };
    while (live.size < 12_000) toggle(nextKey(prng));
    const first = [...live.keys()];
    for (const key of first.slice(0, 100)) toggle(key);
    let sliceCount = 0;
    for (; order.sortIn(20); sliceCount++) {
      for (let i = 0; i < 5; i++) toggle(prng.pick(first));
      toggle(nextKey(prng));
    }
    expect(sliceCount).toBeGreaterThan(10);
    // One insertion per key would need 600 slices.
    expect(sliceCount).toBeLessThan(300);
    const expected = [...live.keys()].sort((a, b) =>
      Buffer.compare(Buffer.from(a), Buffer.from(b)),
    );
    expect([...order.ascending(everything)].map((row) => rows.keyOf(row))).toEqual(expected);
  },
);

it('keeps the order when ascending runs of keys arrive between removals', () => {
  const [tested, prng] = [new Tested(), new Prng(1)];
  const rows = new Map<string, number>();
  for (let round = 0; round < 60; round++) {
    const from = prng.int(1_000, 7_000);
    const isRemoval = round % 3 === 2;
    for (let n = from, to = from + prng.int(1, 1_500); n < to; n++) {
      const row = rows.get(`${n}`);
      if (row === undefined && !isRemoval) rows.set(`${n}`, tested.add(`${n}`));
      if (row === undefined || !isRemoval) continue;
      tested.remove(row);
      rows.delete(`${n}`);
    }
    if (prng.int(0, 1) === 0) tested.order.sortIn(prng.int(1, 500));
    else expect(tested.keys().join()).toBe([...rows.keys()].sort().join());
  }
});
