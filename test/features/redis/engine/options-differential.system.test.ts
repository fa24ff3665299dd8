import { describe, test } from 'vitest';

import { sweep } from '../../../support/sweep.ts';
import { expectRepliesOfRedis, FIXED_START_MS } from './differential/compare.ts';
import { eventsOfRedis, localEvents } from './differential/events.ts';
import { DELEX, DELIFEQ } from './differential/generators/conditional-deletes.ts';
import { NEWER_OPTIONS } from './differential/generators/newer-options.ts';
import { localExchange } from './differential/local-exchange.ts';
import { randomDialogue } from './differential/random-dialogue.ts';
import { LocalRedis } from './local-redis.ts';

const LIVE_SEEDS = Array.from({ length: sweep({ part: 0, whole: 5 }) }, (_, seed) => String(seed));

const CASES = [
  ...['recorded', ...LIVE_SEEDS].flatMap((seed) => [
    { name: 'options', generator: NEWER_OPTIONS, version: '8', seed } as const,
    { name: 'delex', generator: DELEX, version: '8', seed } as const,
  ]),
  { name: 'delifeq', generator: DELIFEQ, version: 'valkey', seed: 'recorded' } as const,
];

describe.each(CASES)(
  'added since Redis 7.2: $name ($seed)',
  ({ name, generator, version, seed }) => {
    test.each(['replies', 'events'])('gives the %s of the real server', (subject) => {
      const local = new LocalRedis();
      local.protocol = 3;
      local.wallMs = FIXED_START_MS;
      const options = { seed, stepCount: 1_000, generators: [generator] };
      return expectRepliesOfRedis(localExchange(local), {
        protocol: 3,
        version,
        dialogueAt: (startMs) => randomDialogue(startMs, options),
        recording: seed === 'recorded' ? `${name}-${subject}` : undefined,
        ...(subject === 'events' && {
          observers: { omnikv: localEvents(local), redis: eventsOfRedis },
        }),
      });
    });
  },
);
