import { describe, test } from 'vitest';

import type { ProtocolVersion } from '../../../../src/features/redis/engine/model/reply.ts';
import { sweep } from '../../../support/sweep.ts';
import { KEYS, type Command } from './differential/choices.ts';
import { expectRepliesOfRedis, FIXED_START_MS } from './differential/compare.ts';
import { eventsOfRedis, localEvents, withEarlyExpiry } from './differential/events.ts';
import { CLAIMS } from './differential/generators/claims.ts';
import { GROUP_PROGRESS } from './differential/generators/group-progress.ts';
import { GENERATORS, GENERATORS_7_0 } from './differential/generators/index.ts';
import { RARE_WRITES } from './differential/generators/rare-writes.ts';
import { SCORE_UPDATES } from './differential/generators/score-updates.ts';
import { localExchange } from './differential/local-exchange.ts';
import { withoutSpelling } from './differential/normalizers.ts';
import { randomDialogue, type RandomOptions } from './differential/random-dialogue.ts';
import { hasRedis7, type RedisVersion } from './differential/real-redis.ts';
import { LocalRedis } from './local-redis.ts';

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

function emptyStore(protocol: ProtocolVersion): LocalRedis {
  const local = new LocalRedis();
  local.protocol = protocol;
  local.wallMs = FIXED_START_MS;
  return local;
}

/** Without a seed, the replies of Redis come from recordings. */
function defineTests(seed?: number): void {
  const stepCount = seed === undefined ? 4_000 : 10_000;
  const seedOf = (name: string) => `${name} ${seed ?? 'recorded'}`;
  const recordingOf = (name: string) => (seed === undefined ? name : undefined);
  const compare = (
    name: string,
    protocol: ProtocolVersion,
    version: RedisVersion,
    more: Omit<RandomOptions, 'seed'>,
  ) => {
    const prepare = version === '7.2' ? withoutSpelling : undefined;
    const options = { ...more, seed: seedOf(name), prepare };
    return expectRepliesOfRedis(localExchange(emptyStore(protocol)), {
      protocol,
      version,
      dialogueAt: (startMs) => randomDialogue(startMs, options),
      recording: recordingOf(name),
    });
  };

  test('get the same bytes as from Redis 7.0 in RESP2', () =>
    compare('commands-resp2', 2, '7.0', { stepCount, generators: GENERATORS_7_0 }));

  test('get the same replies as from Redis 7.2 in RESP3', () =>
    compare('commands-resp3', 3, '7.2', { stepCount }));

  test('have effects exactly when Redis aborts a transaction that watches their keys', () =>
    compare('effects', 2, '7.2', { stepCount, wrap: watched }));

  test('report the same key-space events as Redis, in the same order', () => {
    const local = emptyStore(3);
    const options = { seed: seedOf('events'), stepCount, generators: [...GENERATORS, RARE_WRITES] };
    return expectRepliesOfRedis(localExchange(local), {
      protocol: 3,
      version: '7.2',
      dialogueAt: (startMs) => ({
        ...randomDialogue(startMs, options),
        normalize: withEarlyExpiry,
      }),
      recording: recordingOf('events'),
      observers: { omnikv: localEvents(local), redis: eventsOfRedis },
    });
  });

  test('update scores under every combination of conditions as Redis does', () =>
    compare('score-updates', 2, '7.0', { stepCount: 800, generators: [SCORE_UPDATES] }));

  test('count the entries that a group has read and has yet to read as Redis does', () =>
    compare('group-progress', 2, '7.2', { stepCount: 400, generators: [GROUP_PROGRESS] }));

  test('claim idle, fresh and deleted entries of a stream as Redis does', () =>
    compare('claims', 2, '7.2', { stepCount: 200, generators: [CLAIMS] }));
}

describe('the recorded random commands', () => defineTests());

describe.skipIf(LIVE_SEEDS.length > 0 && !(hasRedis7('7.0') && hasRedis7('7.2'))).each(LIVE_SEEDS)(
  'the random commands of seed %i',
  (seed) => defineTests(seed),
);
