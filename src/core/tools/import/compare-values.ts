/** Finds out which keys of a source a cluster already has with the same value and expiry. */

import { bytesOfValue } from '../../logic/kv/redis/native-keys.js';
import {
  DatabaseReader,
  readTime,
  RejectionError,
  type Exchange,
  type KeyFacts,
} from '../redis-transfer/index.js';
import {
  hasFieldTtls,
  type Content,
  type KeyPiece,
  type KeyPlace,
  type StreamItem,
} from '../redis-transfer/key-piece.js';
import { readKey, UncopyableError } from '../redis-transfer/read-key.js';
import { KeyTally, type NameComparison } from './compare.js';
import { placeOf, type ImportData, type ImportItem } from './import-data.js';
import { unpack } from './packed-key.js';

/** The pieces of one key. */
type WholeKey = readonly KeyPiece[];

/** This many keys are read at once, each in pages. */
const READ_KEYS = 200;
/** A deadline is computed from a TTL, which has run down a little by the time it is read. */
const DEADLINE_TOLERANCE_MS = 2_000;

/** Compares the keys that exist in the cluster. A key that cannot be compared counts as changed. */
export async function compareValues(
  cluster: Exchange,
  data: ImportData,
  exists: NameComparison['exists'],
): Promise<{ readonly changed: KeyTally; readonly unchangedCount: number }> {
  const changed = new KeyTally();
  let unchangedCount = 0;
  for await (const keys of exists === undefined ? [] : groupsOf(data, exists)) {
    const reader = new DatabaseReader(cluster, keys[0]![0]!.db);
    const facts = await reader.factsOf(keys.map(([first]) => first!.key));
    // The leader turns a deadline into a TTL by its own clock.
    const hasDeadline = keys.some((key) => key.at(-1)!.expiresAtMs !== undefined);
    const nowMs = hasDeadline ? await readTime(cluster) : 0;
    const results = await Promise.all(
      keys.map((key, at) => isEqual(reader, key, facts[at], nowMs)),
    );
    for (const [at, [first]] of keys.entries()) {
      if (results[at]!) unchangedCount += 1;
      else changed.add(first!);
    }
  }
  return { changed, unchangedCount };
}

/** The keys of a group are in one database. */
async function* groupsOf(
  data: ImportData,
  isSelected: (place: KeyPlace) => boolean,
): AsyncGenerator<WholeKey[], void> {
  let group: WholeKey[] = [];
  let pieces: KeyPiece[] = [];
  for await (const run of data.read()) {
    for (const piece of run.filter((item) => isSelected(placeOf(item))).map(pieceOf)) {
      pieces.push(piece);
      if (!piece.isLast) continue;
      if (group.length === READ_KEYS || (group[0]?.[0]!.db ?? piece.db) !== piece.db) {
        yield group;
        group = [];
      }
      group.push(pieces);
      pieces = [];
    }
  }
  if (group.length > 0) yield group;
}

function pieceOf(item: ImportItem): KeyPiece {
  if ('leaf' in item) return unpack(item);
  if ('content' in item) return item;
  const { ttlMs, expiresAtMs } = item;
  const content = { type: 'string', value: bytesOfValue(item.value) } as const;
  return { ...placeOf(item), part: 0, isLast: true, ttlMs, expiresAtMs, content };
}

async function isEqual(
  reader: DatabaseReader,
  pieces: WholeKey,
  facts: KeyFacts | undefined,
  nowMs: number,
): Promise<boolean> {
  const last = pieces.at(-1)!;
  const { type } = last.content;
  if (facts?.type !== type || !hasSameExpiry(last, facts, nowMs)) return false;
  // `readKey` does not return the expiries of fields.
  if (pieces.some(({ content }) => hasFieldTtls(content))) return false;
  const expected = pieces.flatMap(({ content }) => elementsOf(content));
  const found: string[] = [];
  try {
    for await (const { content } of readKey(reader, facts)) {
      for (const element of elementsOf(content)) found.push(element);
      if (type !== 'string' && found.length > expected.length) return false;
    }
  } catch (error) {
    if (error instanceof RejectionError || error instanceof UncopyableError) return false;
    throw error;
  }
  if (type === 'string') return found.join('') === expected.join('');
  if (type !== 'list') for (const elements of [found, expected]) elements.sort();
  return found.length === expected.length && found.every((each, at) => each === expected[at]);
}

function hasSameExpiry({ ttlMs, expiresAtMs }: KeyPiece, facts: KeyFacts, nowMs: number): boolean {
  const leftMs = expiresAtMs === undefined ? ttlMs : expiresAtMs - nowMs;
  if (leftMs === undefined || facts.ttlMs === undefined) return leftMs === facts.ttlMs;
  return Math.abs(leftMs - facts.ttlMs) <= DEADLINE_TOLERANCE_MS;
}

function elementsOf({ type, value }: Content): readonly string[] {
  switch (type) {
    case 'string':
      return [value];
    case 'list':
    case 'set':
      return value;
    case 'hash':
      return value.map(([field, text]) => `${field.length} ${field}${text}`);
    case 'zset':
      return value.map(
        ([member, score]) => `${Number(score.replace('inf', 'Infinity'))} ${member}`,
      );
    case 'stream':
      return value.flatMap(describeItem);
  }
}

/** Leaves out the consumers and the times of deliveries, which a snapshot and a server report differently. */
function describeItem(item: StreamItem): string[] {
  switch (item.kind) {
    case 'entry':
      return [JSON.stringify([item.id, item.fields])];
    case 'group':
      return [`group ${item.lastId} ${item.group}`];
    case 'pending':
      return [JSON.stringify([item.id, item.group, item.consumer])];
    case 'counters':
      return [`last ${item.lastId}`];
    case 'consumer':
      return [];
  }
}
