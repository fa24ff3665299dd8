/** Converts between the bytes of Redis and the keys, values and TTLs of the store. */

import { Buffer } from 'node:buffer';

import { MAX_TTL_MS } from '../../kv/model/format-constants.js';
import { MAX_I64, MIN_I64, parseI64 } from '../../kv/model/signed.js';
import { parseU64, type Value } from '../../kv/model/value.js';
import { MAX_KEY_BYTES, MAX_VALUE_BYTES } from '../../limits.js';
import { bytesOfText, textOfBytes, type ByteString } from '../../codec/byte-string.js';
import { CommandError, LimitError, NOT_AN_INTEGER } from '../../keyspace/model/errors.js';

const DIGIT_0 = 0x30;
const DIGIT_9 = 0x39;

export function keyOf(bytes: ByteString): string {
  if (bytes.length === 0 || bytes.length > MAX_KEY_BYTES) {
    throw new LimitError(`a key in omnikv has 1 to ${MAX_KEY_BYTES} bytes, not ${bytes.length}`);
  }
  const key = textOfBytes(bytes);
  if (key === undefined) throw new LimitError('a key in omnikv must be valid UTF-8');
  return key;
}

/**
 * Canonical digits become a number and other UTF-8 becomes a string, so that omnikv's own clients
 * can work with them. Every value reads back as the same bytes.
 */
export function valueOf(bytes: ByteString): Value {
  checkValueSize(bytes.length);
  const first = bytes.charCodeAt(0);
  const number = first >= DIGIT_0 && first <= DIGIT_9 ? parseU64(bytes) : undefined;
  if (number !== undefined) return { kind: 'u64', value: number };
  const text = textOfBytes(bytes);
  if (text !== undefined) return { kind: 'text', value: text };
  return { kind: 'bytes', value: Buffer.from(bytes, 'latin1') };
}

export function checkValueSize(sizeBytes: number): void {
  if (sizeBytes <= MAX_VALUE_BYTES) return;
  throw new LimitError(`a value in omnikv has at most ${MAX_VALUE_BYTES} bytes, not ${sizeBytes}`);
}

export function bytesOf(value: Value): ByteString {
  if (value.kind === 'text') return bytesOfText(value.value);
  if (value.kind === 'u64') return value.value.toString();
  const { buffer, byteOffset, byteLength } = value.value;
  return Buffer.from(buffer, byteOffset, byteLength).toString('latin1');
}

export function integerOf(bytes: ByteString): bigint {
  const number = parseI64(bytes);
  if (number === undefined) throw new CommandError(NOT_AN_INTEGER);
  return number;
}

/** How a command states an expiry. */
export interface TimeFormat {
  readonly unitMs: bigint;
  readonly isAbsolute: boolean;
}

export const SECONDS: TimeFormat = { unitMs: 1_000n, isAbsolute: false };
export const MILLISECONDS: TimeFormat = { unitMs: 1n, isAbsolute: false };
export const UNIX_SECONDS: TimeFormat = { unitMs: 1_000n, isAbsolute: true };
export const UNIX_MILLISECONDS: TimeFormat = { unitMs: 1n, isAbsolute: true };

/**
 * Returns the TTL in ms, or 0 if the time has passed. The cluster has no wall clock, so an absolute
 * time is converted here, once.
 */
export function ttlOf(time: bigint, format: TimeFormat, command: string): number {
  const nowMs = BigInt(Date.now());
  const timeMs = time * format.unitMs;
  const deadlineMs = format.isAbsolute ? timeMs : nowMs + timeMs;
  if (timeMs < MIN_I64 || deadlineMs > MAX_I64) throw invalidExpireTime(command);
  const ttlMs = Number(deadlineMs - nowMs);
  if (ttlMs > MAX_TTL_MS) throw new LimitError('a TTL in omnikv is at most 3650 days');
  return Math.max(0, ttlMs);
}

/** Like `ttlOf`, for SET and its relatives, which accept only positive numbers. */
export function positiveTtlOf(bytes: ByteString, format: TimeFormat, command: string): number {
  const time = integerOf(bytes);
  if (time <= 0n) throw invalidExpireTime(command);
  return ttlOf(time, format, command);
}

function invalidExpireTime(command: string): CommandError {
  return new CommandError(`ERR invalid expire time in '${command}' command`);
}
