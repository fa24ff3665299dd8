import { describe, expect, test } from 'vitest';

import type { ProtocolVersion } from '../../src/core/keyspace/model/reply.js';
import { sweep } from '../support/sweep.js';
import { KEYS, type Command } from './differential/choices.js';
import { firstDifference, unixMsOf, type Comparison } from './differential/compare.js';
import { localExchange } from './differential/local-exchange.js';
import { hasRedis7, withRealRedis } from './differential/real-redis.js';
import { LocalRedis } from './local-redis.js';

const SEEDS = Array.from({ length: sweep({ part: 1, whole: 20 }) }, (_, seed) => seed);
const STEP_COUNT = sweep({ part: 4_000, whole: 10_000 });

/** These commands can change keys that the test does not watch, or change nothing but have an effect. */
const UNWATCHED = /^(?:copy|flushall|flushdb|swapdb|zunionstore|x.*)$/i;

function compare(protocol: ProtocolVersion, seed: string, wrap?: Comparison['wrap']) {
  return withRealRedis(protocol, async (redis) => {
    const local = new LocalRedis();
    const startMs = await unixMsOf(redis);
    local.protocol = protocol;
    local.wallMs = startMs;
    const comparison = { seed, stepCount: STEP_COUNT, startMs, wrap };
    return firstDifference(localExchange(local), redis, comparison);
  });
}

/** The empty transaction at the end shows whether the step has changed a key. */
function watched(step: Command[]): Command[] {
  const [name = '', ...args] = step[0]!;
  // Redis's WATCH misses a BITFIELD that fails but extends the string.
  if (UNWATCHED.test(name) || args.includes('FAIL')) return step;
  return [['WATCH', ...KEYS, ...args.slice(0, 8)], ...step, ['MULTI'], ['EXEC']];
}

describe.skipIf(!hasRedis7()).each(SEEDS)('the random commands of seed %i', (seed) => {
  test.each([2, 3] as const)('get the same replies as from Redis in RESP%i', async (protocol) => {
    expect(await compare(protocol, `replies ${protocol} ${seed}`)).toEqual([]);
  });

  test('have effects exactly when Redis aborts a transaction that watches their keys', async () => {
    expect(await compare(2, `effects ${seed}`, watched)).toEqual([]);
  });
});
