/** What omnikv promises about HyperLogLog beyond the replies of Redis, which a recording checks. */

import { expect, test } from 'vitest';

import { LocalRedis } from './local-redis.ts';

const DENSE_REPLY = ':12304\r\n';

function elements(from: number, count: number): string[] {
  return Array.from({ length: count }, (_, at) => `user:${from + at}`);
}

test.each([
  ['sparse', 1_000],
  ['dense', 20_000],
])('an addition to a %s counter logs a few bytes', (encoding, count) => {
  const redis = new LocalRedis();
  redis.run('pfadd', 'visitors', ...elements(0, count));
  const sizes = elements(count, 300).map((element) => {
    redis.run('pfadd', 'visitors', element);
    return redis.effectBytes;
  });
  expect(redis.run('strlen', 'visitors') === DENSE_REPLY).toBe(encoding === 'dense');
  expect(Math.max(...sizes)).toBeGreaterThan(0);
  expect(Math.max(...sizes)).toBeLessThan(64);
});

test('a reader can count, and the count changes nothing', () => {
  const redis = new LocalRedis();
  redis.run('pfadd', 'visitors', 'ada', 'bob');
  redis.rights = { mayWrite: false, prefixes: [''], db: undefined };
  expect([redis.run('pfcount', 'visitors'), redis.effectBytes]).toEqual([':2\r\n', 0]);
});

test('the count that Redis has cached holds until an addition', () => {
  const redis = new LocalRedis();
  redis.run('pfadd', 'visitors', 'ada');
  redis.run('setrange', 'visitors', '8', '\x07\x01\0\0\0\0\0\0');
  expect(redis.run('pfcount', 'visitors')).toBe(':263\r\n');
  redis.run('pfadd', 'visitors', 'bob');
  expect(redis.run('pfcount', 'visitors')).toBe(':2\r\n');
});

test('a command that meets the damage in a counter half-way changes nothing', () => {
  const redis = new LocalRedis();
  // The runs cover only the first half of the registers.
  redis.run('set', 'visitors', 'HYLL\x01\0\0\0\0\0\0\0\0\0\0\x80\x5f\xff');
  expect(redis.run('pfadd', 'visitors', ...elements(0, 50))).toMatch(/^-INVALIDOBJ /);
  expect(redis.effectBytes).toBe(0);
});

test('a string that is too long for a sparse counter is not edited', () => {
  const redis = new LocalRedis();
  // Each addition would shorten one of these runs, and so move all the bytes that follow.
  const runs = '\x40\x00'.repeat(2 ** 14);
  redis.run('set', 'visitors', `HYLL\x01${'\0'.repeat(11)}${runs}${'\0'.repeat(1_000)}`);
  expect(redis.run('pfadd', 'visitors', 'ada')).toMatch(/^-INVALIDOBJ /);
});

test('counting and merging are charged', () => {
  const redis = new LocalRedis();
  redis.run('pfadd', 'visitors', ...elements(0, 5_000));
  redis.limits = { ...redis.limits, maxWork: 100_000 };
  const keys = Array.from({ length: 100 }, () => 'visitors');
  for (const name of ['pfcount', 'pfmerge'])
    expect(redis.run(name, ...keys)).toMatch(/units of work/);
});

test('a remembered count follows every change of its counter, and of the same key in another database', () => {
  const redis = new LocalRedis();
  for (let step = 0; step < 120; step++) {
    redis.db = Number(step % 7 === 0);
    const count = step % 40 === 10 ? 5_000 : 3;
    redis.run('PFADD', 'k', ...Array.from({ length: count }, (_, at) => `${step}:${at}`));
    if (step % 40 === 39) redis.run('DEL', 'k');
    // The count of several keys is never remembered.
    const expected = redis.run('PFCOUNT', 'k', 'missing');
    expect([redis.run('PFCOUNT', 'k'), redis.run('PFCOUNT', 'k')]).toEqual([expected, expected]);
  }
});
