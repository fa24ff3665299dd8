import { expect, it } from 'vitest';

import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { LocalRedis } from './local-redis.ts';

const KEYS = ['a', 'b', 'c', 'a key that does not fit its record'];

it('counts and lists exactly the keys with a TTL, whatever replaces or edits them', () => {
  const prng = new Prng('pools');
  const redis = new LocalRedis();
  const integerOf = (...args: string[]) => Number(/^:(-?\d+)/.exec(redis.run(...args))?.[1] ?? 0);
  for (let step = 0; step < 600; step++) {
    const [key, value] = [prng.pick(KEYS), prng.pick(['7', 'x', 'y'.repeat(prng.int(2, 99))])];
    const ttl = String(prng.int(1, 200));
    redis.run(
      ...prng.pick([
        ['SET', key, value],
        ['SET', key, value, 'PX', ttl],
        ['SET', key, value, 'KEEPTTL'],
        ['APPEND', key, value],
        ['RPUSH', key, value],
        ['LPOP', key],
        ['PEXPIRE', key, ttl],
        ['PERSIST', key],
        ['RENAME', key, prng.pick(KEYS)],
        ['DEL', key],
      ]),
    );
    redis.advance(prng.int(0, 10));
    const expiring = KEYS.filter((each) => integerOf('PTTL', each) > 0);
    const pools = [redis.store.poolOf(true), redis.store.redis.database(0).poolOf(true)];
    expect(pools.flatMap((pool) => [...(pool?.keys() ?? [])]).sort()).toEqual(expiring.toSorted());
    // The native table stores a number in its key's record.
    const sizeOf = (each: string) =>
      /\n\d{1,19}\r\n$/.test(redis.run('GET', each))
        ? 96 + each.length
        : integerOf('MEMORY', 'USAGE', each);
    expect(pools.reduce((sum, pool) => sum + (pool?.sizeBytes ?? 0), 0)).toBe(
      expiring.reduce((sum, each) => sum + sizeOf(each), 0),
    );
  }
});
