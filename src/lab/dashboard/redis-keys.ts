/**
 * Reads one page of the keys that only Redis clients see. They have no global order, so a page is a
 * sorted part of one step of SCAN. The work for a page depends on neither the number of keys nor
 * the sizes of their collections.
 */

import { bytesOfText, textOfBytes, type ByteString } from '../../core/base/codec/byte-string.ts';
import { REDIS_DATABASES } from '../../core/store/kv/model/format-constants.ts';
import {
  bytesIn,
  DatabaseReader,
  firstRedisCursor,
  pairsOf,
  RejectionError,
  scanCommand,
  type Exchange,
  type KeyFacts,
  type KeyType,
} from '../../features/redis/key-readers/index.ts';
import { measureKeys, type MeasuredKey } from '../../features/redis/key-readers/measure-keys.ts';
import { readElements, readPage, type Element } from '../../features/redis/key-readers/elements.ts';
import { jobNotesOf } from './job-notes.ts';
import type {
  KeyPage,
  KeyPageQuery,
  KeyQuery,
  RedisListing,
  RedisPosition,
  RedisRow,
  ValuePreview,
} from './key-listing.ts';

const KEYS_PER_PAGE = 50;
const PREVIEW_ELEMENTS = 3;
const ELEMENT_BYTES = 40;
const NAME_BYTES = 200;
/** A filtered scan finds few keys, so it examines more of them. */
const SCAN_COUNT = { all: 1_000, filtered: 10_000 } as const;
/** A page that has needed this many steps within one database ends, even if it is not full. */
const MAX_SCAN_STEPS = 5;
/** Larger collections are previewed one at a time, until the budget is used up. */
const SMALL_KEY_BYTES = 16 * 1_024;
const PREVIEW_BUDGET_BYTES = 1_024 * 1_024;

/** An opened key shows this many elements on a page, and this much of a string or an element. */
const OPENED = { count: 100, sizeBytes: 256 * 1_024 } as const;

const LENGTH_COMMANDS = {
  string: 'STRLEN',
  list: 'LLEN',
  set: 'SCARD',
  hash: 'HLEN',
  zset: 'ZCARD',
  stream: 'XLEN',
} as const;

const MAX_COSTLY_KEYS = 1_000;

/**
 * Redis has no command that reads the beginning of an element, and the page polls. So a collection
 * is not previewed if its elements are large on average, or were too large in an earlier preview.
 */
export class CostlyKeys {
  /** The size that each key had when its preview was too costly, by database and name. */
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

export async function openKey(exchange: Exchange, query: KeyPageQuery): Promise<KeyPage | null> {
  const { db, key } = query;
  const reader = new DatabaseReader(exchange, db);
  const [found] = await measureKeys(reader, [key]);
  if (found === undefined) return null;
  const isString = found.type === 'string';
  const [{ elements, next, isFirst }, ttlMs] = await Promise.all([
    readPageOrFirst(reader, found, query),
    reader.call<number>('PTTL', key),
  ]);
  // A page of a string must be whole, and binary data gets a quarter of the limit.
  const show = (bytes: ByteString) =>
    previewOf(bytes, isString ? 4 * bytes.length : OPENED.sizeBytes);
  const shown = elements.map((element) => element.map(show));
  return {
    ...found,
    name: previewOf(key),
    ttlMs: ttlMs < 0 ? undefined : ttlMs,
    elements: shown,
    isFirst,
    next,
    jobNotes: await jobNotesOf(exchange, found, elements),
  };
}

/** A cursor means nothing for another type, and a key that has shrunk may end before it. */
async function readPageOrFirst(
  reader: DatabaseReader,
  found: MeasuredKey,
  { cursor, cursorOf = found }: KeyPageQuery,
): Promise<Awaited<ReturnType<typeof readElements>> & Pick<KeyPage, 'isFirst'>> {
  const isString = found.type === 'string';
  const options = { count: isString ? OPENED.sizeBytes : OPENED.count, isNewestFirst: true };
  if (cursor !== undefined && cursorOf.type === found.type) {
    const page = await readElements(reader, found, { ...options, cursor });
    const isEmpty = isString ? Number(cursor) >= found.length : page.elements.length === 0;
    // The cursor of a scan hides some elements even if one page now has space for all of them.
    const isNeedless = ['set', 'hash'].includes(found.type) && found.length <= options.count;
    if (!(isEmpty || isNeedless) || found.length >= cursorOf.length)
      return { ...page, isFirst: false };
  }
  return { ...(await readElements(reader, found, options)), isFirst: true };
}

async function findKeys(
  exchange: Exchange,
  { prefix, pattern, redisDb, redisFrom }: KeyQuery,
): Promise<{ readonly places: readonly Place[]; readonly next: RedisPosition | undefined }> {
  const count = (pattern ?? prefix) === '' ? SCAN_COUNT.all : SCAN_COUNT.filtered;
  const startOf = (db: number): RedisPosition | undefined =>
    db > (redisDb ?? REDIS_DATABASES - 1)
      ? undefined
      : { db, cursor: pattern === undefined ? firstRedisCursor(db) : 0, skip: 0 };
  const places: Place[] = [];
  let next = redisFrom ?? startOf(redisDb ?? 0);
  for (let left = KEYS_PER_PAGE, steps = 0; next !== undefined && steps < MAX_SCAN_STEPS;) {
    const { db, cursor, skip } = next;
    const reader = new DatabaseReader(exchange, db);
    const [after, all] = await reader.call<[string, ByteString[]]>(
      ...(pattern === undefined
        ? scanCommand(String(cursor), bytesOfText(prefix), count)
        : ['SCAN', String(cursor), 'MATCH', bytesOfText(pattern), 'COUNT', String(count)]),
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
    const length = await reader.call<number>(LENGTH_COMMANDS[type], key);
    const elements = await (budget === undefined
      ? firstElements(reader, facts, length)
      : elementsWithin(budget, reader, facts, length));
    const preview = (bytes: ByteString): ValuePreview =>
      type === 'string' ? previewOf(bytes, NAME_BYTES, length) : previewOf(bytes, ELEMENT_BYTES);
    return {
      db: reader.db,
      key: previewOf(key),
      exactKey: key,
      type,
      length,
      elements: elements.slice(0, PREVIEW_ELEMENTS).map((element) => element.map(preview)),
      hasMore: elements.length > PREVIEW_ELEMENTS || length > shownLength(type, elements, length),
      ttlMs,
    };
  } catch (error) {
    if (error instanceof RejectionError && error.code === 'WRONGTYPE') return undefined;
    throw error;
  }
}

async function firstElements(
  reader: DatabaseReader,
  facts: KeyFacts,
  length: number,
): Promise<readonly Element[]> {
  const type = facts.type as KeyType;
  const count = type === 'string' ? NAME_BYTES : type === 'stream' ? 1 : PREVIEW_ELEMENTS;
  const found = { key: facts.key, type, length };
  const { elements } = await readPage(reader, found, { count, isNewestFirst: true });
  return type === 'stream'
    ? elements.flatMap(([id, ...rest]) => [[id!], ...pairsOf(rest)])
    : elements;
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
    const elements = await firstElements(reader, facts, length);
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

export function previewOf(
  bytes: ByteString,
  maxBytes = NAME_BYTES,
  sizeBytes = bytes.length,
): ValuePreview {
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
