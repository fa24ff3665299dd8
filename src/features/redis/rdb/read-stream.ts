/**
 * Reads a stream. Each version of its encoding adds to the previous one:
 *
 * 1. Redis 5: the entries in nodes, the last id, and the consumer groups.
 * 2. Redis 7.0: the counters of added, deleted and read entries.
 * 3. Redis 7.2: the time at which a consumer was last active.
 * 4. Redis 8.6: the ids of idempotent producers.
 * 5. Redis 8.8: the pending entries that XNACK has released.
 */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { MAX_STREAM_ENTRY_BYTES } from '../../../core/store/kv/model/format-constants.ts';
import type {
  Pending,
  StreamCounters,
  StreamEdit,
} from '../../../core/store/kv/redis/stream/edit.ts';
import { packEntry, type StreamEntry } from '../../../core/store/kv/redis/stream/entry.ts';
import { ID_BYTES, idOf, MIN_ID, type StreamId } from '../../../core/store/kv/redis/stream/id.ts';
import type { Cursor } from './cursor.ts';
import { halvesOf } from './encode.ts';
import { check, ENTRY_HAS_SAME_FIELDS, ENTRY_IS_DELETED } from './format.ts';
import { listpack, nextElement, nextInteger, type Elements } from './packed.ts';
import type { ValueInput } from './value-input.ts';

type Edits = Generator<StreamEdit, void>;
type Delivery = Pick<Pending, 'deliveredMs' | 'deliveryCount'>;

const ENTRY_WORK = 60;
const ITEM_WORK = 4;
const ITEM_BYTES = 48;
const PENDING_WORK = 20;
const PENDING_BYTES = 128;
/** Redis lists a released entry under this consumer too. In omnikv, every entry needs an owner. */
const NO_CONSUMER = '';

/** Yields the groups before the entries, as `Stream.rebuild` does, although they are stored after them. */
export function* readStream(input: ValueInput, version: number): Edits {
  const { cursor } = input;
  const nodeCount = cursor.length();
  const nodesPosition = cursor.position;
  for (let left = 2 * nodeCount; left > 0; left--) cursor.skipString();
  const size = cursor.length();
  const counters = readCounters(input, version, size);
  const groups = new Set<ByteString>();
  for (let left = cursor.length(); left > 0; left--) yield* readGroup(input, version, groups);
  if (version >= 4) skipProducers(input);
  const endPosition = cursor.position;

  cursor.position = nodesPosition;
  let lastId = MIN_ID;
  let entryCount = 0;
  for (let left = nodeCount; left > 0; left--) {
    for (const [id, entry] of readNode(input)) {
      check(id > lastId, 'the entries of a stream are out of order');
      lastId = id;
      entryCount += 1;
      yield { kind: 'streamAdd', entry };
    }
  }
  cursor.position = endPosition;
  const isConsistent = entryCount === size && lastId <= counters.lastId;
  check(isConsistent || input.obstacle !== undefined, 'a stream does not match its counters');
  yield { kind: 'streamCounters', ...counters };
}

function readCounters(input: ValueInput, version: number, size: number): StreamCounters {
  const { cursor } = input;
  const lastId = readId(cursor);
  if (version < 2) return { lastId, addedCount: size, maxDeletedId: MIN_ID };
  // The id of the first entry follows from the entries.
  readId(cursor);
  const maxDeletedId = readId(cursor);
  const addedCount = Math.max(size, counterOf(input, cursor.exactLength()));
  return { lastId, addedCount, maxDeletedId };
}

/** A node stores ids relative to its first one, and omits fields that equal those of its first entry. */
function* readNode(input: ValueInput): Generator<readonly [StreamId, StreamEntry], void> {
  const baseId = input.cursor.string(ID_BYTES);
  check(typeof baseId === 'string' && baseId.length === ID_BYTES, 'a stream has an invalid node');
  const elements = input.packed(listpack);
  if (elements === undefined) return;
  const [baseMs, baseSequence] = halvesOf(baseId);
  const add = (base: bigint): bigint => BigInt.asUintN(64, base + BigInt(nextInteger(elements)));
  const storedCount = Number(nextInteger(elements)) + Number(nextInteger(elements));
  const fields = readItems(input, elements, Number(nextInteger(elements)));
  nextInteger(elements);
  for (let left = storedCount; left > 0; left--) {
    input.cursor.meter.charge(ENTRY_WORK);
    const flags = Number(nextInteger(elements));
    const id = idOf(add(baseMs), add(baseSequence));
    const items =
      (flags & ENTRY_HAS_SAME_FIELDS) === 0
        ? readItems(input, elements, 2 * Number(nextInteger(elements)))
        : interleave(fields, readItems(input, elements, fields.length));
    // The number of elements follows, for reading backwards.
    nextInteger(elements);
    if ((flags & ENTRY_IS_DELETED) !== 0) continue;
    check(items.length > 0, 'an entry of a stream has no fields');
    // Shared fields and compression let a few bytes stand for a large entry.
    const sizeBytes = items.reduce((sum, { length }) => sum + length, 0);
    input.cursor.meter.charge(ITEM_WORK * items.length);
    input.cursor.meter.allocate(sizeBytes);
    const entry = packEntry(id, items);
    input.limit('an entry', entry.length, MAX_STREAM_ENTRY_BYTES);
    yield [id, entry];
  }
  check(elements.next().done === true, 'a node of a stream has a wrong number of entries');
}

function readItems(input: ValueInput, elements: Elements, count: number): ByteString[] {
  const items: ByteString[] = [];
  while (items.length < count) {
    input.cursor.meter.allocate(ITEM_BYTES);
    items.push(input.bytesOf(nextElement(elements)));
  }
  return items;
}

function interleave(fields: readonly ByteString[], values: readonly ByteString[]): ByteString[] {
  const items: ByteString[] = [];
  for (const [at, field] of fields.entries()) items.push(field, values[at]!);
  return items;
}

/** The deliveries of a group precede its consumers, each of which lists the ids that it owns. */
function* readGroup(input: ValueInput, version: number, groups: Set<ByteString>): Edits {
  const { cursor } = input;
  const group = input.name('the name of a group');
  check(!groups.has(group) || input.obstacle !== undefined, 'a stream has the same group twice');
  groups.add(group);
  const lastId = readId(cursor);
  const read = version < 2 ? -1n : BigInt.asIntN(64, cursor.exactLength());
  const readCount = read < 0n ? undefined : counterOf(input, read);
  yield { kind: 'groupPut', group, lastId, readCount };

  const deliveries = readDeliveries(cursor);
  const pendingOf = function* (consumer: ByteString, count: number): Edits {
    for (let left = count; left > 0; left--) {
      const id = cursor.raw(ID_BYTES);
      const delivery = deliveries.get(id);
      check(delivery !== undefined, 'a consumer has an entry that is not pending');
      deliveries.delete(id);
      yield { kind: 'pendingPut', group, consumer, id, ...delivery };
    }
  };
  for (let left = cursor.length(); left > 0; left--) {
    const consumer = input.name('the name of a consumer');
    const seenMs = clamped(cursor.int64());
    if (version >= 3) cursor.skip(8);
    yield { kind: 'consumerPut', group, consumer, seenMs };
    yield* pendingOf(consumer, cursor.length());
  }
  const releasedCount = version < 5 ? 0 : cursor.length();
  if (releasedCount > 0) yield { kind: 'consumerPut', group, consumer: NO_CONSUMER, seenMs: 0 };
  yield* pendingOf(NO_CONSUMER, releasedCount);
  check(deliveries.size === 0, 'a pending entry has no consumer');
}

function readDeliveries(cursor: Cursor): Map<StreamId, Delivery> {
  const deliveries = new Map<StreamId, Delivery>();
  for (let left = cursor.length(); left > 0; left--) {
    cursor.meter.charge(PENDING_WORK);
    cursor.meter.allocate(PENDING_BYTES);
    const id = cursor.raw(ID_BYTES);
    check(id !== MIN_ID && !deliveries.has(id), 'a pending entry has an invalid id');
    const deliveredMs = clamped(cursor.int64());
    deliveries.set(id, { deliveredMs, deliveryCount: clamped(cursor.exactLength()) });
  }
  return deliveries;
}

/** Two settings precede the producers, and two statistics follow them. */
function skipProducers(input: ValueInput): void {
  const { cursor } = input;
  cursor.length();
  cursor.length();
  for (let producers = cursor.length(); producers > 0; producers--) {
    cursor.skipString();
    for (let left = cursor.length(); left > 0; left--) {
      input.loss ??= 'the ids of idempotent producers';
      cursor.skipString();
      readId(cursor);
    }
  }
  cursor.length();
  cursor.length();
}

function readId(cursor: Cursor): StreamId {
  cursor.meter.charge(PENDING_WORK);
  return idOf(cursor.exactLength(), cursor.exactLength());
}

function counterOf(input: ValueInput, counter: bigint): number {
  const { MAX_SAFE_INTEGER } = Number;
  if (counter > MAX_SAFE_INTEGER) input.obstacle ??= `a counter is above ${MAX_SAFE_INTEGER}`;
  return Number(counter);
}

function clamped(number: bigint): number {
  return Math.max(0, Math.min(Number(number), Number.MAX_SAFE_INTEGER));
}
