/** No command stops a node: its effects can be decoded, and its work is charged (G13). */

import { expect, onTestFinished, test, vi } from 'vitest';

import { findCommand } from '../../../../src/features/redis/engine/commands/table.ts';
import type { Edit } from '../../../../src/core/store/kv/redis/model/effect.ts';
import { MIN_ID } from '../../../../src/core/store/kv/redis/stream/id.ts';
import { typeOfEdit } from '../../../../src/core/store/kv/redis/model/values.ts';
import { LocalRedis, unitOf } from './local-redis.ts';

const OUT_OF_WORK = /^-ERR .*units of work/;

function names(count: number, length = 0): string[] {
  return Array.from({ length: count }, (_, at) => `e${at}`.padEnd(length, '.'));
}

/** Runs the commands `count` times in one EXEC, and returns the start of its reply. */
function repeat(redis: LocalRedis, count: number, ...commands: string[][]): string {
  redis.limits = { ...redis.limits, maxWork: 200_000 };
  return redis.exec(...Array.from({ length: count }, () => commands).flat()).slice(0, 200);
}

test.each<Edit>([
  { kind: 'zsetPut', member: 'member', score: NaN },
  { kind: 'streamRemove', id: 'short' },
  { kind: 'groupPut', group: 'g'.repeat(100_000), lastId: MIN_ID, readCount: undefined },
])('a faulty command whose $kind cannot be decoded changes nothing', (edit) => {
  const faulty = vi.spyOn(findCommand('persist')!, 'run').mockImplementation((args, { db }) => {
    return db.edit(args.next(), typeOfEdit(edit), edit).size;
  });
  onTestFinished(() => faulty.mockRestore());
  const redis = new LocalRedis();
  // `LocalRedis` throws the exception that a node logs as a bug.
  expect(() => redis.exec(['RPUSH', 'list', 'a'], ['PERSIST', 'key'])).toThrow(/score|id|name/);
  expect(redis.run('DBSIZE')).toBe(':0\r\n');

  redis.onBug = () => undefined;
  const units = ['INCR n', 'PERSIST key', 'INCR n'].map((line) => unitOf([line.split(' ')]));
  const { results } = redis.round(units)[0]!;
  expect(results).toMatchObject([{ reply: ':1\r\n' }, { kind: 'discarded' }, { reply: ':2\r\n' }]);
  expect(redis.run('DBSIZE')).toBe(':1\r\n');
});

test.each([
  { add: (name: string) => ['SADD', 'key', name], remove: 'SREM', flatSize: 512 },
  { add: (name: string) => ['HSET', 'key', name, '1'], remove: 'HDEL', flatSize: 128 },
  { add: (name: string) => ['ZADD', 'key', '1', name], remove: 'ZREM', flatSize: 160 },
])('converting a collection is charged: $remove', ({ add, remove, flatSize }) => {
  const redis = new LocalRedis();
  for (const name of names(flatSize - 1)) redis.run(...add(name));
  // Each copy has the flat form again.
  const reset = ['COPY', 'flat', 'key', 'REPLACE'];
  redis.run('COPY', 'key', 'flat');
  expect(repeat(redis, 100, reset, add('last'))).toMatch(/^\*200/);
  redis.run('COPY', 'key', 'flat', 'REPLACE');
  expect(repeat(redis, 100, reset, add('more'))).toMatch(OUT_OF_WORK);
  expect(repeat(redis, 100, add('more'), [remove, 'key', 'more'])).toMatch(/^\*200/);
});

test('a scan that must index a flat collection is charged for all its elements', () => {
  const redis = new LocalRedis();
  redis.run('SADD', 'flat', ...names(160));
  redis.run('SADD', 'indexed', ...names(513));
  expect(repeat(redis, 100, ['SSCAN', 'indexed', '0', 'COUNT', '1'])).toMatch(/^\*100/);
  expect(repeat(redis, 100, ['SSCAN', 'flat', '0', 'COUNT', '1'])).toMatch(OUT_OF_WORK);
});

test('removing a range of a sorted set is charged for the bytes of its members', () => {
  const redis = new LocalRedis();
  redis.run('ZADD', 'short', ...names(200).flatMap((name) => ['1', name]));
  redis.run('ZADD', 'long', ...names(200, 10_000).flatMap((name) => ['1', name]));
  const trim = ['ZREMRANGEBYRANK', 'copy', '1', '-1'];
  expect(repeat(redis, 10, ['COPY', 'short', 'copy', 'REPLACE'], trim)).toMatch(/^\*20/);
  expect(repeat(redis, 10, ['COPY', 'long', 'copy', 'REPLACE'], trim)).toMatch(OUT_OF_WORK);
});

test('listing keys is charged for the free rows of deleted ones', () => {
  const redis = new LocalRedis();
  const { limits } = redis;
  redis.run('SET', 'kept', '1');
  expect(repeat(redis, 200, ['KEYS', 'k*'])).toMatch(/^\*200/);
  redis.limits = limits;
  redis.run('MSET', ...names(10_000).flatMap((name) => [name, '1']));
  redis.run('DEL', ...names(10_000));
  expect(repeat(redis, 200, ['KEYS', 'k*'])).toMatch(OUT_OF_WORK);
});

test('SWAPDB with database 0 moves more strings than fit one entry', () => {
  const redis = new LocalRedis();
  const keys = names(12_000, 1_000);
  for (let at = 0; at < keys.length; at += 1_000) {
    redis.run('MSET', ...keys.slice(at, at + 1_000).flatMap((key) => [key, '1']));
  }
  expect(redis.run('SWAPDB', '0', '1')).toBe('+OK\r\n');
  expect(redis.run('DBSIZE')).toBe(':0\r\n');
  redis.db = 1;
  expect(redis.run('DBSIZE')).toBe(':12000\r\n');
});

test.each([
  ['SINTER', (keys: string[]) => [['SINTER', ...keys]]],
  ['ZINTER', (keys: string[]) => [['ZINTER', `${keys.length}`, ...keys]]],
  ['EXPIRE', (keys: string[]) => keys.map((key) => ['EXPIRE', key, '100'])],
  ['SADD', (keys: string[]) => keys.map((key) => ['SADD', key, 'm'])],
  ['RENAME', (keys: string[]) => keys.map((key) => ['RENAME', key, `${key}!`])],
])('the copies of small keys that %s keeps count as its memory', (_, commandsOf) => {
  const redis = new LocalRedis();
  for (const key of names(100)) redis.run('SADD', key, ...names(10, 1_000));
  redis.limits = { ...redis.limits, spareBytes: 500_000 };
  expect(redis.exec(...commandsOf(names(100)))).toMatch(/^-ERR .*all that the leader's heap/);
  expect(redis.exec(...commandsOf(names(10)))).toMatch(/^\*/);
});
