/**
 * Structural equality of two log entries.
 *
 * Servers compare the decided entries that they both have, and stop if they differ, so entries must
 * be compared by content. This covers primitives, bytes, arrays, dates, maps, sets and the
 * enumerable fields of other objects. A program whose entries have private state passes its own
 * equality function to `build`.
 */

import { hasEqualBytes, isBytes } from '../../../base/bytes.ts';

/** The pairs of objects already visited. This ends the recursion for cyclic entries. */
type Visited = Map<object, Set<object>>;

export function areEntriesEqual(a: unknown, b: unknown): boolean {
  return areEqual(a, b, undefined);
}

function areEqual(a: unknown, b: unknown, known: Visited | undefined): boolean {
  if (Object.is(a, b)) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  if (isBytes(a) || isBytes(b)) return isBytes(a) && isBytes(b) && hasEqualBytes(a, b);
  if (Array.isArray(a) !== Array.isArray(b)) return false;
  const visited = known ?? new Map<object, Set<object>>();
  const partners = visited.get(a) ?? new Set();
  if (partners.has(b)) return true;
  visited.set(a, partners.add(b));
  if (tagOf(a) === tagOf(b) && !areEqual(contentOf(a), contentOf(b), visited)) return false;
  const keys = Object.keys(a);
  return (
    keys.length === Object.keys(b).length &&
    keys.every(
      (key) => Object.hasOwn(b, key) && areEqual(Reflect.get(a, key), Reflect.get(b, key), visited),
    )
  );
}

function tagOf(value: object): string {
  return Object.prototype.toString.call(value);
}

/** The state that a built-in object keeps outside its fields. */
function contentOf(value: object): unknown {
  switch (tagOf(value)) {
    case '[object Date]':
      return value.valueOf();
    case '[object Map]':
    case '[object Set]':
      return [...(value as Iterable<unknown>)];
    case '[object ArrayBuffer]':
      return new Uint8Array(value as ArrayBuffer);
    case '[object DataView]': {
      const { buffer, byteOffset, byteLength } = value as DataView;
      return new Uint8Array(buffer, byteOffset, byteLength);
    }
    default:
      return undefined;
  }
}
