/** Long strings are stored in pages, which no client and no snapshot may notice (G42). */

import { expect, test } from 'vitest';

import { decodeChanges } from '../../../../src/core/store/kv/model/change.ts';
import { PagedString } from '../../../../src/core/store/kv/model/paged-string.ts';
import {
  ChangeHistory,
  type Selection,
} from '../../../../src/core/node/replica/watch/change-history.ts';
import { SelectorIndex } from '../../../../src/core/node/replica/watch/selector-index.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { chunksOf, loadChunks, RedisState, set } from '../../../core/store/kv/redis/redis-state.ts';
import { LocalRedis } from './local-redis.ts';

const MiB = 2 ** 20;
const LONG = 'a'.repeat(40_000);

const bulk = (bytes: string) => `$${bytes.length}\r\n${bytes}\r\n`;
const overwritten = (old: string, offset: number, bytes: string) =>
  old.padEnd(offset, '\0').slice(0, offset) + bytes + old.slice(offset + bytes.length);
const patch = (db: number, offset: number, bytes: string) =>
  ({ kind: 'patch', db, key: 'k', offset, bytes }) as const;

test.each([
  [0, 16_000],
  [1, 16_000],
  [0, MiB - 500],
])(
  'a string of database %i that grows from %i bytes reads back as it was written',
  (db, length) => {
    const prng = new Prng(1);
    const redis = Object.assign(new LocalRedis(), { db });
    let model = '\xc3\xa4'.repeat(length / 2);
    redis.run('SET', 'k', model, 'EX', '100');
    for (let step = 0; step < 60; step++) {
      const offset = step % 4 === 3 ? model.length + prng.int(0, 600) : prng.int(0, model.length);
      const bytes = String.fromCharCode(prng.int(0, 255)).repeat(
        prng.pick([1, 2, 256, 700, 3_000]),
      );
      model = overwritten(model, offset, bytes);
      const from = Math.max(0, offset - prng.int(0, 300));
      const read = ['GETRANGE', 'k', `${from}`, `${from + 999}`];
      const range = bulk(model.slice(from, from + 1_000));
      const write = ['SETRANGE', 'k', `${offset}`, bytes];
      expect(redis.exec(write, read)).toBe(`*2\r\n:${model.length}\r\n${range}`);
      expect(redis.run(...read)).toBe(range);
    }
    expect(redis.run('GET', 'k') === bulk(model)).toBe(true);
    expect(redis.run('TTL', 'k')).toBe(':100\r\n');
  },
);

test.each([
  'MGET k',
  'DUMP k',
  'TYPE k',
  'OBJECT ENCODING k',
  'MEMORY USAGE k',
  'LCS k k2',
  'INCR k',
  'PFCOUNT k',
  'LLEN k',
  'SORT k',
  'SORT names BY nosort GET *',
  'ZUNION 1 k',
  'XREAD STREAMS k 0',
  'BITFIELD k GET u16 2040',
  'SET k 1 KEEPTTL GET',
])('%s treats a patched string like one that was set whole', (line) => {
  const [paged, whole] = [new LocalRedis(), new LocalRedis()];
  paged.run('SETRANGE', 'k', '40000', 'z');
  paged.run('SETRANGE', 'k', '255', 'xy');
  whole.run('SET', 'k', overwritten(overwritten('', 255, 'xy'), 40_000, 'z'));
  for (const redis of [paged, whole]) redis.run('RPUSH', 'names', 'k');
  expect(paged.run(...line.split(' '))).toBe(whole.run(...line.split(' ')));
});

test('the commands that pass over a bitmap see every page', () => {
  const redis = new LocalRedis();
  for (const bit of ['900001', '65536', '5']) redis.run('SETBIT', 'k', bit, '1');
  const lines = [
    'BITCOUNT k',
    'BITCOUNT k 6 900000 BIT',
    'BITPOS k 1 8193',
    'BITOP NOT n k',
    'BITPOS n 0 1',
    'BITCOUNT n',
  ];
  expect(lines.map((line) => Number(redis.run(...line.split(' ')).slice(1)))).toEqual([
    3, 1, 900_001, 112_501, 65_536, 900_005,
  ]);
});

test('a native client sees text exactly while the bytes are UTF-8, also after a snapshot', () => {
  const state = new RedisState();
  const values = () =>
    [state, loadChunks(chunksOf(state.machine.freeze()))].map(({ store }) => store.get('k')!.value);
  state.run([set('k', LONG), patch(0, LONG.length, '\xc3')]);
  expect(values().map(({ kind }) => kind)).toEqual(['bytes', 'bytes']);
  state.run([patch(0, LONG.length + 1, '\xa4')]);
  for (const value of values()) expect(value).toEqual({ kind: 'text', value: `${LONG}ä` });
});

test.each([0, 1])('a snapshot of database %i has neither pages nor later patches', (db) => {
  const [paged, whole] = [new RedisState(), new RedisState()];
  paged.run([set('k', LONG, db), patch(db, 300, 'b')]);
  whole.run([set('k', overwritten(LONG, 300, 'b'), db)]);
  const chunks = chunksOf(paged.machine.freeze(), () => paged.run([patch(db, 301, 'c')]));
  expect(Buffer.concat(chunks).equals(Buffer.concat(chunksOf(whole.machine.freeze())))).toBe(true);
});

test('scattered writes take a bounded share of memory, and copy the string rarely', () => {
  const state = new RedisState();
  state.run([patch(1, MiB, 'a')]);
  const sizes = Array.from({ length: 500 }, (_, at) => {
    state.run([patch(1, at * 2_000, 'b')]);
    return (state.store.redis.database(1).get('k')!.value as PagedString).pageBytes;
  });
  expect(Math.max(...sizes)).toBeLessThanOrEqual(MiB / 16);
  expect(sizes.filter((size) => size === 0).length).toBeLessThan(5);
});

test('a copy of a long string is independent, and logs no bytes', () => {
  const redis = new LocalRedis();
  redis.run('SET', 'a', LONG, 'EX', '100');
  redis.exec(['APPEND', 'a', '1'], ['COPY', 'a', 'b'], ['APPEND', 'a', '2'], ['MOVE', 'a', '1']);
  expect(redis.effectBytes).toBeLessThan(100);
  expect(redis.store.get('b')!.value).toEqual({ kind: 'text', value: `${LONG}1` });
  Object.assign(redis, { db: 1 }).run('RENAME', 'a', 'c');
  expect(redis.effectBytes).toBeLessThan(100);
  expect([redis.run('GET', 'c'), redis.run('TTL', 'c')]).toEqual([bulk(`${LONG}12`), ':100\r\n']);
});

test('a patched or copied value does not change when another key takes its old slot', () => {
  const redis = new LocalRedis();
  const [old, other] = ['\xfe'.repeat(20_000), '\xff'.repeat(20_000)];
  redis.run('MSET', 'a', old, 'b', other);
  redis.exec(['COPY', 'a', 'a', 'DB', '1'], ['APPEND', 'a', '!'], ['SET', 'c', other]);
  expect(redis.run('GET', 'a')).toBe(bulk(`${old}!`));
  redis.db = 1;
  expect(redis.run('GET', 'a')).toBe(bulk(old));
});

test('a watch gets each version of a patched string, until the history drops it', () => {
  const history = new ChangeHistory(0, { changeBytes: 4_096, valueBytes: 3 * LONG.length });
  for (const index of [0, 1, 2, 3]) history.put(index, 'k', PagedString.of(LONG).with(index, 'b'));
  const selection: Selection = { since: 0, records: [], sizeBytes: 0 };
  const selections = new SelectorIndex<Selection>();
  selections.add({ key: 'k', isPrefix: false }, selection);
  history.select(selections, 0, 4);
  expect(history.encode(selection.records, 0)).toBeUndefined();
  expect(decodeChanges(history.encode(selection.records, 1)!)).toMatchObject({
    value: [1, 2, 3].map((index) => ({
      index,
      value: { kind: 'text', value: overwritten(LONG, index, 'b') },
    })),
  });
});
