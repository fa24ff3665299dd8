/** Redis data of every type with awkward contents, and a way to compare two copies of it. */

import { createHash } from 'node:crypto';

import type { Arguments } from '../../../../src/features/redis/engine/model/command.ts';
import type { Exchange } from '../../../../src/features/redis/key-readers/index.ts';

const DAY_MS = 86_400_000;
/** Covers the rounding of times, and the drift between the clocks of two processes. */
const SLACK_MS = 100;
const BINARY = '\xff\0\r\n\xc3';

const range = (length: number) => Array.from({ length }, (_, at) => String(at));
const words = (text: string) => text.split(' ');

/** The collections named `large:…` have `size` elements, which is several pages. */
export function* sampleCommands(size: number): Generator<Arguments> {
  yield* [
    words('SET native 41'),
    ['SET', BINARY, BINARY, 'PX', String(DAY_MS)],
    ['SET', '', ''],
    ['HSET', 'hash', 'z', '1', BINARY, '\xc3\xa9', '', '\xef\xbb\xbfbom'],
    ['PEXPIRE', 'hash', String(2 * DAY_MS)],
    ['RPUSH', 'list', 'b', 'a', 'b', '', '\x01'.repeat(2 ** 20)],
    ['SADD', 'k'.repeat(2 ** 16), ...range(300)],
    words('ZADD zset -inf low inf high 0.1 a 1e300 b 5e-324 c 7 d'),
    words('XGROUP CREATE empty idle $ MKSTREAM'),
    ...range(6).map((at) => ['XADD', 'stream', `${+at + 1}-7`, 'f', at, 'f', BINARY]),
    words('XGROUP CREATE stream first 0'),
    ['XGROUP', 'CREATE', 'stream', BINARY, '2-7', 'ENTRIESREAD', '2'],
    words('XREADGROUP GROUP first ann COUNT 4 STREAMS stream >'),
    ['XREADGROUP', 'GROUP', BINARY, BINARY, ...words('COUNT 1 STREAMS stream >')],
    words(`XCLAIM stream first bob 0 2-7 IDLE ${3 * DAY_MS} RETRYCOUNT 9`),
    words('XGROUP CREATECONSUMER stream first unused'),
    // Two pending entries lose their entry, and the last id is above every entry.
    words('XDEL stream 3-7 6-7'),
    words('XTRIM stream MINID 2'),
    words('XADD rewound 18446744073709551615-18446744073709551615 f v'),
    words('XTRIM rewound MAXLEN 0'),
    words('XSETID rewound 5'),
    words('SELECT 15'),
    words('SET native other'),
    words('XGROUP CREATE large:stream g 0 MKSTREAM'),
  ];
  for (let from = 0; from < size; from += 500) {
    const names = range(500).map((at) => `e${from + +at}`);
    yield ['RPUSH', 'large:list', ...names];
    yield ['SADD', 'large:set', ...names];
    yield ['HSET', 'large:hash', ...names.flatMap((name) => [name, `${name}!`])];
    yield ['ZADD', 'large:zset', ...names.flatMap((name, at) => [`${at / 7}`, name])];
    for (const name of names) yield ['XADD', 'large:stream', '1-*', 'name', name];
  }
  yield [
    'XREADGROUP',
    'GROUP',
    'g',
    'c',
    'COUNT',
    String(size / 2),
    'STREAMS',
    'large:stream',
    '>',
  ];
  yield ['PEXPIRE', 'large:list', String(5 * DAY_MS)];
  yield words('SELECT 0');
}

/** The keys that `sampleCommands` creates. */
export const SAMPLE_KEY_COUNT = 16;

/** Adds small keys of every type up to `keyCount` keys. One hash has as many fields. */
export function* manyKeys(keyCount: number): Generator<Arguments> {
  yield* sampleCommands(10_000);
  for (let from = 0; from < keyCount; from += 1_000) {
    yield ['HSET', 'huge', ...Array.from({ length: 2_000 }, (_, at) => `${2 * from + at}`)];
  }
  for (let at = SAMPLE_KEY_COUNT + 1; at < keyCount; at++) {
    if (at % 250_000 === 0) yield ['SELECT', String(at / 250_000)];
    const [key, value] = [`key:${at}`, `value ${at}`];
    const collections = [
      ['HSET', key, 'field', value],
      ['RPUSH', key, value, 'b'],
      ['SADD', key, value, 'b'],
      ['ZADD', key, `${at / 3}`, value],
      ['XADD', key, `${at}-1`, 'field', value],
    ];
    yield collections[at % 10] ?? ['SET', key, value];
    if (at % 7 === 0) yield ['PEXPIRE', key, String(10 * DAY_MS)];
  }
}

const READS: Readonly<Record<string, (key: string) => Arguments>> = {
  string: (key) => ['GET', key],
  list: (key) => ['LRANGE', key, '0', '-1'],
  set: (key) => ['SMEMBERS', key],
  hash: (key) => ['HGETALL', key],
  zset: (key) => ['ZRANGE', key, '0', '-1', 'WITHSCORES'],
  stream: (key) => ['XINFO', 'STREAM', key, 'FULL', 'COUNT', '0'],
};

export interface DumpedKey {
  /** The database, the name, the type and a digest of the content. */
  readonly line: string;
  /** The key's PTTL, which was read between these two times of the source's clock. */
  readonly ttlMs: number;
  readonly askedAtMs: number;
  readonly answeredAtMs: number;
  /** The Unix times at which a stream's pending entries were delivered. */
  readonly deliveries: readonly number[];
}

/** Reads every key whole, with other commands than the copy uses. The result is sorted. */
export async function dump(exchange: Exchange, nowMs: () => Promise<number>): Promise<DumpedKey[]> {
  const dumped: DumpedKey[] = [];
  for (let db = 0; db < 16; db++) {
    const [all] = (await exchange(db, [['KEYS', '*']])) as [string[]];
    for (let from = 0; from < all.length; from += 2_000) {
      const keys = all.slice(from, from + 2_000);
      const ask = (command: (key: string, at: number) => Arguments) =>
        exchange(db, keys.map(command));
      const types = (await ask((key) => ['TYPE', key])) as string[];
      const askedAtMs = await nowMs();
      const ttls = (await ask((key) => ['PTTL', key])) as number[];
      const answeredAtMs = await nowMs();
      const values = await ask((key, at) => READS[types[at]!]!(key));
      for (const [at, key] of keys.entries()) {
        const deliveries: number[] = [];
        const content = JSON.stringify([key, comparable(types[at]!, values[at], deliveries)]);
        const digest = createHash('sha1').update(content).digest('base64');
        const line = `${db} ${JSON.stringify(key.slice(0, 20))} ${types[at]} ${digest}`;
        dumped.push({ line, ttlMs: ttls[at]!, askedAtMs, answeredAtMs, deliveries });
      }
    }
  }
  return dumped.sort((a, b) => (a.line < b.line ? -1 : 1));
}

/**
 * Describes the first key in which a copy differs from the dump of its source, which must have been
 * taken before the copy began. A TTL stands still while its key is in transit, so it may have lost
 * anything from nothing to all the time between the two dumps. A delivery is copied as an idle time,
 * so it may have moved as far.
 */
export function firstDifference(
  copy: readonly DumpedKey[],
  source: readonly DumpedKey[],
): string | undefined {
  for (const [at, { line, ttlMs, askedAtMs, deliveries }] of source.entries()) {
    const copied = copy[at];
    if (copied?.line !== line) return `${copied?.line ?? 'nothing'} instead of ${line}`;
    const maxShiftMs = copied.answeredAtMs - askedAtMs + SLACK_MS;
    const isPossible = (shiftMs: number) => shiftMs >= -SLACK_MS && shiftMs <= maxShiftMs;
    if ((ttlMs === -1) !== (copied.ttlMs === -1) || !isPossible(ttlMs - copied.ttlMs)) {
      return `${line} has a TTL of ${copied.ttlMs} ms instead of ${ttlMs}, ${copied.answeredAtMs - askedAtMs} ms later`;
    }
    const isMoved = (timeMs: number, n: number) => !isPossible(copied.deliveries[n]! - timeMs);
    if (deliveries.some(isMoved)) return `${line} has another time of delivery`;
  }
  return copy.length > source.length ? `${copy[source.length]!.line} is extra` : undefined;
}

/** Redis 7.0 prints a score with 17 digits, and omnikv with the fewest. The doubles must be equal. */
function exactScore(text: string): string {
  const score = Number(text.replace('inf', 'Infinity'));
  if (Number.isNaN(score)) throw new Error(`${text} is not a score`);
  return Object.is(score, -0) ? '-0' : String(score);
}

function comparable(type: string, value: unknown, deliveries: number[]): unknown {
  const items = value as string[];
  if (type === 'set') return items.toSorted();
  if (type === 'zset') return items.map((item, at) => (at % 2 ? exactScore(item) : item));
  if (type === 'hash')
    return items.flatMap((f, at) => (at % 2 ? [] : `${f}=${items[at + 1]}`)).sort();
  return type === 'stream' ? withoutClocks(value, deliveries) : value;
}

/** Moves the times of deliveries to `deliveries`, and drops the figures that no command can set. */
function withoutClocks(value: unknown, deliveries: number[], label?: unknown): unknown {
  if (Array.isArray(value)) {
    // Redis 7.0 does not report this time.
    const items = value.filter((each, at) => ![each, value[at - 1]].includes('active-time'));
    return items.map((each, at) => withoutClocks(each, deliveries, items[at - 1]));
  }
  if (typeof value !== 'number') return value;
  if (typeof label === 'string' && /^(radix-tree|seen-time)/.test(label)) return 0;
  if (value < 1e12) return value;
  deliveries.push(value);
  return 0;
}
