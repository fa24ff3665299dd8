/** Real scripts earn work by their progress. The budgets are small, so that little data exceeds them. */

import { describe, expect, test } from 'vitest';

import { LocalRedis } from './local-redis.ts';

const MAX_WORK = 200_000;
const NO_PROGRESS = /^-ERR .* units of work while it changes little or nothing/;
const LARGE = 'x'.repeat(1_000_000);

function redisWithCeiling(): LocalRedis {
  const redis = new LocalRedis();
  redis.limits = {
    maxWork: MAX_WORK,
    memoryBytes: 10_000_000,
    ceiling: { kind: 'fixed', maxWork: 30 * MAX_WORK, timeMs: 1_000, elapsedMs: () => 0 },
  };
  return redis;
}

test('a script that works off a backlog gets many times the fixed budget', () => {
  const redis = redisWithCeiling();
  const fill = `for id = 1, 3000 do
    redis.call('HSET', 'job:' .. id, 'data', id) redis.call('RPUSH', 'jobs', id) end`;
  const drain = `for _, id in ipairs(redis.call('LRANGE', 'jobs', 0, -1)) do
    local key = 'job:' .. id
    redis.call('HGET', key, 'parent') redis.call('DEL', key, key .. ':logs') end
    return redis.call('DBSIZE')`;
  expect(redis.run('EVAL', fill, '0')).toBe('$-1\r\n');
  const { limits } = redis;
  redis.limits = { ...limits, ceiling: undefined };
  expect(redis.run('EVAL', drain, '0')).toContain('work_limit');
  redis.limits = limits;
  expect(redis.run('EVAL', drain, '0')).toBe(':1\r\n');
});

test('a script earns work for each field of a new hash', () => {
  const fill = `for id = 1, 200 do for step = 1, 8000 do end
    redis.call('HSET', id, 'a', 1, 'b', 1, 'c', 1, 'd', 1, 'e', 1, 'f', 1, 'g', 1, 'h', 1) end`;
  expect(redisWithCeiling().run('EVAL', fill, '0')).toBe('$-1\r\n');
});

test('SWAPDB earns the work of examining all keys before its first change', () => {
  const redis = redisWithCeiling();
  redis.run('EVAL', "for id = 1, 5000 do redis.call('SET', id, 'v') end", '0');
  expect(redis.run('SWAPDB', '0', '1')).toBe('+OK\r\n');
});

test('a transaction can append to a large string, and read parts of it, many times', () => {
  const redis = redisWithCeiling();
  redis.run('SET', 'large', LARGE + LARGE);
  const times = (...command: string[]) => Array.from({ length: 10 }, () => command);
  expect(redis.exec(...times('APPEND', 'large', '!'))).toMatch(/:2000010\r\n$/);
  expect(redis.exec(...times('GETRANGE', 'large', '-1', '-1'))).toMatch(/^\*10\r\n\$1\r\n!/);
});

describe('a built-in command that needs more than the fixed budget (G43)', () => {
  const redis = redisWithCeiling();
  redis.run('SETBIT', 'bits', '8000000', '1');
  const count = "redis.call('BITCOUNT', 'bits')";

  test('runs to its end alone, in a transaction and in a script', () => {
    const command = ['BITCOUNT', 'bits'];
    expect(redis.run('BITOP', 'OR', 'copy', 'bits', 'bits')).toBe(':1000001\r\n');
    expect(redis.exec(command, command, ['EVAL', `return ${count}`, '0'])).toBe(
      `*3\r\n${':1\r\n'.repeat(3)}`,
    );
  });

  test('does not keep an endless loop alive', () => {
    expect(redis.run('EVAL', `while true do ${count} end`, '0')).toMatch(NO_PROGRESS);
    expect(redis.exec(['BITCOUNT', 'bits'], ['EVAL', 'while true do end', '0'])).toMatch(
      NO_PROGRESS,
    );
  });

  test('ends at the ceiling, and is not called a loop', () => {
    const reply = redis.run('BITOP', 'OR', 'copy', ...Array<string>(13).fill('bits'));
    expect(reply).toContain('did not end within');
    expect(reply).not.toContain('loop');
  });
});

describe('an endless loop', () => {
  test.each([
    ['only computes', 'while true do end'],
    ['only reads', "while true do redis.call('GET', 'a') end"],
    ['deletes a missing key', "while true do redis.call('DEL', 'a') end"],
    ['follows one change', "redis.call('SET', 'a', 1) while true do end"],
  ])('ends near the fixed budget if it %s, whatever its arguments', (_, script) => {
    const reply = redisWithCeiling().run('EVAL', script, '0', LARGE);
    expect(reply).toMatch(NO_PROGRESS);
    expect(Number(/\d+/.exec(reply)![0])).toBeLessThan(1.1 * MAX_WORK);
  });

  test('ends at the ceiling if it keeps changing data, and leaves nothing', () => {
    const redis = redisWithCeiling();
    const script = "while true do redis.call('INCR', 'n') for i = 1, 500 do end end";
    expect(redis.run('EVAL', script, '0')).toMatch(/^-ERR .* did not end within .* 6000000 units/);
    expect(redis.run('EXISTS', 'n')).toBe(':0\r\n');
  });

  test('cannot hold more changes than the node has memory for', () => {
    const redis = redisWithCeiling();
    redis.limits = { ...redis.limits, spareBytes: 100_000 };
    expect(redis.run('EVAL', "while true do redis.call('INCR', 'n') end", '0')).toContain('heap');
  });
});

test.each(['ARGV[1]', "redis.call('GET', 'large')"])(
  'a large value from %s earns the work of encoding and decoding it',
  (source) => {
    const redis = redisWithCeiling();
    redis.run('SET', 'large', LARGE);
    const script = `local value = cjson.decode(cjson.encode({${source}}))[1]
      return #(cmsgpack.unpack(cmsgpack.pack(value)) .. '!')`;
    const args = source === 'ARGV[1]' ? [LARGE] : [];
    expect(redis.run('EVAL', script, '0', ...args)).toBe(`:${LARGE.length + 1}\r\n`);
  },
);
