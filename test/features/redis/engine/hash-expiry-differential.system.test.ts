/** The commands on the TTLs of hash fields, compared with Redis 8. */

import { describe, test } from 'vitest';

import { sweep } from '../../../support/sweep.ts';
import { expectRepliesOfRedis, FIXED_START_MS } from './differential/compare.ts';
import { eventsOfRedis, localEvents } from './differential/events.ts';
import { HASH_EXPIRY } from './differential/generators/hash-expiry.ts';
import { localExchange } from './differential/local-exchange.ts';
import { randomDialogue } from './differential/random-dialogue.ts';
import { LocalRedis } from './local-redis.ts';

const LIVE_SEEDS = Array.from({ length: sweep({ part: 0, whole: 5 }) }, (_, seed) => seed);

describe.each(['recorded', ...LIVE_SEEDS])('the random commands of seed %s', (seed) => {
  test.each(['replies', 'events'])('have the same %s as in Redis', (subject) => {
    const local = new LocalRedis();
    local.protocol = 3;
    local.wallMs = FIXED_START_MS;
    const options = { seed: `fields ${seed}`, stepCount: 800, generators: [HASH_EXPIRY] };
    return expectRepliesOfRedis(localExchange(local), {
      protocol: 3,
      version: '8',
      recording: seed === 'recorded' ? `hash-expiry-${subject}` : undefined,
      dialogueAt: (startMs) => randomDialogue(startMs, options),
      ...(subject === 'events' && {
        dialogueAt: (startMs) => ({ batches: randomDialogue(startMs, options).batches }),
        observers: { omnikv: localEvents(local), redis: eventsOfRedis },
      }),
    });
  });
});
