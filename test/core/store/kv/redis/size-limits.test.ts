/** Collections near the sizes at which they change their form. */

import { describe, expect, it } from 'vitest';

import type { Hash } from '../../../../../src/core/store/kv/redis/collections/collection.ts';
import { hashOfName } from '../../../../../src/core/store/kv/redis/collections/name-index.ts';
import type { Edit } from '../../../../../src/core/store/kv/redis/model/effect.ts';
import {
  applyEdit,
  createCollection,
} from '../../../../../src/core/store/kv/redis/model/values.ts';
import { sweep } from '../../../../support/sweep.ts';
import { COLLIDING_NAMES } from './size-limit-log.ts';
import { fingerprintOf } from './size-limit-replay.ts';

/** `fingerprintOf` returned these for the first seeds with the source of 0.10.0. */
const FINGERPRINTS_OF_0_10 = [
  'be25aca63176fac5',
  '23e4da916ee02899',
  '8fb37ac7c5882005',
  '9444ade9a0624326',
];

describe('a log gives the order, the cursors, the digests and the snapshots of 0.10.0', () => {
  const seeds = [...FINGERPRINTS_OF_0_10.keys()].slice(0, sweep({ part: 1, whole: 4 }));
  for (const node of ['undisturbed', 'read often', 'restarted often'] as const) {
    it.each(seeds)(`on a node that is ${node} (seed %i)`, (seed) => {
      expect(fingerprintOf(seed, node)).toBe(FINGERPRINTS_OF_0_10[seed]);
    });
  }
});

const CHANGES: Record<'hash' | 'set' | 'zset', (name: string, adds: boolean) => Edit> = {
  hash: (field, adds) =>
    adds ? { kind: 'hashPut', field, value: '' } : { kind: 'hashRemove', field },
  set: (member, adds) => ({ kind: adds ? 'setAdd' : 'setRemove', member }),
  zset: (member, adds) =>
    adds ? { kind: 'zsetPut', member, score: 0 } : { kind: 'zsetRemove', member },
};

it.each(['hash', 'set', 'zset'] as const)(
  'a %s whose size goes up and down by a few is not converted each time, at any size',
  (type) => {
    const collection = createCollection(type);
    let [first, end] = [0, 0];
    for (let size = 0; size < 520; size++) {
      let conversionCount = 0;
      const change = (name: number, adds: boolean): void => {
        const { form } = collection;
        applyEdit(collection, CHANGES[type](`${name}`, adds));
        if (collection.form !== form) conversionCount += 1;
      };
      for (const swing of [1, 1, 1, 3, 3, 3]) {
        for (let count = 0; count < swing; count++) change(end++, true);
        for (let count = 0; count < swing; count++) change(first++, false);
      }
      expect(conversionCount, `at ${size}`).toBeLessThanOrEqual(3);
      change(end++, true);
    }
  },
);

it('a hash at its limit orders two fields with the same hash by their names', () => {
  const [low, high] = COLLIDING_NAMES;
  expect(hashOfName(low)).toBe(hashOfName(high));
  const fieldsAfter = (...twins: string[]): string[] => {
    const hash: Hash = createCollection('hash');
    for (let at = 0; at < 129; at++) applyEdit(hash, CHANGES.hash(`${at}`, true));
    applyEdit(hash, CHANGES.hash('0', false));
    for (const field of twins) applyEdit(hash, CHANGES.hash(field, true));
    return [...hash.entries()].map(([field]) => field).filter((field) => twins.includes(field));
  };
  expect([fieldsAfter(low, high), fieldsAfter(high, low)]).toEqual([
    [low, high],
    [low, high],
  ]);
});
