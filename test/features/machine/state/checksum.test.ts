import { describe, expect, it } from 'vitest';

import { checksumOf } from '../../../../src/features/machine/state/checksum.ts';
import { decodeData, encodeData } from '../../../../src/features/machine/state/data-codec.ts';

const cycle: { self?: unknown } = {};
cycle.self = [cycle];
const VALUES = [
  ...[undefined, null, true, false, 0, 1, -1, 2 ** 32, 0.5, NaN, Infinity, 1n],
  ...['', '1', 'ab', 'ba', 'é', 'x'.repeat(600), `${'x'.repeat(599)}y`],
  ...[[], [[]], [1, 2], [2, 1], [[1], 2], [1, [2]], [undefined], new Array(2 ** 31)],
  ...[{}, { a: 1, b: 2 }, { a: 2, b: 1 }, { a: 'b' }, { b: 'a' }, { a: undefined }, cycle],
  ...[new Map(), new Map([[1, 2]]), new Map([[2, 1]]), new Set(), new Set([1, 4]), new Set([2, 3])],
  ...[new Date(0), new Date(1), Uint8Array.of(), Uint8Array.of(1)],
];

describe('the checksum of a value', () => {
  it('tells values apart, and survives their encoding', () => {
    const checksums = VALUES.map(checksumOf);
    expect(new Set(checksums).size).toBe(VALUES.length);
    expect(VALUES.map((value) => checksumOf(decodeData(encodeData(value, 'state'))))).toEqual(
      checksums,
    );
  });

  it('changes if one amount moves between any two of many accounts', () => {
    const checksums = new Set<number>();
    for (let from = 0; from < 30; from++) {
      for (let to = 0; to < 30; to++) {
        const balance = (at: number): number => 100 - Number(at === from) + Number(at === to);
        checksums.add(
          checksumOf(new Map(Array.from({ length: 30 }, (_, at) => [at, balance(at)]))),
        );
      }
    }
    expect(checksums.size).toBe(30 * 29 + 1);
  });

  it('ignores the order of keys, and which objects are shared', () => {
    const shared = { a: 1, b: 2 };
    expect(checksumOf([shared, shared, new Set([1, 2])])).toBe(
      checksumOf([{ b: 2, a: 1 }, Object.freeze({ a: 1, b: 2 }), new Set([2, 1])]),
    );
  });

  it('visits a shared object once', () => {
    let tree: unknown[] = [];
    for (let depth = 0; depth < 200; depth++) tree = [tree, tree];
    expect(checksumOf(tree)).toBeGreaterThan(0);
  });

  it('never changes, because logs record it', () => {
    expect(checksumOf(VALUES)).toMatchInlineSnapshot(`111668436`);
  });
});
