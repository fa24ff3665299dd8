/** Converts the times in commands to TTLs. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import { MAX_FIELD_UNIX_MS } from '../../../../../core/store/kv/model/format-constants.ts';
import { isI64 } from '../../../../../core/store/kv/model/signed.ts';
import { integerOf } from '../../model/arguments.ts';
import type { Ttl } from '../../model/command.ts';
import { CommandError } from '../../model/errors.ts';

/** How a command states an expiry. */
export interface TimeFormat {
  readonly unitMs: number;
  readonly isAbsolute: boolean;
}

export const SECONDS: TimeFormat = { unitMs: 1_000, isAbsolute: false };
export const MILLISECONDS: TimeFormat = { unitMs: 1, isAbsolute: false };
export const UNIX_SECONDS: TimeFormat = { unitMs: 1_000, isAbsolute: true };
export const UNIX_MILLISECONDS: TimeFormat = { unitMs: 1, isAbsolute: true };

/** Returns the TTL, which is 0 ms or less if the time has passed. */
export function ttlOf(
  bytes: ByteString,
  { unitMs, isAbsolute }: TimeFormat,
  wallMs: number,
  command: string,
): Ttl {
  const timeMs = integerOf(bytes) * unitMs;
  if (!Number.isSafeInteger(timeMs)) {
    const exactMs = BigInt(bytes) * BigInt(unitMs);
    const deadlineMs = isAbsolute ? exactMs : exactMs + BigInt(Math.floor(wallMs));
    if (!isI64(exactMs) || !isI64(deadlineMs)) throw invalidExpireTime(command);
  }
  return {
    ms: isAbsolute ? timeMs - Math.floor(wallMs) : timeMs,
    unixMs: isAbsolute ? timeMs : undefined,
  };
}

/** Like `ttlOf`, for SET and its relatives, which accept only positive numbers. */
export function positiveTtlOf(
  bytes: ByteString,
  format: TimeFormat,
  wallMs: number,
  command: string,
): Ttl {
  if (integerOf(bytes) <= 0) throw invalidExpireTime(command);
  return ttlOf(bytes, format, wallMs, command);
}

/** Like `ttlOf`, for the field of a hash. */
export function fieldTtlOf(
  bytes: ByteString,
  format: TimeFormat,
  wallMs: number,
  command: string,
): Ttl {
  if (integerOf(bytes) < 0) throw new CommandError('ERR invalid expire time, must be >= 0');
  const ttl = ttlOf(bytes, format, wallMs, command);
  if (Math.floor(wallMs) + ttl.ms > MAX_FIELD_UNIX_MS) throw invalidExpireTime(command);
  return ttl;
}

/** The inverse of `ttlOf`, which the caller must round. */
export function timeOf({ ms, unixMs }: Ttl, format: TimeFormat, wallMs: number): number {
  return (format.isAbsolute ? (unixMs ?? ms + Math.floor(wallMs)) : ms) / format.unitMs;
}

function invalidExpireTime(command: string): CommandError {
  return new CommandError(`ERR invalid expire time in '${command}' command`);
}
