import { expect, test } from 'vitest';

import { formatDouble } from '../../../../src/features/redis/engine/model/double.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import type { Command } from './differential/choices.ts';
import { expectRepliesOfRedis, FIXED_START_MS } from './differential/compare.ts';
import { localExchange } from './differential/local-exchange.ts';
import { LocalRedis } from './local-redis.ts';

const EDGES = `19.99 0.1 3.3 0.30000000000000004 200000000 100000000060000 3888153779537508
  14072108212911281 20190509102112650 4611686018427387904 4611686018427388928 1724183254088
  1798761600.123456 1798761600.1234567 999.1234567 9999.1234567 10000.1234567 0.001234567
  0.0001234567 5e-324 1.7976931348623157e308 inf`.split(/\s+/);

/** Redis chooses the notation by the number of digits and the exponent, so this has their combinations. */
function scores(): string[] {
  const prng = new Prng('scores');
  const grid = ['1', '15', '125', '1234567', '123456789', '1234567890123'].flatMap((digits) =>
    Array.from({ length: 41 }, (_, at) => `${digits}e${at - 25}`),
  );
  const prices = Array.from({ length: 200 }, () => String(prng.int(1, 1_000_000) / 100));
  return [...EDGES, ...grid, ...prices].flatMap((score) => [score, `-${score}`]);
}

function commandsFor(score: string): Command[] {
  return [
    ['ZINCRBY', 'z', score, 'm'],
    ['ZSCORE', 'z', 'm'],
    ['ZRANGE', 'z', '0', '-1', 'WITHSCORES'],
    ['ZSCAN', 'z', '0'],
    ['EVAL', "return redis.call('ZSCORE', KEYS[1], 'm')", '1', 'z'],
    ['EVAL', 'return {double = tonumber(ARGV[1])}', '0', score],
    ['ZPOPMIN', 'z'],
  ];
}

test.each([2, 3] as const)('scores have the same text as in Redis 8, in RESP%i', (protocol) => {
  const local = new LocalRedis();
  local.protocol = protocol;
  local.wallMs = FIXED_START_MS;
  return expectRepliesOfRedis(localExchange(local), {
    protocol,
    version: '8',
    dialogueAt: () => ({ batches: scores().map(commandsFor) }),
    recording: `scores-resp${protocol}`,
  });
});

test('the text of any score reads back as that score', () => {
  const prng = new Prng('doubles');
  for (let count = 0; count < 20_000; count++) {
    const mantissa = prng.int(1, 2 ** 26) * 2 ** 26 + prng.int(0, 2 ** 26);
    const score = mantissa * 2 ** (count % 2 === 0 ? prng.int(-1_074, 960) : prng.int(-80, 40));
    expect(Number(formatDouble(score))).toBe(score);
  }
});
