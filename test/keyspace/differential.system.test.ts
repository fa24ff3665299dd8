import { describe, test } from 'vitest';

import type { ProtocolVersion } from '../../src/core/keyspace/model/reply.js';
import { sweep } from '../support/sweep.js';
import { KEYS, type Command } from './differential/choices.js';
import { expectRepliesOfRedis, FIXED_START_MS } from './differential/compare.js';
import { CLAIMS } from './differential/generators/claims.js';
import { SCORE_UPDATES } from './differential/generators/score-updates.js';
import { localExchange } from './differential/local-exchange.js';
import { randomDialogue, type RandomOptions } from './differential/random-dialogue.js';
import { hasRedis7 } from './differential/real-redis.js';
import { LocalRedis } from './local-redis.js';

const LIVE_SEEDS = Array.from({ length: sweep({ part: 0, whole: 20 }) }, (_, seed) => seed);

/** These commands can change keys that the test does not watch, or change nothing but have an effect. */
const UNWATCHED = /^(?:copy|flushall|flushdb|swapdb|zunionstore|x.*)$/i;

/** The empty transaction at the end shows whether the step has changed a key. */
function watched(step: Command[]): Command[] {
  const [name = '', ...args] = step[0]!;
  // Redis's WATCH misses a BITFIELD that fails but extends the string.
  if (UNWATCHED.test(name) || args.includes('FAIL')) return step;
  return [['WATCH', ...KEYS, ...args.slice(0, 8)], ...step, ['MULTI'], ['EXEC']];
}

/** Without a seed, the replies of Redis come from recordings. */
function defineTests(seed?: number): void {
  const compare = (name: string, protocol: ProtocolVersion, more: Omit<RandomOptions, 'seed'>) => {
    const local = new LocalRedis();
    local.protocol = protocol;
    local.wallMs = FIXED_START_MS;
    const options = { ...more, seed: `${name} ${seed ?? 'recorded'}` };
    return expectRepliesOfRedis(localExchange(local), {
      protocol,
      dialogueAt: (startMs) => randomDialogue(startMs, options),
      recording: seed === undefined ? name : undefined,
    });
  };
  const stepCount = seed === undefined ? 4_000 : 10_000;

  test.each([2, 3] as const)('get the same replies as from Redis in RESP%i', (protocol) =>
    compare(`commands-resp${protocol}`, protocol, { stepCount }),
  );

  test('have effects exactly when Redis aborts a transaction that watches their keys', () =>
    compare('effects', 2, { stepCount, wrap: watched }));

  test('update scores under every combination of conditions as Redis does', () =>
    compare('score-updates', 2, { stepCount: 800, generators: [SCORE_UPDATES] }));

  test('claim idle, fresh and deleted entries of a stream as Redis does', () =>
    compare('claims', 2, { stepCount: 200, generators: [CLAIMS] }));
}

describe('the recorded random commands', () => defineTests());

describe.skipIf(LIVE_SEEDS.length > 0 && !hasRedis7()).each(LIVE_SEEDS)(
  'the random commands of seed %i',
  (seed) => defineTests(seed),
);
