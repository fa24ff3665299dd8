/** Data that makes a Redis use each of its encodings, and a summary by which two copies compare. */

import { createHash } from 'node:crypto';

import type { Arguments } from '../../../../src/features/redis/engine/model/command.ts';
import {
  describeKey,
  RedisSource,
  type Exchange,
  type KeyPiece,
} from '../../../../src/features/redis/key-readers/index.ts';

const HOUR_MS = 3_600_000;
/** Both times are in the middle of an hour, because a summary has only the hour. */
const DELIVERED_MS = String(Date.UTC(2024, 0, 1, 0, 30));
export const DEADLINE_MS = String(Date.UTC(2500, 0, 1, 0, 30));
const BINARY = '\xff\0\r\n\xc3';
const MAX = '18446744073709551615';
const INTEGERS = [0, 7, 12, 13, 14, 15, 16, 23, 24, 31, 32, 63].flatMap((bits) => {
  const power = 2n ** BigInt(bits);
  return [power - 1n, power, -power, -power - 1n].map(String);
});
/** The encodings of a length change near these sizes. */
const STRINGS = [
  0, 63, 64, 125, 126, 127, 253, 254, 4_095, 4_096, 16_377, 16_378, 16_379, 16_384,
].map((length) => 'abc'.repeat(length).slice(0, length));

const words = (text: string) => text.split(' ');
const names = (count: number) => Array.from({ length: count }, (_, at) => `e${at}`);

/** Uses only commands that Redis 5 has. */
export function* sampleCommands(): Generator<Arguments> {
  yield ['MSET', ...[...INTEGERS, '007', '-0'].flatMap((digits) => [`n${digits}`, digits])];
  yield* [
    ['MSET', BINARY, BINARY, '', '', '12', 'a numeric key', 'long', STRINGS.at(-1)!],
    ['RPUSH', 'list', BINARY, ...INTEGERS, ...STRINGS],
    ['RPUSH', 'list:long', ...names(1_500)],
    words('SADD set:16 -5 3 32767'),
    words('SADD set:32 -5 32768'),
    words('SADD set:64 -9223372036854775808 9007199254740993'),
    ['SADD', 'set:small', 'a', '1', BINARY],
    ['SADD', 'set:large', STRINGS[3]!, ...names(5)],
    ['HSET', 'hash:small', BINARY, '', ...INTEGERS],
    ['HSET', 'hash:large', ...STRINGS.slice(0, 8)],
    words('ZADD zset:small -inf low inf high 0.1 a 1e300 b 5e-324 c 7 8 -9007199254740992 d'),
    ['ZADD', 'zset:large', '-inf', STRINGS[3]!, '0.1', BINARY, '1e300', '5'],
    ['PEXPIREAT', 'long', DEADLINE_MS],
    ['PEXPIREAT', 'list', DEADLINE_MS],
    words('SELECT 15'),
    words('XGROUP CREATE empty idle $ MKSTREAM'),
    words('XADD far 1-18446744073709551615 f v'),
    words('XADD far 2-0 f v'),
    words(`XADD far ${MAX}-${MAX} f v`),
  ];
  for (const text of STRINGS) yield ['XADD', 'sizes', `${text.length}-1`, 'f', text];
  for (let at = 1; at <= 120; at++) {
    const fields = at % 7 === 0 ? ['f', '1', 'f', BINARY] : ['f', INTEGERS[at % 48]!];
    yield ['XADD', 'stream', `${at * at * 1_000}-${at % 3}`, ...fields];
  }
  yield* [
    words('XGROUP CREATE stream first 0'),
    ['XGROUP', 'CREATE', 'stream', BINARY, '4000-2'],
    words('XREADGROUP GROUP first ann COUNT 4 STREAMS stream >'),
    words(`XCLAIM stream first ann 0 1000-1 9000-0 TIME ${DELIVERED_MS}`),
    words(`XCLAIM stream first bob 0 4000-2 16000-1 TIME ${DELIVERED_MS} RETRYCOUNT 300`),
    // A pending entry outlives its entry, and the last id is above every entry.
    words('XDEL stream 9000-0 14400000-0'),
    words('SELECT 0'),
  ];
}

/** What omnikv does not have. Valkey rejects some of these commands. */
export const EXTRA_COMMANDS: readonly Arguments[] = [
  ['FUNCTION', 'LOAD', "#!lua name=one\nredis.register_function('one', function() return 1 end)"],
  ...[
    'CONFIG SET maxmemory-policy allkeys-lfu',
    'HSET small a 1 b 2',
    `HSET large a 1 b ${'v'.repeat(70)}`,
    `HPEXPIREAT small ${DEADLINE_MS} FIELDS 1 a`,
    `HPEXPIREAT large ${DEADLINE_MS} FIELDS 1 b`,
    'ARSET array 5 text 1 3.5 a-text-of-some-length',
    'VADD vectors VALUES 2 1 2 point',
    'XADD produced IDMP producer message * f v',
    'XADD released 1-1 f v',
    'XGROUP CREATE released g 0',
    'XREADGROUP GROUP g c STREAMS released >',
    'XNACK released g FATAL IDS 1 1-1',
  ].map(words),
];

/** Reads every key with ordinary commands, and returns a digest of each by its name. */
export async function summarize(exchange: Exchange): Promise<Record<string, string>> {
  const contents = new Map<string, unknown[]>();
  const summary: [string, string][] = [];
  const source = new RedisSource(exchange, { db: undefined, name: 'the server' });
  for await (const run of source.read([0, 15])) {
    for (const piece of run) {
      if ('reason' in piece) continue;
      const name = describeKey(piece);
      const items = [...(contents.get(name) ?? []), ...itemsOf(piece)];
      contents.set(name, items);
      if (!piece.isLast) continue;
      const { type } = piece.content;
      const texts = items.map((item) => JSON.stringify(item));
      if (type !== 'list' && type !== 'stream') texts.sort();
      const digest = createHash('sha1').update(texts.join()).digest('hex').slice(0, 12);
      const hour = piece.expiresAtMs && ` until ${Math.floor(piece.expiresAtMs / HOUR_MS)}`;
      summary.push([name, `${type} of ${items.length}: ${digest}${hour ?? ''}`]);
    }
  }
  return Object.fromEntries(summary.sort(([a], [b]) => (a < b ? -1 : 1)));
}

function itemsOf({ content }: KeyPiece): readonly unknown[] {
  if (content.type === 'string') return [content.value];
  if (content.type === 'zset') {
    return content.value.map(([member, score]) => [member, /inf/.test(score) ? score : +score]);
  }
  if (content.type !== 'stream') return content.value;
  return content.value.map((item) =>
    item.kind === 'pending'
      ? { ...item, deliveredMs: Math.floor(item.deliveredMs / HOUR_MS) }
      : item,
  );
}
