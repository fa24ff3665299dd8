/** What the loops of commands charge the meter. A charge of 1 stands for 10 to 20 ns. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type {
  Hash,
  MemberSet,
  SortedSet,
} from '../../../../../core/store/kv/redis/collections/collection.ts';
import { MAX_FLAT_MEMBERS } from '../../../../../core/store/kv/redis/collections/name-index.ts';
import { copiedBytesOf } from '../../../../../core/store/kv/redis/directory/record.ts';
import type { RedisValue } from '../../../../../core/store/kv/redis/model/effect.ts';
import type { Meter } from '../../model/command.ts';
import type { StringValue } from '../../../../../core/store/kv/model/paged-string.ts';
import { MAX_VALUE_BYTES } from '../../../../../core/base/limits.ts';

/** A collection that is flat while it is small, and has an index of its names otherwise. */
export type Indexable = Hash | MemberSet | SortedSet;

/** One step of an iterator over a collection. */
export const STEP_WORK = 3;
/** One descent of a collection's tree. */
export const SEEK_WORK = 20;
/** The memory of a slot in an array, together with a small object that it refers to. */
export const ITEM_BYTES = 48;

/** The tree of a larger collection does not fit the processor's caches. */
const MAX_CACHED_SIZE = 32_768;

/** Up to this size, the values of a hash are charged like its fields, which saves a pass over them. */
const MAX_ESTIMATED_BYTES = 256 * 1_024;

export function seekWork(size: number): number {
  return size > MAX_CACHED_SIZE ? 2 * SEEK_WORK : SEEK_WORK;
}

/** Looking an element up among `size` others hashes and compares all of its bytes. */
export function lookupWork(element: ByteString, size = 0): number {
  return seekWork(size) + (element.length >>> 3);
}

function hashWork(name: ByteString): number {
  return name.length >>> 4;
}

/**
 * Converting between two forms visits each element of the flat one, and hashes its name. The other
 * elements of a large collection have been charged for when they were added.
 */
export function conversionWork(collection: Indexable): number {
  const { size, storedBytes } = collection;
  const visitWork = Math.min(size, MAX_FLAT_MEMBERS) * SEEK_WORK;
  if (collection.type !== 'hash' || storedBytes <= MAX_ESTIMATED_BYTES || size > MAX_FLAT_MEMBERS)
    return visitWork + Math.floor(storedBytes / 16);
  if (collection.expiries?.endedCount) return visitWork;
  let work = visitWork;
  for (const [field] of collection.entries()) work += hashWork(field);
  return work;
}

/** Comparing or copying bytes runs in native code. */
export function copyWork(length: number): number {
  return 1 + (length >>> 7);
}

/** Returns a string or a range of it as plain bytes, and charges for the copy that a paged one needs. */
export function bytesIn(meter: Meter, value: StringValue, from = 0, to = value.length): ByteString {
  if (typeof value !== 'string') chargeForCopy(meter, to - from);
  return value.slice(from, to);
}

export function chargeForCopy(meter: Meter, length: number): void {
  // A loop may read many shorter strings without keeping any.
  if (length > MAX_VALUE_BYTES) meter.allocate(length);
  meter.charge(length >>> 5);
}

/** Prepares a hash for a command that lists or samples it. Ended fields may still be stored (G59). */
export function withoutEnded(meter: Meter, hash: Hash): Hash {
  const endedCount = hash.expiries?.endedCount ?? 0;
  if (endedCount === 0) return hash;
  meter.charge(endedCount * 3 * SEEK_WORK);
  reserveItems(meter, 3 * Math.min(endedCount, hash.size), 8 * SEEK_WORK);
  return hash.withoutEnded();
}

/** Charges for an array of `count` elements that the caller is about to gather. */
export function reserveItems(meter: Meter, count: number, workEach = STEP_WORK): void {
  meter.allocate(count * ITEM_BYTES);
  meter.charge(count * workEach);
}

/** Counts the copy that a lookup has created, for a command that keeps the values of many keys at once. */
export function held<Value extends RedisValue | undefined>(meter: Meter, value: Value): Value {
  meter.allocate(copiedBytesOf(value));
  return value;
}

/** Charges for sorting `count` strings, or items that hold strings, with `totalBytes` in all. */
export function chargeForSort(meter: Meter, count: number, totalBytes: number): void {
  meter.charge(Math.ceil(Math.log2(count + 1) * (2 * count + totalBytes / 128)));
}
