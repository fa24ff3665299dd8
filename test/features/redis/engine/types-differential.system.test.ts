/** HyperLogLog and the geospatial commands, compared with Redis. */

import { describe, test } from 'vitest';

import type { ProtocolVersion } from '../../../../src/features/redis/engine/model/reply.ts';
import { sweep } from '../../../support/sweep.ts';
import type { Generator } from './differential/choices.ts';
import { expectRepliesOfRedis, FIXED_START_MS } from './differential/compare.ts';
import { eventsOfRedis, localEvents } from './differential/events.ts';
import { GEO } from './differential/generators/geo.ts';
import { HYPERLOGLOGS } from './differential/generators/hyperloglogs.ts';
import { localExchange } from './differential/local-exchange.ts';
import { randomDialogue } from './differential/random-dialogue.ts';
import { hasRedis7 } from './differential/real-redis.ts';
import { LocalRedis } from './local-redis.ts';

const LIVE_SEEDS = Array.from({ length: sweep({ part: 0, whole: 10 }) }, (_, seed) => seed);

/** Without a seed, the replies of Redis come from recordings. */
function defineTests(seed?: number): void {
  const compare = (
    name: string,
    protocol: ProtocolVersion,
    generator: Generator,
    steps: number,
  ) => {
    const local = new LocalRedis();
    local.protocol = protocol;
    local.wallMs = FIXED_START_MS;
    const options = {
      seed: `${name} ${seed ?? 'recorded'}`,
      stepCount: seed === undefined ? steps : 3 * steps,
      generators: [generator],
    };
    return expectRepliesOfRedis(localExchange(local), {
      protocol,
      dialogueAt: (startMs) => randomDialogue(startMs, options),
      recording: seed === undefined ? name : undefined,
    });
  };

  test('give a HyperLogLog the bytes and the count that Redis gives it', () =>
    compare('hyperloglogs', 2, HYPERLOGLOGS, 600));

  test.each([2, 3] as const)('store and find places as Redis does, in RESP%i', (protocol) =>
    compare(`geo-resp${protocol}`, protocol, GEO, 1_000),
  );

  test('report the same key-space events as Redis', () => {
    const local = new LocalRedis();
    local.protocol = 3;
    local.wallMs = FIXED_START_MS;
    const options = {
      seed: `events ${seed ?? 'recorded'}`,
      stepCount: 400,
      generators: [HYPERLOGLOGS, GEO],
    };
    return expectRepliesOfRedis(localExchange(local), {
      protocol: 3,
      version: '7.2',
      dialogueAt: (startMs) => ({ batches: randomDialogue(startMs, options).batches }),
      recording: seed === undefined ? 'types-events' : undefined,
      observers: { omnikv: localEvents(local), redis: eventsOfRedis },
    });
  });
}

describe('the recorded random commands', () => defineTests());

describe.skipIf(LIVE_SEEDS.length > 0 && !(hasRedis7('7.0') && hasRedis7('7.2'))).each(LIVE_SEEDS)(
  'the random commands of seed %i',
  (seed) => defineTests(seed),
);
