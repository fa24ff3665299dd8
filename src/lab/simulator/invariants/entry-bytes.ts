/**
 * Compares log entries. These checks run after every event, so identity is tried before the bytes.
 */

import { hasEqualBytes, hexOf } from '../../../core/base/bytes.ts';

export function areBytesEqual(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === b || (a !== undefined && b !== undefined && hasEqualBytes(a, b));
}

/** Describes an entry by its length and first bytes, for error messages. */
export function describeEntry(entry: Uint8Array | undefined): string {
  if (entry === undefined) return 'nothing';
  return `${entry.length} bytes 0x${hexOf(entry.subarray(0, 24))}${entry.length > 24 ? '…' : ''}`;
}
