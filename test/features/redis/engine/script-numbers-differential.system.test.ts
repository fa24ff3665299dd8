/** Scripts with fractions and large numbers, compared with Redis 7.4. */

import { expect, test } from 'vitest';

import { TABLE_SWAP_LEVEL } from '../../../../src/core/store/kv/model/format-constants.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { sweep } from '../../../support/sweep.ts';
import type { Command } from './differential/choices.ts';
import { expectRepliesOfRedis, FIXED_START_MS } from './differential/compare.ts';
import { localExchange } from './differential/local-exchange.ts';
import { LocalRedis } from './local-redis.ts';

const EDGES = `0 19.99 0.1 0.005 0.30000000000000004 2e8 1e14 1e15 1e17 1e21 1e22 1e23 5e22
  15947634569000323 9007199254740993 1798761600123456789 4611686018427387904 4611686018427388928
  9223372036854775807 18446744073709551616 1798761600.123456 1e-5 1e-7 5e-324
  2.2250738585072014e-308 1.7976931348623157e308 inf`.split(/\s+/);

const EXPRESSIONS = ['a', 'a + b', 'a - b', 'a * b', 'a / b', 'a % b', 'math.floor(a * 100) / 100'];

/** Each shows what a command or a library makes of the Lua number `x`. */
const USES = [
  "redis.call('echo', x)",
  "redis.call('echo', ARGV[1])",
  "redis.pcall('incrby', 'count', x)",
  "redis.pcall('hincrby', 'hash', 'count', x)",
  "redis.pcall('incrbyfloat', 'sum', x)",
  "redis.pcall('hincrbyfloat', 'hash', 'sum', x)",
  "redis.pcall('zincrby', 'scores', x, 'member')",
  "redis.call('sadd', 'members', x)",
  "tostring(x), string.format('%.17g %.2f', x, x), x, {double = x}",
  'select(2, pcall(cjson.encode, x)), cmsgpack.pack(x)',
];

function randomNumber(prng: Prng): string {
  const digits = (count: number): string =>
    Array.from({ length: count }, (_, at) => prng.int(at === 0 ? 1 : 0, 9)).join('');
  const magnitude = prng.pick([
    () => prng.pick(EDGES),
    () => `${digits(prng.int(1, 15))}e-${prng.int(1, 3)}`,
    () => `17${digits(8)}.${digits(prng.int(3, 7))}`,
    () => digits(prng.int(1, 21)),
    () => `${digits(prng.int(1, 17))}e${prng.int(-30, 20)}`,
    () => `${digits(prng.int(1, 17))}e${prng.int(-330, 290)}`,
  ])();
  return prng.int(0, 3) === 0 ? `-${magnitude}` : magnitude;
}

/** After the script, a client looks for the same amount in what the script has stored. */
function commandsFor(expression: string, a: string, b: string): Command[] {
  // JavaScript hides the sign of NaN, which Redis prints.
  const script = `local a, b = tonumber(ARGV[1]), tonumber(ARGV[2]) local x = ${expression}
    if x ~= x then return 'not a number' end return {${USES.join(', ')}}`;
  return [
    ['EVAL', script, '0', a, b],
    ['SISMEMBER', 'members', a],
    ['HINCRBYFLOAT', 'hash', 'sum', `-${a}`],
    ['DEL', 'count', 'hash', 'sum', 'scores', 'members'],
  ];
}

function compare(batches: Command[][], recording: string | undefined): Promise<void> {
  const local = new LocalRedis();
  local.wallMs = FIXED_START_MS;
  const dialogueAt = () => ({ batches });
  const options = { protocol: 2, version: '7.4', dialogueAt, recording } as const;
  return expectRepliesOfRedis(localExchange(local), options);
}

/** The seeds after the first need a running Redis. */
const SEEDS = Array.from({ length: sweep({ part: 1, whole: 20 }) }, (_, seed) => seed);

test.each(SEEDS)('scripts store and return the numbers that Redis does, with seed %i', (seed) => {
  const prng = new Prng(`script numbers ${seed}`);
  const edges = EDGES.flatMap((edge) => [edge, `-${edge}`]).map((a) => commandsFor('a', a, '0'));
  const random = Array.from({ length: 300 }, () =>
    commandsFor(prng.pick(EXPRESSIONS), randomNumber(prng), randomNumber(prng)),
  );
  return compare([...edges, ...random], seed === 0 ? 'script-numbers' : undefined);
});

test.each(SEEDS)('a number has the digits that Redis gives it, with seed %i', (seed) => {
  const prng = new Prng(`digits ${seed}`);
  // Other digits than the fewest are rare, so each reply is the hash of many numbers.
  const script = `local texts = {}
    for at, text in ipairs(ARGV) do texts[at] = redis.call('echo', tonumber(text)) end
    return redis.sha1hex(table.concat(texts, ' '))`;
  const powersOfTwo = Array.from({ length: 2_098 }, (_, at) => `0x1p${at - 1_074}`);
  const random = Array.from({ length: 200 }, () =>
    Array.from({ length: 100 }, () => randomNumber(prng)),
  );
  const commands = [powersOfTwo, ...random].map((numbers) => ['EVAL', script, '0', ...numbers]);
  return compare([commands], seed === 0 ? 'script-digits' : undefined);
});

test('powers and logarithms have the last bit that they have in Redis', () => {
  const prng = new Prng('powers');
  const script = `local a, b = tonumber(ARGV[1]), tonumber(ARGV[2])
    return string.format('%.17g %.17g %.17g', a ^ b, math.log(math.abs(a)), math.exp(b / 16))`;
  const edges = [
    '0 0',
    '0 -1',
    '-2 3',
    '-3 -3',
    '2 -1074',
    '2 0.5',
    '10 22',
    '1e-310 0.5',
    '1e308 -0.5',
    '1 inf',
    'inf -1',
    '0.5 inf',
    '3 1e300',
    '1.000000001 1e9',
  ];
  const pairs = Array.from({ length: 100 }, () => [
    `1.${prng.int(1, 200).toString().padStart(3, '0')} ${prng.int(-360, 360)}`,
    `${prng.int(2, 30)} ${prng.int(0, 10)}`,
    `${prng.int(1, 1e6) / 1e3} ${prng.int(-1e4, 1e4) / 1e3}`,
  ]);
  const commands = [...edges, ...pairs.flat()].map((pair) => [
    'EVAL',
    script,
    '0',
    ...pair.split(' '),
  ]);
  return compare([commands], 'script-powers');
});

test('a number keeps the 17 digits of the last release until the upgrade is finished', () => {
  const redis = new LocalRedis();
  redis.level = TABLE_SWAP_LEVEL;
  redis.run('SET', '19.989999999999998', 'stored');
  expect(redis.run('EVAL', "return redis.call('GET', 19.99)", '0')).toContain('stored');
});
