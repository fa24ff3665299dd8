/** The log holds each key's net result for a batch (G53, G54). */

import { expect, test } from 'vitest';

import { DecodeFailure } from '../../../../src/core/base/codec/decode-failure.ts';
import {
  itemOf,
  NO_CONTENT,
  type Item,
} from '../../../../src/core/store/kv/redis/collections/leaf.ts';
import { readEffects, sizeOfEffect } from '../../../../src/core/store/kv/redis/effect-codec.ts';
import type { Effect } from '../../../../src/core/store/kv/redis/model/effect.ts';
import { smallFormatOf } from '../../../../src/core/store/kv/redis/model/values.ts';
import { ENTRIES } from '../../../../src/core/store/kv/redis/stream/entry.ts';
import { idOf } from '../../../../src/core/store/kv/redis/stream/id.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { sweep } from '../../../support/sweep.ts';
import { encodeEffects, randomEffect, set } from '../../../core/store/kv/redis/redis-state.ts';
import { LocalRedis, unitOf } from './local-redis.ts';
import { compareWithSingleEdits } from './net-comparison.ts';

const SEEDS = Array.from({ length: sweep({ part: 2, whole: 100 }) }, (_, at) => at + 1);

test.each(SEEDS)('net results and single edits give equal states and events: seed %i', (seed) => {
  compareWithSingleEdits(seed);
});

const MANY = Array.from({ length: 200 }, (_, at) => `e${at}`).join(' ');

test.each([
  ['', 'INCR n; PUBLISH c m; INCR n', 'set publish'],
  ['', 'INCR n; EXPIRE n 9; INCR n; EXPIRE n 8', 'set expire'],
  ['', 'HSET h a 1 b 2', 'hashPutAll'],
  ['', 'ZADD key 1 a; EXPIRE key 9; ZADD key 2 b; EXPIRE key 8', 'content expire'],
  ['SADD key a; EXPIRE key 9', 'SADD key b c', 'content'],
  ['HSET h a 1; HEXPIRE h 9 FIELDS 1 a', 'HSET h b 1; HDEL h b', 'hashPut hashRemove'],
  ['', 'RPUSH l a; LPOP l', 'content'],
  ['', 'HSET h a 1; DEL h', 'drop'],
  ['', 'XADD x * a 1; SET k v; XADD x * a 2', 'streamAddAll set'],
  [`HSET h ${MANY}`, 'HSET h a 1; HSET h b 2', 'hashPutAll'],
  [`RPUSH l ${MANY}`, 'RPOP l; RPOP l; LPOP l; LPOP l', 'listRemove listRemove'],
  [`RPUSH l ${'long'.repeat(9)}`, 'RPUSH l a b', 'listInsert listInsert'],
])('a batch logs the smaller of its edits and their result: %$', (before, batch, kinds) => {
  const redis = new LocalRedis();
  for (const lines of [before, batch])
    redis.round(lines.split('; ').map((line) => unitOf([line.split(' ')])));
  const logged = [...readEffects(redis.entries[0]!)];
  expect(logged.map((each) => (each.kind === 'edit' ? each.edit : each).kind).join(' ')).toBe(
    kinds,
  );
});

test('the size of an effect is that of its encoding', () => {
  const prng = new Prng('sizes');
  const effects = [
    ...Array.from({ length: 1_000 }, () => randomEffect(prng)),
    ...[127, 128, 16_383, 16_384].map((length) => set('k'.repeat(length), 'v'.repeat(length))),
  ];
  expect(effects.map(sizeOfEffect)).toEqual(effects.map((each) => encodeEffects([each]).length));
});

function contentOf(type: 'hash' | 'list' | 'set' | 'zset', items: Item[], rest = ''): Effect {
  const leaf = items.map((item) => smallFormatOf(type).encode(item)).join('') + rest;
  const content = { ...NO_CONTENT, leaf };
  return { kind: 'content', db: 0, key: 'k', type, content, keepsTtl: false, takenCount: 0 };
}

function entriesOf(...entries: string[]): Effect {
  const value = entries.map((entry) => ENTRIES.encode(itemOf(entry))).join('');
  return { kind: 'edit', db: 0, key: 'k', edit: { kind: 'streamAddAll', value } };
}

test.each<[string, Effect]>([
  ['a cut item', contentOf('list', [itemOf('a')], '\x05b')],
  ['too many items', contentOf('list', Array<Item>(129).fill(itemOf('a')))],
  ['a repeated field', contentOf('hash', [itemOf('a', '1'), itemOf('a', '2')])],
  ['unsorted members', contentOf('set', [itemOf('10'), itemOf('9')])],
  ['unsorted scores', contentOf('zset', [itemOf('a', '', 2), itemOf('b', '', 1)])],
  ['two scores of a member', contentOf('zset', [itemOf('a', '', 1), itemOf('a', '', 2)])],
  ['a score that is not a number', contentOf('zset', [itemOf('a', '', NaN)])],
  ['a repeated stream id', entriesOf(`${idOf(1, 0)}a`, `${idOf(1, 0)}b`)],
  ['an entry without an id', entriesOf(idOf(1, 0), 'short')],
])('the decoder rejects a leaf with %s', (_, effect) => {
  expect(() => [...readEffects(encodeEffects([effect]))]).toThrow(DecodeFailure);
});
