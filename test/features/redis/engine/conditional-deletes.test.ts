/** What the comparisons with Redis and Valkey do not reach of DELEX and DELIFEQ. */

import { describe, expect, it } from 'vitest';

import { LocalRedis } from './local-redis.ts';

function withLock(): LocalRedis {
  const redis = new LocalRedis();
  redis.run('SET', 'lock', 'mine', 'PX', '100');
  return redis;
}

describe.each([
  { name: 'DELEX', release: (token: string) => ['DELEX', 'lock', 'IFEQ', token] },
  { name: 'DELIFEQ', release: (token: string) => ['DELIFEQ', 'lock', token] },
])('$name', ({ release }) => {
  it("changes nothing for another holder's token, so that WATCH sees no change", () => {
    const redis = withLock();
    expect([redis.run(...release('other')), redis.effectBytes]).toEqual([':0\r\n', 0]);
    expect(redis.run('PTTL', 'lock')).toBe(':100\r\n');
  });

  it('writes the log entry of DEL, which every release can apply', () => {
    const [redis, plain] = [withLock(), withLock()];
    expect(redis.run(...release('mine'))).toBe(plain.run('DEL', 'lock'));
    expect(redis.entries).toEqual(plain.entries);
  });

  it('does not find a lock that has expired', () => {
    const redis = withLock();
    redis.advance(101);
    expect(redis.run(...release('mine'))).toBe(':0\r\n');
  });

  it.each([false, true])(
    'releases a lock in a full store (only deletes: %s)',
    (isOnlyForDeletes) => {
      const redis = withLock();
      redis.freeSpace = { sizeBytes: 0, isOnlyForDeletes, error: 'OOM' };
      expect(redis.run('SET', 'other', 'value')).toContain('OOM');
      expect(redis.run(...release('mine'))).toBe(':1\r\n');
    },
  );

  it('compares a value that is stored in pages', () => {
    const redis = withLock();
    const tail = 'x'.repeat(300_000);
    redis.run('APPEND', 'lock', tail);
    expect(redis.run(...release(`mine${tail}y`))).toBe(':0\r\n');
    expect(redis.run(...release(`mine${tail}`))).toBe(':1\r\n');
  });
});

it.each(['lock', 'missing'])('DELEX says that it has no digests, for the key "%s"', (key) => {
  expect(withLock().run('DELEX', key, 'IFDNE', '0123456789abcdef')).toBe(
    '-ERR omnikv does not support IFDEQ and IFDNE; use IFEQ or IFNE\r\n',
  );
});
