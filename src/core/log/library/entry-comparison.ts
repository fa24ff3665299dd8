/**
 * How servers of the library compare their entries (P14).
 *
 * A program's codecs may change an entry on its way: they drop fields, turn a date into a string, or
 * add a field when they decode. A difference that a codec could cause is therefore no proof of a fork.
 */

import { isObject } from '../../base/json.ts';
import { areEntriesEqual } from '../omnipaxos/model/entry-equality.ts';
import type { EntryComparison } from '../omnipaxos/model/options.ts';
import type { Copy } from './copy-message.ts';
import { entryDigest } from './named/entry-digest.ts';

/** `isEqual` is the program's own equality, if it has one. `copyEntry` applies the storage's codec. */
export function entryComparison<T>(
  isEqual: ((a: T, b: T) => boolean) | undefined,
  copyEntry: Copy<T>,
): EntryComparison<T> {
  const differ = (own: T, arrived: T): boolean => {
    if (isEqual !== undefined) return !isEqual(own, arrived);
    if (areEntriesEqual(own, arrived)) return false;
    // A codec that adds the time or a random id makes an entry differ even from itself.
    const [before, other, after] = [own, arrived, own].map((entry) => copyEntry(entry));
    return contradict(before, other, new Set()) && areEntriesEqual(before, after);
  };
  return { digestOf: entryDigest, isExact: false, differ };
}

/** Whether both have a value of one type in the same place, and those values are not equal. */
function contradict(a: unknown, b: unknown, visited: Set<object>): boolean {
  if (!isObject(a) || !isObject(b)) {
    if (typeof a !== typeof b || typeof a === 'object' || typeof a === 'function') return false;
    // Some codecs store fractions with single precision, and UTF-8 replaces a lone surrogate.
    if (typeof a === 'number' && !(Number.isInteger(a) && Number.isInteger(b)))
      return !Object.is(Math.fround(a), Math.fround(b as number));
    if (typeof a === 'string') return a.toWellFormed() !== (b as string).toWellFormed();
    return a !== b;
  }
  if (ArrayBuffer.isView(a) && ArrayBuffer.isView(b)) return !areEntriesEqual(a, b);
  if (visited.has(a)) return false;
  visited.add(a);
  return Object.keys(a).some((key) => Object.hasOwn(b, key) && contradict(a[key], b[key], visited));
}
