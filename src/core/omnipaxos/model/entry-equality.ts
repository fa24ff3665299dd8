/**
 * Structural equality of two log entries.
 *
 * Servers compare decided entries that they both have, and a difference stops them, so entries must
 * be compared by content. Covers what entries are made of: primitives, bigint, bytes, arrays and
 * plain objects. Owners with other types give `build` an equality of their own.
 */

import { hasEqualBytes } from '../../bytes.js';

export function areEntriesEqual(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  if (a instanceof Uint8Array || b instanceof Uint8Array) {
    return a instanceof Uint8Array && b instanceof Uint8Array && hasEqualBytes(a, b);
  }
  if (Array.isArray(a) !== Array.isArray(b)) return false;
  const keys = Object.keys(a);
  return (
    keys.length === Object.keys(b).length &&
    keys.every(
      (key) =>
        Object.hasOwn(b, key) &&
        areEntriesEqual((a as Record<string, unknown>)[key], (b as Record<string, unknown>)[key]),
    )
  );
}
