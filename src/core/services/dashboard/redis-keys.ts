/**
 * Reads one page of the keys that only Redis clients see. They have no global order, so a page is a
 * sorted part of one step of SCAN. The work for a page depends on neither the number of keys nor
 * the sizes of their collections.
 */

import { bytesOfText, textOfBytes, type ByteString } from '../../base/codec/byte-string.js';
import { REDIS_DATABASES } from '../../logic/kv/model/format-constants.js';
import {
  bytesIn,
  DatabaseReader,
  firstRedisCursor,
  pairsOf,
  RejectionError,
  type Exchange,
  type KeyFacts,
  type KeyType,
} from '../../tools/redis-transfer/index.js';
import type {
  KeyQuery,
  RedisListing,
  RedisPosition,
  RedisRow,
  ValuePreview,
} from './key-listing.js';

const KEYS_PER_PAGE = 50;
const PREVIEW_ELEMENTS = 3;
const ELEMENT_BYTES = 40;
const NAME_BYTES = 200;
/** A filtered scan finds few keys, so it examines more of them. */
const SCAN_COUNT = { all: '1000', filtered: '10000' } as const;
/** A page that has needed this many steps within one database ends, even if it is not full. */
const MAX_SCAN_STEPS = 5;
/** Larger collections are previewed one at a time, until the budget is used up. */
const SMALL_KEY_BYTES = 16 * 1_024;
const PREVIEW_BUDGET_BYTES = 1_024 * 1_024;

const MAX_COSTLY_KEYS = 1_000;

/**
 * Redis has no command that reads the beginning of an element, and the page polls. So a collection
 * is not previewed if its elements are large on average, or were too large in an earlier preview.
 */
export class CostlyKeys {
  /** The memory of each key when its preview exceeded the budget. */
  readonly #memoryBytes = new Map<string, number>();

  add(db: number, { key, memoryBytes = 0 }: KeyFacts): void {
    if (this.#memoryBytes.size >= MAX_COSTLY_KEYS) this.#memoryBytes.clear();
    this.#memoryBytes.set(`${db} ${key}`, memoryBytes);
  }

  /** A key that has shrunk may have lost its large elements, and gets another try. */
  has(db: number, { key, memoryBytes = 0 }: KeyFacts, length: number): boolean {
    const earlierBytes = this.#memoryBytes.get(`${db} ${key}`) ?? Infinity;
    const hasShrunk = memoryBytes < earlierBytes - PREVIEW_BUDGET_BYTES;
    return !hasShrunk || memoryBytes > length * PREVIEW_BUDGET_BYTES;
  }
}

interface Budget {
  leftBytes: number;
  readonly costlyKeys: CostlyKeys;
}

type Element = readonly ByteString[];

interface TypeReads {
  readonly length: string;
  readonly elements: (reader: DatabaseReader, key: ByteString) => Promise<readonly Element[]>;
}

const COUNT = String(PREVIEW_ELEMENTS);
const LAST = String(PREVIEW_ELEMENTS - 1);

const READS: Readonly<Record<KeyType, TypeReads>> = {
  string: {
    length: 'STRLEN',
    elements: async (reader, key) => [
      [await reader.call<ByteString>('GETRANGE', key, '0', String(NAME_BYTES - 1))],
    ],
  },
  list: {
    length: 'LLEN',
    elements: async (reader, key) =>
      (await reader.call<Element>('LRANGE', key, '0', LAST)).map((value) => [value]),
  },
  set: {
    length: 'SCARD',
    elements: async (reader, key) =>
      (await reader.call<Element[]>('SSCAN', key, '0', 'COUNT', COUNT))[1]!.map((each) => [each]),
  },
  hash: {
    length: 'HLEN',
    elements: async (reader, key) =>
      pairsOf((await reader.call<Element[]>('HSCAN', key, '0', 'COUNT', COUNT))[1]!),
  },
  zset: {
    length: 'ZCARD',
    elements: async (reader, key) =>
      pairsOf(await reader.call<Element>('ZRANGE', key, '0', LAST, 'WITHSCORES')),
  },
  stream: {
    length: 'XLEN',
    elements: async (reader, key) => {
      const newest = await reader.call<[string, Element][]>(
        'XREVRANGE',
        key,
        '+',
        '-',
        'COUNT',
        '1',
      );
      return newest.flatMap(([id, fields]) => [[id], ...pairsOf(fields)]);
    },
  },
};

interface Place {
  readonly reader: DatabaseReader;
  readonly keys: readonly ByteString[];
}

export async function listRedisKeys(
  exchange: Exchange,
  query: KeyQuery,
  costlyKeys: CostlyKeys,
): Promise<RedisListing> {
  const { places, next } = await findKeys(exchange, query);
  const budget = { leftBytes: PREVIEW_BUDGET_BYTES, costlyKeys };
  const rows: (RedisRow | undefined)[] = [];
  for (const { reader, keys } of places) {
    const found = (await reader.factsOf(keys)).filter((facts) => facts !== undefined);
    const small = await Promise.all(
      found.map(async (facts) => (isSmall(facts) ? await rowOf(reader, facts) : undefined)),
    );
    for (const [at, facts] of found.entries()) {
      rows.push(isSmall(facts) ? small[at] : await rowOf(reader, facts, budget));
    }
  }
  return { keys: rows.filter((row) => row !== undefined), next };
}

async function findKeys(
  exchange: Exchange,
  { prefix, redisDb, redisFrom }: KeyQuery,
): Promise<{ readonly places: readonly Place[]; readonly next: RedisPosition | undefined }> {
  const pattern = `${bytesOfText(prefix).replace(/[\\*?[\]]/g, '\\$&')}*`;
  const options = ['MATCH', pattern, 'COUNT', prefix === '' ? SCAN_COUNT.all : SCAN_COUNT.filtered];
  const startOf = (db: number): RedisPosition | undefined =>
    db > (redisDb ?? REDIS_DATABASES - 1)
      ? undefined
      : { db, cursor: firstRedisCursor(db), skip: 0 };
  const places: Place[] = [];
  let next = redisFrom ?? startOf(redisDb ?? 0);
  for (let left = KEYS_PER_PAGE, steps = 0; next !== undefined && steps < MAX_SCAN_STEPS;) {
    const { db, cursor, skip } = next;
    const reader = new DatabaseReader(exchange, db);
    const [after, all] = await reader.call<[string, ByteString[]]>(
      'SCAN',
      String(cursor),
      ...options,
    );
    const keys = all.sort().slice(skip, skip + left);
    places.push({ reader, keys });
    left -= keys.length;
    if (skip + keys.length < all.length)
      return { places, next: { db, cursor, skip: skip + keys.length } };
    if (after === '0') next = startOf(db + 1);
    else [next, steps] = [{ db, cursor: Number(after), skip: 0 }, steps + 1];
  }
  return { places, next };
}

function isSmall({ type, memoryBytes = Infinity }: KeyFacts): boolean {
  return type === 'string' || memoryBytes <= SMALL_KEY_BYTES;
}

/** Returns undefined for a key that has changed its type since the scan. */
async function rowOf(
  reader: DatabaseReader,
  facts: KeyFacts,
  budget?: Budget,
): Promise<RedisRow | undefined> {
  const { key, ttlMs } = facts;
  const type = facts.type as KeyType;
  try {
    const length = await reader.call<number>(READS[type].length, key);
    const elements = await (budget === undefined
      ? READS[type].elements(reader, key)
      : elementsWithin(budget, reader, facts, length));
    const preview = (bytes: ByteString): ValuePreview =>
      type === 'string' ? previewOf(bytes, NAME_BYTES, length) : previewOf(bytes, ELEMENT_BYTES);
    return {
      db: reader.db,
      key: previewOf(key, NAME_BYTES),
      type,
      length,
      elements: elements.slice(0, PREVIEW_ELEMENTS).map((element) => element.map(preview)),
      hasMore: elements.length > PREVIEW_ELEMENTS || length > shownLength(type, elements, length),
      ttlMs,
    };
  } catch (error) {
    if (error instanceof RejectionError && error.message.startsWith('WRONGTYPE')) return undefined;
    throw error;
  }
}

async function elementsWithin(
  budget: Budget,
  reader: DatabaseReader,
  facts: KeyFacts,
  length: number,
): Promise<readonly Element[]> {
  const { costlyKeys } = budget;
  if (budget.leftBytes <= 0 || costlyKeys.has(reader.db, facts, length)) return [];
  // A read that fails has probably run out of time, or exceeded the limit on a reply.
  let sizeBytes = Infinity;
  try {
    const elements = await READS[facts.type as KeyType].elements(reader, facts.key);
    sizeBytes = bytesIn(elements);
    budget.leftBytes -= sizeBytes;
    return elements;
  } finally {
    if (sizeBytes > PREVIEW_BUDGET_BYTES) costlyKeys.add(reader.db, facts);
  }
}

/** The part of a key's length that its elements cover. Those of a stream describe one entry. */
function shownLength(type: KeyType, elements: readonly Element[], length: number): number {
  if (type === 'string') return length;
  return type === 'stream' ? Math.min(1, elements.length) : elements.length;
}

function previewOf(bytes: ByteString, maxBytes: number, sizeBytes = bytes.length): ValuePreview {
  const isTruncated = sizeBytes > maxBytes;
  // The cut may fall inside a character, which has at most four bytes.
  for (let end = maxBytes; end > maxBytes - (isTruncated ? 4 : 1); end--) {
    const text = textOfBytes(bytes.slice(0, end));
    if (text !== undefined) return { kind: 'text', text, isTruncated, sizeBytes };
  }
  const shown = Buffer.from(bytes.slice(0, maxBytes / 4), 'latin1');
  const text = shown.toString('hex');
  return { kind: 'bytes', text, isTruncated: shown.length < sizeBytes, sizeBytes };
}
