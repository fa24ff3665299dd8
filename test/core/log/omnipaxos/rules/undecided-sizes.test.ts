/** R2: the size of the undecided entries is exact, however the log is truncated and decided. */

import { describe, expect, test } from 'vitest';
import { UndecidedSizes } from '../../../../../src/core/log/omnipaxos/log/undecided-sizes.ts';

function sizesOf(...sizes: number[]) {
  const undecided = new UndecidedSizes();
  undecided.append(sizes);
  return undecided;
}

describe('R2: the undecided bytes', () => {
  test('are those of the entries that were neither decided nor truncated', () => {
    const undecided = sizesOf(1, 10, 100, 1_000);
    undecided.decide(1);
    expect(undecided.totalBytes).toBe(1_110);
    undecided.keep(2);
    expect(undecided.totalBytes).toBe(110);
    undecided.append([7]);
    undecided.keep(3);
    expect(undecided.totalBytes).toBe(117);
    undecided.decide(3);
    expect(undecided.totalBytes).toBe(0);
  });

  test('are unchanged by a truncation beyond the end', () => {
    const undecided = sizesOf(1, 10);
    undecided.keep(5);
    expect(undecided.totalBytes).toBe(11);
  });

  test('stay exact over a long log, in which decided sizes are dropped now and then', () => {
    const undecided = new UndecidedSizes();
    const model: number[] = [];
    for (let i = 0; i < 6_000; i++) {
      const size = 1 + (i % 13);
      undecided.append([size]);
      model.push(size);
      if (i % 3 !== 0) {
        undecided.decide(1);
        model.shift();
      }
      if (i % 97 === 0) {
        undecided.keep(model.length - 1);
        model.pop();
      }
    }
    const expected = model.reduce((sum, size) => sum + size, 0);
    expect(undecided.totalBytes).toBe(expected);
    undecided.decide(model.length);
    expect(undecided.totalBytes).toBe(0);
  });

  test('L1: a chunk holds what fits, but at least one entry, and nothing that was decided', () => {
    const undecided = sizesOf(50, 1, 10, 100, 1_000);
    undecided.decide(1);
    expect(undecided.fit(0, 111)).toEqual({ count: 3, sizeBytes: 111 });
    expect(undecided.fit(0, 110)).toEqual({ count: 2, sizeBytes: 11 });
    expect(undecided.fit(3, 5)).toEqual({ count: 1, sizeBytes: 1_000 });
    expect(undecided.fit(4, 5)).toEqual({ count: 0, sizeBytes: 0 });
  });

  test('no more can be decided than was appended, also after some was decided', () => {
    const undecided = sizesOf(1, 10, 100);
    undecided.decide(2);
    expect(() => undecided.decide(2)).toThrow('appended before');
  });
});
