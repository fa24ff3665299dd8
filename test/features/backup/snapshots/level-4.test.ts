/** The files of a cluster at feature level 4 keep opening. */

import { expect, it } from 'vitest';

import { isCollection } from '../../../../src/core/store/kv/redis/model/values.ts';
import { recordedFiles } from './recorded-state.ts';

const DIGEST = '4adeead52ddbd02c';
/** The reply to `setQuota` holds this sum, so an old log must give the same one (O3). */
const USED_BYTES = 24887;

const { stateOf } = recordedFiles('level-4');

it.each(['node1', 'state.backup'])('%s has the recorded Redis data', async (name) => {
  const state = await stateOf(name);
  const { store } = state;
  expect([state.digest(), state.level, store.usedBytes]).toEqual([DIGEST, 4, USED_BYTES]);
  const editsOf = (key: string) => {
    const value = store.redis.database(0).get(key)?.value;
    return isCollection(value) ? [...value.rebuild()] : [];
  };
  // The snapshot holds the keys that begin with a, and the log creates those with b.
  for (const prefix of ['a:', 'b:']) {
    expect(store.get(`${prefix}number`)?.value).toEqual({ kind: 'u64', value: 42n });
    expect(editsOf(`${prefix}hash`)).toMatchObject([{ field: 'b' }, { field: 'a' }]);
    expect(editsOf(`${prefix}list`)).toMatchObject([{ value: 'z' }, { value: 'a' }]);
    expect(editsOf(`${prefix}set`)).toMatchObject([
      { member: '-3' },
      { member: '2' },
      { member: '10' },
    ]);
    expect(editsOf(`${prefix}zset`)).toMatchObject([
      { score: -Infinity },
      { score: 0.1 },
      { score: 0.1 },
    ]);
    expect(editsOf(`${prefix}stream`).find(({ kind }) => kind === 'pendingPut')).toMatchObject({
      consumer: 'c',
      deliveryCount: 2,
    });
  }
  expect(['a:hash', 'b:hash'].map((key) => store.expiryOfAnyType(key))).toEqual([61_000, -60_000]);
});
