/** Reads one Redis key of any size in pages, with commands that Redis 5 and omnikv both have. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { MAX_REDIS_VALUE_BYTES } from '../../../core/store/kv/model/format-constants.ts';
import type { Arguments } from '../engine/model/command.ts';
import type { DatabaseReader, KeyFacts } from './database-reader.ts';
import type { Answer } from './exchange.ts';
import {
  bytesIn,
  rankOfId,
  tooLong,
  type Content,
  type KeyType,
  type Pair,
  type StreamItem,
} from './key-piece.ts';

/** The key cannot be copied. The message is the reason. */
export class UncopyableError extends Error {}

export interface Page {
  readonly content: Content;
  readonly isLast: boolean;
}

type Pages = AsyncGenerator<Page, void>;
type Entry = readonly [id: string, fields: readonly ByteString[]];
type PendingRow = readonly [id: string, consumer: ByteString, idleMs: number, count: number];

export const PAGE_BYTES = 256 * 1_024;
const MAX_PAGE_ITEMS = 1_000;

/** Adapts the number of items that a page asks for to the sizes of the previous page. */
class PageLength {
  count: number;

  constructor({ memoryBytes = Infinity }: KeyFacts) {
    // Each element of a large key may have 64 MiB.
    this.count = memoryBytes <= PAGE_BYTES ? MAX_PAGE_ITEMS : 1;
  }

  /** Returns whether the page was shorter than was asked for. */
  adapt(items: readonly unknown[]): boolean {
    const { count } = this;
    const fitting = Math.ceil((PAGE_BYTES * Math.max(1, items.length)) / (bytesIn(items) + 1));
    this.count = Math.min(fitting, 4 * count, MAX_PAGE_ITEMS);
    return items.length < count;
  }
}

const READERS: Readonly<Record<KeyType, (reader: DatabaseReader, facts: KeyFacts) => Pages>> = {
  string: readString,
  list: readList,
  set: (reader, facts) => scan(reader, facts, 'SSCAN', (value) => ({ type: 'set', value })),
  hash: (reader, facts) =>
    scan(reader, facts, 'HSCAN', (items) => ({ type: 'hash', value: pairsOf(items) })),
  zset: (reader, facts) =>
    scan(reader, facts, 'ZSCAN', (items) => ({ type: 'zset', value: pairsOf(items) })),
  stream: readStream,
};

/** Yields nothing for a string that has vanished. Throws `UncopyableError` or `RejectionError`. */
export function readKey(reader: DatabaseReader, facts: KeyFacts): Pages {
  if (Object.hasOwn(READERS, facts.type)) return READERS[facts.type as KeyType](reader, facts);
  throw new UncopyableError(`omnikv does not have its type, ${facts.type}`);
}

/** Returns the one command that reads a small key, or undefined if the key needs `readKey`. */
export function wholeKeyCommand({
  key,
  type,
  memoryBytes = Infinity,
}: KeyFacts): Arguments | undefined {
  if (memoryBytes > PAGE_BYTES) return undefined;
  if (type === 'string') return ['GET', key];
  if (type === 'hash') return ['HGETALL', key];
  if (type === 'set') return ['SMEMBERS', key];
  if (type === 'list') return ['LRANGE', key, '0', '-1'];
  return type === 'zset' ? ['ZRANGE', key, '0', '-1', 'WITHSCORES'] : undefined;
}

/** Converts the answer to `wholeKeyCommand`. Returns undefined if it failed, or the key has vanished. */
export function contentOfAnswer({ type }: KeyFacts, answer: Answer): Content | undefined {
  if (typeof answer === 'string') return { type: 'string', value: answer };
  if (!Array.isArray(answer) || answer.length === 0) return undefined;
  return { type, value: type === 'hash' || type === 'zset' ? pairsOf(answer) : answer } as Content;
}

export function pairsOf<Item = ByteString>(items: readonly Item[]): (readonly [Item, Item])[] {
  const pairs: [Item, Item][] = [];
  for (let at = 1; at < items.length; at += 2) pairs.push([items[at - 1]!, items[at]!]);
  return pairs;
}

async function* readString(reader: DatabaseReader, { key, memoryBytes }: KeyFacts): Pages {
  if (memoryBytes === undefined || memoryBytes > MAX_REDIS_VALUE_BYTES) {
    const length = await reader.call<number>('STRLEN', key);
    const reason = tooLong('its value', [{ length }], MAX_REDIS_VALUE_BYTES);
    if (reason !== undefined) throw new UncopyableError(reason);
  }
  const value = await reader.call<ByteString | null>('GET', key);
  if (value !== null) yield { content: { type: 'string', value }, isLast: true };
}

async function* readList(reader: DatabaseReader, facts: KeyFacts): Pages {
  const length = new PageLength(facts);
  for (let from = 0, isLast = false; !isLast;) {
    const range = [String(from), String(from + length.count - 1)];
    const value = await reader.call<ByteString[]>('LRANGE', facts.key, ...range);
    from += value.length;
    isLast = length.adapt(value);
    yield { content: { type: 'list', value }, isLast };
  }
}

async function* scan(
  reader: DatabaseReader,
  facts: KeyFacts,
  command: string,
  contentOf: (items: readonly ByteString[]) => Content,
): Pages {
  const length = new PageLength(facts);
  let cursor = '0';
  do {
    const args = [command, facts.key, cursor, 'COUNT', String(length.count)];
    const [next, items] = await reader.call<[string, ByteString[]]>(...args);
    const content = contentOf(items);
    cursor = next;
    length.adapt(content.value as readonly Pair[]);
    yield { content, isLast: cursor === '0' };
  } while (cursor !== '0');
}

/**
 * The groups are read first. If the stream is in use meanwhile, the copy therefore delivers some
 * entries again, and misses none.
 */
async function* readStream(reader: DatabaseReader, facts: KeyFacts): Pages {
  const { key } = facts;
  const page = (value: readonly StreamItem[], isLast = false): Page => {
    return { content: { type: 'stream', value }, isLast };
  };
  for (const info of (await reader.call<Answer[][]>('XINFO', 'GROUPS', key)).map(fieldsOf)) {
    for await (const items of readGroup(reader, facts, info)) yield page(items);
  }
  const info = fieldsOf(await reader.call<Answer[]>('XINFO', 'STREAM', key));
  const lastId = info.get('last-generated-id') as string;
  const rows = idPages<Entry>(facts, (from, count) => {
    return reader.call('XRANGE', key, from, lastId, 'COUNT', count);
  });
  for await (const entries of rows) {
    yield page(entries.map(([id, fields]) => ({ kind: 'entry', id, fields })));
  }
  // Redis has these two counters since version 7.
  const entriesAdded = (info.get('entries-added') ?? info.get('length')) as number;
  const maxDeletedId = (info.get('max-deleted-entry-id') ?? '0-0') as string;
  yield page([{ kind: 'counters', lastId, entriesAdded, maxDeletedId }], true);
}

async function* readGroup(
  reader: DatabaseReader,
  facts: KeyFacts,
  info: ReadonlyMap<Answer, Answer>,
): AsyncGenerator<readonly StreamItem[], void> {
  const group = info.get('name') as ByteString;
  const lastId = info.get('last-delivered-id') as string;
  const entriesRead = (info.get('entries-read') ?? undefined) as number | undefined;
  yield [{ kind: 'group', group, lastId, entriesRead }];
  const consumers = await reader.call<Answer[][]>('XINFO', 'CONSUMERS', facts.key, group);
  yield consumers.map((each) => {
    return { kind: 'consumer', group, consumer: fieldsOf(each).get('name') as ByteString };
  });
  const rows = idPages<PendingRow>(facts, (from, count) => {
    return reader.call('XPENDING', facts.key, group, from, '+', count);
  });
  for await (const pending of rows) {
    const nowMs = reader.clock();
    yield pending.map(([id, consumer, idleMs, deliveryCount]) => {
      const deliveredMs = Math.max(0, nowMs - idleMs);
      return { kind: 'pending', group, consumer, id, deliveredMs, deliveryCount };
    });
  }
}

/** Pages through rows that begin with an id. Exclusive ranges would need Redis 6.2. */
async function* idPages<Row extends readonly [string, ...unknown[]]>(
  facts: KeyFacts,
  read: (from: string, count: string) => Promise<readonly Row[]>,
): AsyncGenerator<readonly Row[], void> {
  const length = new PageLength(facts);
  for (let from = 0n; from < 2n ** 128n;) {
    const rows = await read(`${from >> 64n}-${BigInt.asUintN(64, from)}`, String(length.count));
    if (rows.length > 0) yield rows;
    if (length.adapt(rows)) return;
    from = rankOfId(rows.at(-1)![0]) + 1n;
  }
}

function fieldsOf(items: readonly Answer[]): ReadonlyMap<Answer, Answer> {
  return new Map(pairsOf(items));
}
