/**
 * Executes the statements into which the Redis gateway of release 0.2.0 translated its commands.
 *
 * A node meets them only in old logs, such as `test/fixtures/statements-3.txt`. Their results must
 * never change, or an old log would replay to another state.
 */

import { hasEqualBytes } from '../../../base/bytes.ts';
import { timeLeftMs } from '../model/expiry.ts';
import { MAX_TTL_MS } from '../model/format-constants.ts';
import type { KeySpace } from '../model/key-space.ts';
import { isI64, parseI64 } from '../model/signed.ts';
import { isEqualValue, type Value } from '../model/value.ts';
import type { Guard } from './guard.ts';
import type { Add, Copy, Prolong } from './redis-statements.ts';

const MAX_I64_LENGTH = 20;

const encoder = new TextEncoder();

/** The members of `StatementReply` that these statements return. */
type OldReply =
  | {
      readonly kind: 'guarded';
      readonly isMet: boolean;
      readonly exists: boolean;
      readonly ttlMs: number | undefined;
    }
  | { readonly kind: 'integer'; readonly value: bigint }
  | { readonly kind: 'stored'; readonly version: number }
  | { readonly kind: 'touched'; readonly exists: boolean }
  | { readonly kind: 'conditionFailed'; readonly actual: undefined }
  | { readonly kind: 'notANumber' | 'overflow' | 'underflow' };

const ZERO: Value = { kind: 'u64', value: 0n };

/** `index` is that of the log entry, and `nowMs` is the replicated time. */
export function executeOldStatement(
  keys: KeySpace,
  statement: Guard | Add | Copy | Prolong,
  index: number,
  nowMs: number,
): OldReply {
  switch (statement.kind) {
    case 'guard':
      return guard(keys, statement, nowMs);
    case 'add':
      return add(keys, statement, index);
    case 'copy': {
      const source = keys.get(statement.from);
      if (source === undefined) return { kind: 'conditionFailed', actual: undefined };
      keys.set(statement.key, source.value, index, ttlOf(keys, statement.from, nowMs));
      return { kind: 'stored', version: index };
    }
    case 'prolong': {
      const ttlMs = ttlOf(keys, statement.key, nowMs);
      const longerMs = ttlMs && Math.min(ttlMs + statement.byMs, Math.max(ttlMs, MAX_TTL_MS));
      return { kind: 'touched', exists: keys.touch(statement.key, longerMs) };
    }
  }
}

function guard(keys: KeySpace, { key, test, isNegated }: Guard, nowMs: number): OldReply {
  const actual = keys.get(key);
  const exists = actual !== undefined;
  const ttlMs = ttlOf(keys, key, nowMs);
  let passes = exists;
  if (test.kind === 'sameBytes') passes = exists && hasSameBytes(actual.value, test.value);
  else if (test.kind === 'expiresWithin') passes = ttlMs !== undefined && ttlMs <= test.ms;
  const shownMs = ttlMs && Math.min(ttlMs, MAX_TTL_MS);
  return { kind: 'guarded', isMet: passes !== isNegated, exists, ttlMs: shownMs };
}

function add(keys: KeySpace, { key, by }: Add, index: number): OldReply {
  const old = i64OfValue(keys.get(key)?.value ?? ZERO);
  if (old === undefined) return { kind: 'notANumber' };
  const value = old + by;
  if (!isI64(value)) return { kind: value < 0n ? 'underflow' : 'overflow' };
  keys.set(key, valueOfI64(value), index, 'keep');
  return { kind: 'integer', value };
}

function ttlOf(keys: KeySpace, key: string, nowMs: number): number | undefined {
  return timeLeftMs(keys.expiryOf(key), nowMs);
}

/**
 * The signed 64-bit integer that a value of any kind spells, or undefined if it spells none. For Redis,
 * the number 5 and the string "5" are the same.
 */
function i64OfValue({ kind, value }: Value): bigint | undefined {
  if (kind === 'u64') return isI64(value) ? value : undefined;
  if (value.length > MAX_I64_LENGTH) return undefined;
  return parseI64(kind === 'text' ? value : String.fromCharCode(...value));
}

/** A negative integer is stored as a string, because the store's numbers are unsigned. */
function valueOfI64(number: bigint): Value {
  return number < 0n ? { kind: 'text', value: number.toString() } : { kind: 'u64', value: number };
}

/** Compares a number by its decimal digits, and a string by its UTF-8. */
function hasSameBytes(a: Value, b: Value): boolean {
  return a.kind === b.kind ? isEqualValue(a, b) : hasEqualBytes(bytesOf(a), bytesOf(b));
}

function bytesOf({ kind, value }: Value): Uint8Array {
  return kind === 'bytes' ? value : encoder.encode(value.toString());
}
