/** FUNCTION and FCALL, compared with Redis 8. */

import { test } from 'vitest';

import { sweep } from '../../support/sweep.js';
import { expectRepliesOfRedis, FIXED_START_MS } from './differential/compare.js';
import { FUNCTIONS } from './differential/generators/functions.js';
import { localExchange } from './differential/local-exchange.js';
import { randomDialogue } from './differential/random-dialogue.js';
import { LocalRedis } from './local-redis.js';

/** The seeds after the first two need a running Redis. */
const SEEDS = Array.from({ length: sweep({ part: 2, whole: 12 }) }, (_, seed) => seed);

test.each(SEEDS)('the random commands of seed %i get the replies of Redis', (seed) => {
  const local = new LocalRedis();
  local.protocol = seed % 2 === 0 ? 2 : 3;
  local.wallMs = FIXED_START_MS;
  const options = { seed: `functions ${seed}`, stepCount: 1_000, generators: [FUNCTIONS] };
  return expectRepliesOfRedis(localExchange(local), {
    protocol: local.protocol,
    version: '8',
    dialogueAt: (startMs) => randomDialogue(startMs, options),
    recording: seed < 2 ? `functions-resp${local.protocol}` : undefined,
  });
});
