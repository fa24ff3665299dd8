/** HSCAN, SSCAN and ZSCAN return a whole collection exactly if Redis would store it compactly. */

import { expect, test } from 'vitest';

import { parseReplies } from './differential/exchange.ts';
import { LocalRedis } from './local-redis.ts';

const LONG = 'x'.repeat(64);
const COMPACT_ENCODINGS = /listpack|intset/;

test.each<[add: string, size: number, isWhole: boolean, argumentsOf: (at: number) => string[]]>([
  ['HSET', 512, true, (at) => [`f${at}`, LONG]],
  ['HSET', 513, false, (at) => [`f${at}`, 'v']],
  ['HSET', 100, false, (at) => [`${LONG}${at}`, 'v']],
  ['HSET', 100, false, (at) => [`f${at}`, at === 50 ? `${LONG}x` : 'v']],
  ['SADD', 512, true, (at) => [`${at}`]],
  ['SADD', 513, false, (at) => [`${at}`]],
  ['SADD', 128, true, (at) => [`job${at}`]],
  ['SADD', 129, false, (at) => [`job${at}`]],
  ['SADD', 100, false, (at) => [`${LONG}${at}`]],
  ['ZADD', 128, true, (at) => ['1', `m${at}`]],
  ['ZADD', 129, false, (at) => ['1', `m${at}`]],
  ['ZADD', 100, false, (at) => ['1', `${LONG}${at}`]],
])('a scan after %s of %i elements is one page: %s', (add, size, isWhole, argumentsOf) => {
  const redis = new LocalRedis();
  redis.run(add, 'key', ...Array.from({ length: size }, (_, at) => argumentsOf(at)).flat());
  expect(COMPACT_ENCODINGS.test(redis.run('OBJECT', 'ENCODING', 'key'))).toBe(isWhole);
  const pages: string[][] = [];
  let cursor = '0';
  do {
    const reply = redis.run(`${add[0]!}SCAN`, 'key', cursor, 'COUNT', '10');
    const [, next, [, ...strings]] = parseReplies(reply)[0][0] as [string, string, string[]];
    pages.push(strings.filter((_, at) => add === 'SADD' || at % 2 === 0));
    cursor = next.slice(1);
  } while (cursor !== '0');
  expect(pages).toHaveLength(isWhole ? 1 : Math.ceil(size / 10));
  expect(new Set(pages.flat()).size).toBe(size);
});
