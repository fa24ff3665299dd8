/** Reduces a key of any size to a digest and its expiries, so that two copies can be compared in little memory. */

import { hash } from 'node:crypto';

import { bytesOfValue } from '../../../core/store/kv/redis/native-keys.ts';
import type {
  Content,
  KeyPiece,
  KeyPlace,
  StreamItem,
  Times,
} from '../../redis/key-readers/key-piece.ts';
import { placeOf, type ImportItem } from './import-data.ts';
import { unpack } from './packed-key.ts';

export interface KeySummary extends KeyPlace, Times {
  /** The sum of the digests of the elements, apart from the fields that expire. */
  readonly digest: number;
  /** The expiring fields of a hash, by the digest of their name and value. */
  readonly fields: ReadonlyMap<number, Times>;
  /** The Unix time at which the key, or the last of its fields, expires. Infinity if there is none. */
  readonly endsAtMs: number;
}

type Runs = AsyncIterable<readonly ImportItem[]> | Iterable<readonly ImportItem[]>;

/** A key that was stored with a TTL instead of a deadline expires later by the delay of its write. */
export const DEADLINE_TOLERANCE_MS = 2_000;
/** An import shortens a TTL that is beyond omnikv's limit, so all TTLs from this length count as equal. */
const CENTURY_MS = 100 * 365 * 86_400_000;
/** The sum of two digests is still an exact number. */
const DIGEST_DIGITS = 13;
const DIGEST_RANGE = 16 ** DIGEST_DIGITS;
const NO_FIELDS: ReadonlyMap<number, Times> = new Map();

/** Yields the summaries of the keys that end in each run. A key without a last piece has none. */
export async function* summariesOf(runs: Runs): AsyncGenerator<readonly KeySummary[], void> {
  let builder = new SummaryBuilder();
  for await (const run of runs) {
    const summaries: KeySummary[] = [];
    for (const piece of run.map(pieceOf)) {
      if (piece.part === 0) builder = new SummaryBuilder();
      builder.add(piece.content);
      if (piece.isLast) summaries.push(builder.finish(piece));
    }
    yield summaries;
  }
}

/** One number for the value of a key as it will be at a Unix time, with the deadlines of its fields. */
export function digestAt({ digest, fields }: KeySummary, timeMs: number): number {
  let sum = digest;
  for (const [field, { expiresAtMs = Infinity }] of fields)
    if (expiresAtMs > timeMs) sum = (sum + digestOf(`${field} ${expiresAtMs}`)) % DIGEST_RANGE;
  return sum;
}

export function isSameDeadline(oneMs: number, otherMs: number, nowMs: number): boolean {
  if (oneMs === Infinity || otherMs === Infinity) return oneMs === otherMs;
  if (Math.min(oneMs, otherMs) > nowMs + CENTURY_MS) return true;
  return Math.abs(oneMs - otherMs) <= DEADLINE_TOLERANCE_MS;
}

class SummaryBuilder {
  #digest = 0;
  #lastingCount = 0;
  #fields: Map<number, Times> | undefined;
  #lastFieldEndMs = 0;

  add({ type, value }: Content): void {
    switch (type) {
      case 'string':
        this.#add(`string ${value}`);
        break;
      case 'list':
        for (const item of value) this.#add(`list ${this.#lastingCount} ${item}`);
        break;
      case 'set':
        for (const member of value) this.#add(`set ${member}`);
        break;
      case 'zset':
        for (const [member, score] of value)
          this.#add(`zset ${Number(score.replace('inf', 'Infinity'))} ${member}`);
        break;
      case 'hash':
        for (const [name, text, times] of value)
          this.#add(`hash ${name.length} ${name}${text}`, times);
        break;
      case 'stream':
        for (const text of value.flatMap(describeItem)) this.#add(text);
    }
  }

  finish({ db, key, ttlMs, expiresAtMs }: KeyPiece): KeySummary {
    const contentEndMs = this.#lastingCount > 0 ? Infinity : this.#lastFieldEndMs;
    const endsAtMs = Math.min(expiresAtMs ?? Infinity, contentEndMs);
    const fields = this.#fields ?? NO_FIELDS;
    return { db, key, ttlMs, expiresAtMs, digest: this.#digest, fields, endsAtMs };
  }

  #add(element: string, times?: Times): void {
    if (times === undefined) {
      this.#digest = (this.#digest + digestOf(element)) % DIGEST_RANGE;
      this.#lastingCount += 1;
      return;
    }
    (this.#fields ??= new Map()).set(digestOf(element), times);
    this.#lastFieldEndMs = Math.max(this.#lastFieldEndMs, times.expiresAtMs ?? Infinity);
  }
}

function digestOf(text: string): number {
  return Number.parseInt(hash('sha256', text).slice(0, DIGEST_DIGITS), 16);
}

function pieceOf(item: ImportItem): KeyPiece {
  if ('leaf' in item) return unpack(item);
  if ('content' in item) return item;
  const { ttlMs, expiresAtMs } = item;
  const content = { type: 'string', value: bytesOfValue(item.value) } as const;
  return { ...placeOf(item), part: 0, isLast: true, ttlMs, expiresAtMs, content };
}

/** Leaves out the consumers and the times of deliveries, which a snapshot and a server report differently. */
function describeItem(item: StreamItem): string[] {
  switch (item.kind) {
    case 'entry':
      return [JSON.stringify([item.id, item.fields])];
    case 'group':
      return [`group ${item.lastId} ${item.group}`];
    case 'pending':
      return [JSON.stringify([item.id, item.group, item.consumer, item.deliveryCount])];
    case 'counters':
      return [`last ${item.lastId}`];
    case 'consumer':
      return [];
  }
}
