/** Which digests are compared, and which one is asked for next (D38). */

import { describe, expect, it } from 'vitest';

import {
  describeDifference,
  differenceOf,
  DigestBook,
  nextDigestIdx,
  type DigestStatus,
} from '../../../src/core/admin/status/compare-states.ts';

interface Given {
  readonly at?: number;
  readonly made?: Readonly<Record<number, number>>;
  readonly coming?: number;
  readonly format?: number;
  readonly digest?: string;
}

function nodes(...given: readonly Given[]): readonly DigestStatus[] {
  return given.map(({ at = 100, made = {}, coming = null, format = 1, digest }, i) => {
    const list = Object.entries(made).map(([idx, of]) => ({ snapshotIdx: +idx, digest: of }));
    const snapshotDigests = { format, made: list, comingIdx: coming };
    return { pid: i + 1, appliedIdx: at, digest, snapshotDigests };
  });
}

describe('digests', () => {
  it('that differ are reported at the index that most nodes share, larger group first', () => {
    const book = new DigestBook().note(
      nodes({ made: { 5: 1, 9: 3 } }, { made: { 5: 2, 9: 4 } }, { made: { 9: 4 } }),
    );
    expect(describeDifference(differenceOf(book.differing!))).toBe(
      'the states after 0..9 differ: nodes 2, 3 versus node 1',
    );
  });

  it('of small states are compared across polls', () => {
    const book = new DigestBook().note(nodes({ digest: 'a' }, { at: 99, digest: 'b' }));
    expect(book.differing).toBeUndefined();
    expect(book.note(nodes({ at: 101 }, { digest: 'c' })).differing?.appliedIdx).toBe(100);
  });

  it('are not compared if they were computed in different ways', () => {
    const book = new DigestBook().note(
      nodes({ made: { 100: 1 } }, { made: { 100: 2 }, format: 2, digest: 'a' }),
    );
    expect([book.differing, book.sharedBy([1, 2], 0)]).toEqual([undefined, undefined]);
  });

  it('that match prove nothing about later entries or other nodes', () => {
    const book = new DigestBook().note(nodes({ made: { 9: 1 } }, { made: { 9: 1 } }, {}));
    expect(book.sharedBy([1, 2], 9)?.appliedIdx).toBe(9);
    expect([book.sharedBy([1, 2], 10), book.sharedBy([1, 2, 3], 9)]).toEqual([
      undefined,
      undefined,
    ]);
  });
});

it.each<[string, readonly Given[], number, number]>([
  ['at the end of an idle log', [{}, { at: 90 }], 0, 100],
  ['ahead of a growing log', [{}, {}], 10, 120],
  ['the one that all nodes wait for', [{ coming: 110 }, { coming: 110 }], 10, 110],
  [
    'the one that some nodes have begun or computed',
    [{ coming: 80 }, { made: { 80: 1 } }, { at: 70 }],
    10,
    80,
  ],
  ['a later one if a node has missed it', [{ coming: 80 }, {}], 10, 120],
  ['a later one if it is older than the command', [{ coming: 40 }, { coming: 40 }], 0, 100],
  ['an earlier one if writes have ended', [{ coming: 110 }, { coming: 110 }], 0, 100],
])('the next digest is %s', (_, given, growth, idx) => {
  expect(nextDigestIdx(nodes(...given), { fromIdx: 50, growth })).toBe(idx);
});
