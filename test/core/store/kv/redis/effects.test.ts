import { describe, expect, it } from 'vitest';

import { DecodeFailure } from '../../../../../src/core/base/codec/decode-failure.ts';
import { MAX_EXPIRED_PER_ENTRY } from '../../../../../src/core/store/kv/model/format-constants.ts';
import { NO_OBSERVER } from '../../../../../src/core/store/kv/state-observer.ts';
import { readEffects } from '../../../../../src/core/store/kv/redis/effect-codec.ts';
import type { Effect } from '../../../../../src/core/store/kv/redis/model/effect.ts';
import { usageOf } from '../../../../../src/core/store/kv/redis/model/values.ts';
import { MAX_REDIS_VALUE_BYTES } from '../../../../../src/core/store/kv/model/format-constants.ts';
import { Prng } from '../../../../../src/lab/simulator/base/prng.ts';
import { add, encodeEffects, expire, randomEffect, RedisState, set } from './redis-state.ts';
import { valueOfStored } from '../../../../../src/core/store/kv/model/paged-string.ts';

function observed(): { state: RedisState; events: string[] } {
  const state = new RedisState();
  const events: string[] = [];
  state.store.observe({
    ...NO_OBSERVER,
    onPut: (_, key, value) => events.push(`put ${key} ${String(valueOfStored(value).value)}`),
    onDelete: (_, key, isExpired) => events.push(`${isExpired ? 'expiry' : 'delete'} ${key}`),
    onTouch: (key) => events.push(`touch ${key}`),
  });
  return { state, events };
}

const drop = (key: string, isExpired = false): Effect => ({ kind: 'drop', db: 0, key, isExpired });
const patch = (key: string, offset: number, bytes: string) => ({
  kind: 'patch' as const,
  db: 0,
  key,
  offset,
  bytes,
});

describe('the encoding of effects', () => {
  it('reads back what was written', () => {
    const prng = new Prng('round trip');
    const effects = Array.from({ length: 3_000 }, () => randomEffect(prng));
    expect([...readEffects(encodeEffects(effects))]).toEqual(effects);
  });

  it.each<[string, Effect]>([
    ['database 37 is above 36', set('k', 'v', 37)],
    ['key length', set('k'.repeat(65_537), 'v')],
    ['value length', add('k', 'v'.repeat(MAX_REDIS_VALUE_BYTES + 1))],
    ['a patch is too long', patch('k', MAX_REDIS_VALUE_BYTES, 'v')],
    ['TTL', expire('k', 2 ** 52)],
    [
      'not a number',
      { kind: 'edit', db: 0, key: 'k', edit: { kind: 'zsetPut', member: '', score: NaN } },
    ],
  ])('rejects an effect beyond the limits: %s', (reason, effect) => {
    const read = () => [...readEffects(encodeEffects([effect]))];
    expect(read).toThrow(DecodeFailure);
    expect(read).toThrow(reason);
  });
});

it.each([0, 1])('a patch can lengthen and shorten a string of database %i', (db) => {
  const state = new RedisState();
  const content = () => state.store.get('k')?.value.value ?? state.contentOf('k', db);
  state.run([set('k', 'abcdef', db), { ...patch('k', 1, 'XYZ'), db, replacedCount: 1 }]);
  expect(content()).toBe('aXYZcdef');
  state.run([{ ...patch('k', 4, '-'), db, replacedCount: 3 }]);
  expect(content()).toBe('aXYZ-f');
});

describe('strings of database 0', () => {
  it('are native keys if their key is valid, and Redis keys otherwise', () => {
    const state = new RedisState();
    state.run([
      set('n', '42'),
      set('caf\xc3\xa9', 'x'),
      set('', 'a'),
      set('\xff', 'b'),
      set('n', 'c', 1),
    ]);
    expect(state.store.get('n')).toEqual({ value: { kind: 'u64', value: 42n }, version: 3 });
    expect(state.store.get('café')?.value).toEqual({ kind: 'text', value: 'x' });
    expect([state.contentOf(''), state.contentOf('\xff'), state.contentOf('n', 1)]).toEqual([
      'a',
      'b',
      'c',
    ]);
    expect([state.store.keyCount, state.store.redis.keyCount]).toEqual([2, 3]);
  });

  it('are reported at most once by an entry', () => {
    const { state, events } = observed();
    state.run([
      set('a', 'x'),
      drop('a'),
      set('a', 'y'),
      patch('a', 1, 'z'),
      expire('a', 5),
      set('b', 'x'),
      drop('b'),
    ]);
    state.run([expire('a', 7), expire('a', 9), expire('missing', 9)]);
    expect(events).toEqual(['put a yz', 'touch a']);
    expect(state.store.expiryOf('a')).toBe(-9);
  });

  it('are reported as deleted when they vanish or become a collection', () => {
    const { state, events } = observed();
    state.run([set('a', '1'), set('b', '1'), set('c', '1'), add('s', 'm')]);
    events.length = 0;
    state.run([
      drop('a', true),
      drop('b'),
      add('b', 'm'),
      { kind: 'copy', db: 0, key: 'c', fromDb: 0, fromKey: 's' },
    ]);
    expect(events).toEqual(['expiry a', 'delete b', 'delete c']);
    expect([state.store.keyCount, state.store.redis.keyCount]).toEqual([0, 3]);
  });

  it('replace a collection, and can keep its deadline', () => {
    const state = new RedisState();
    state.run([add('k', 'm'), expire('k', 50)]);
    state.advance(100);
    state.run([{ kind: 'set', db: 0, key: 'k', value: 'v', keepsTtl: true }]);
    state.run([patch('k', 1, 'w')]);
    expect([state.contentOf('k'), state.store.expiryOf('k')]).toEqual([undefined, 150]);
    state.run([set('k', 'v')]);
    expect(state.machine.nextDeadlineMs).toBe(Infinity);
  });
});

describe('collections', () => {
  it('vanish with their TTL when they become empty', () => {
    const state = new RedisState();
    state.run([
      add('k', 'm'),
      expire('k', 5),
      { kind: 'edit', db: 0, key: 'k', edit: { kind: 'setRemove', member: 'm' } },
    ]);
    expect([
      state.store.redis.keyCount,
      state.store.usedBytes,
      state.machine.hasUnstartedTtls,
    ]).toEqual([0, 0, false]);
  });

  it('are independent of their copies', () => {
    const state = new RedisState();
    const members = Array.from({ length: 600 }, (_, at) => add('a', `${at}`));
    state.run([
      ...members,
      expire('a', 5),
      { kind: 'copy', db: 1, key: 'b', fromDb: 0, fromKey: 'a' },
    ]);
    state.run([add('a', 'x'), add('b', 'y', 1), add('b', 'z', 1)]);
    expect([state.contentOf('a')?.length, state.contentOf('b', 1)?.length]).toEqual([601, 602]);
    expect(state.store.redis.expiringCount).toBe(1);
  });

  it('no longer change once they are pinned, even in another database', () => {
    const state = new RedisState();
    state.run([add('k', 'a', 1)]);
    const { value } = state.store.redis.database(1).get('k')!;
    state.store.redis.pin();
    state.run([expire('k', 5, 1), { kind: 'swap', db: 1, otherDb: 2 }, add('k', 'b', 2)]);
    expect(value).toHaveProperty('size', 1);
    expect([state.contentOf('k', 1), state.contentOf('k', 2)?.length]).toEqual([undefined, 2]);
  });
});

describe('the TTL of a Redis key', () => {
  it('V2: starts with the next clock entry, and never ends early', () => {
    const state = new RedisState();
    state.run([add('k', 'm'), expire('k', 10)]);
    expect([state.machine.hasUnstartedTtls, state.machine.nextDeadlineMs]).toEqual([
      true,
      Infinity,
    ]);
    state.advance(1_000);
    expect([state.machine.hasUnstartedTtls, state.machine.nextDeadlineMs]).toEqual([false, 1_010]);
    state.advance(1_010);
    expect(state.store.redis.keyCount).toBe(1);
    state.advance(1_011);
    expect([state.store.redis.keyCount, state.machine.nextDeadlineMs]).toEqual([0, Infinity]);
  });

  it('V5: one clock entry removes a limited number of keys, the earliest first', () => {
    const state = new RedisState();
    const ttls = Array.from({ length: 300 }, (_, at) => 300 - at);
    state.run(ttls.flatMap((ms) => [add(`${ms}`, 'm', ms % 17), expire(`${ms}`, ms, ms % 17)]));
    state.advance(0);
    const dropped: Effect[] = [];
    state.store.observe({ ...NO_OBSERVER, onEffect: (_, effect) => dropped.push(effect) });
    state.advance(1_000);
    expect(dropped).toHaveLength(MAX_EXPIRED_PER_ENTRY);
    state.advance(1_000);
    expect(dropped).toEqual(
      ttls.reverse().map((ms) => ({ kind: 'drop', db: ms % 17, key: `${ms}`, isExpired: true })),
    );
  });
});

it('any effects can be applied, keep the sums right, and leave a key in only one place', () => {
  const prng = new Prng('sums');
  const state = new RedisState();
  const { redis } = state.store;
  for (let round = 0; round < 300; round++) {
    state.run(Array.from({ length: 20 }, () => randomEffect(prng)));
    if (prng.chance(0.3)) state.advance(round);
    const entries = [0, 1, 2].flatMap((db) => {
      const database = redis.database(db);
      return database.page(0, 100).items.map((key) => ({ db, key, ...database.get(key)! }));
    });
    expect([redis.keyCount, redis.expiringCount, redis.usedBytes]).toEqual([
      entries.length,
      entries.filter(({ expiry }) => expiry !== 0).length,
      entries.reduce((sum, { key, value }) => sum + usageOf(key, value), 0),
    ]);
    expect(entries.filter(({ db, key }) => db === 0 && state.store.get(key) !== undefined)).toEqual(
      [],
    );
  }
});
