/**
 * When a key or a ticket (a holder or waiter of a lock) expires.
 *
 * Deadlines are in log time: milliseconds that start at 0 and advance only with clock entries,
 * which the leader appends to the log. Every replica therefore removes a key at the same index
 * (V1). A TTL starts with the first clock entry after the write (V2), because the log time at the
 * write itself may be hours old.
 */

import type { ByteReader } from '../../../base/codec/byte-reader.ts';
import type { ByteWriter } from '../../../base/codec/byte-writer.ts';
import { DecodeFailure } from '../../../base/codec/decode-failure.ts';
import { MAX_LONG_TTL_MS, MAX_TTL_MS } from './format-constants.ts';
import type { Violation } from './validate.ts';

/**
 * One number, because a store has one for each of millions of keys. 0 means no expiry. A negative
 * number is a TTL that waits for the next clock entry. A positive number is a deadline.
 */
export type Expiry = number;

export const NO_EXPIRY: Expiry = 0;

/** An expiry, with the absolute time that a Redis command gave for it. */
export interface Lifetime {
  readonly expiry: Expiry;
  /** The Unix time in ms. Replies show it, but it never decides whether the key exists (V16). */
  readonly unixMs?: number | undefined;
}

export const ENDLESS: Lifetime = { expiry: NO_EXPIRY };

/** What a write does to a key's expiry: set a TTL in ms, keep it, or (undefined) remove it. */
export type TtlChange = number | 'keep' | undefined;

export function expiryOfTtl(ttlMs: number | undefined): Expiry {
  return ttlMs === undefined ? NO_EXPIRY : -ttlMs;
}

/** The comparison is strict: log time is rounded down, and a key must never expire early. */
export function isDue(expiry: Expiry, nowMs: number): boolean {
  return expiry > 0 && expiry < nowMs;
}

/** The remaining time, at least 1 ms while the key exists; undefined if it does not expire. */
export function timeLeftMs(expiry: Expiry, nowMs: number): number | undefined {
  if (expiry === NO_EXPIRY) return undefined;
  return expiry < 0 ? -expiry : Math.max(1, expiry - nowMs);
}

/**
 * The time that a Redis command gave differs from the deadline by the delay of the write. A larger
 * difference means that a clock was wrong or has stopped, and then the deadline counts (V16).
 */
const MAX_DRIFT_MS = 10_000;

/** The Unix time that a copy gets for an expiry. `logMs` and `wallMs` are the same moment. */
export function unixDeadlineOf(
  { expiry, unixMs }: Lifetime,
  logMs: number,
  wallMs: number,
): number {
  const deadlineMs = Math.floor(wallMs) + timeLeftMs(expiry, logMs)!;
  // A TTL that has not started has no deadline to compare with.
  const isGiven =
    unixMs !== undefined && (expiry < 0 || Math.abs(unixMs - deadlineMs) <= MAX_DRIFT_MS);
  return isGiven ? unixMs : deadlineMs;
}

/** Whether the TTL needs feature level 5. */
export function isLongTtl(ttl: TtlChange): boolean {
  return typeof ttl === 'number' && ttl > MAX_TTL_MS && ttl <= MAX_LONG_TTL_MS;
}

export function checkTtl(ttl: TtlChange): Violation | undefined {
  if (ttl === undefined || ttl === 'keep') return undefined;
  if (Number.isInteger(ttl) && ttl >= 1 && ttl <= MAX_TTL_MS) return undefined;
  return {
    code: 'OMNIKV_USAGE',
    message: `a TTL is a whole number of milliseconds from 1 to ${MAX_TTL_MS} (ten years), not ${ttl}`,
  };
}

/** The encoding is 0 for no TTL, or else the TTL. */
export function writeTtl(writer: ByteWriter, ttlMs: number | undefined): void {
  writer.uint(ttlMs ?? 0);
}

export function readTtl(reader: ByteReader, maxMs = MAX_TTL_MS): number | undefined {
  const ttlMs = reader.uintUpTo(maxMs, 'TTL');
  return ttlMs === 0 ? undefined : ttlMs;
}

export function writeExpiry(writer: ByteWriter, expiry: Expiry): void {
  writer.bool(expiry < 0);
  writer.uint(Math.abs(expiry));
}

export function readExpiry(reader: ByteReader): Expiry {
  if (!reader.bool()) return reader.uint();
  const ttlMs = readTtl(reader, MAX_LONG_TTL_MS);
  if (ttlMs === undefined) throw new DecodeFailure('a TTL of 0');
  return expiryOfTtl(ttlMs);
}
