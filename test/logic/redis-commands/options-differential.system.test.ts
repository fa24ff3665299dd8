import { describe, test } from 'vitest';

import { sweep } from '../../support/sweep.js';
import { expectRepliesOfRedis, FIXED_START_MS } from './differential/compare.js';
import { eventsOfRedis, localEvents } from './differential/events.js';
import { NEWER_OPTIONS } from './differential/generators/newer-options.js';
import { localExchange } from './differential/local-exchange.js';
import { randomDialogue } from './differential/random-dialogue.js';
import { LocalRedis } from './local-redis.js';

const LIVE_SEEDS = Array.from({ length: sweep({ part: 0, whole: 5 }) }, (_, seed) => String(seed));

describe.each(['recorded', ...LIVE_SEEDS])('the options since Redis 7.2 (%s)', (seed) => {
  test.each(['replies', 'events'])('give the %s of Redis 8', (subject) => {
    const local = new LocalRedis();
    local.protocol = 3;
    local.wallMs = FIXED_START_MS;
    const options = { seed, stepCount: 1_000, generators: [NEWER_OPTIONS] };
    return expectRepliesOfRedis(localExchange(local), {
      protocol: 3,
      version: '8',
      dialogueAt: (startMs) => randomDialogue(startMs, options),
      recording: seed === 'recorded' ? `options-${subject}` : undefined,
      ...(subject === 'events' && {
        observers: { omnikv: localEvents(local), redis: eventsOfRedis },
      }),
    });
  });
});
