/** Parses the integers among a command's arguments as Redis does. */

import type { ByteString } from '../../codec/byte-string.js';
import { parseI64 } from '../../kv/model/signed.js';
import { CommandError, NOT_AN_INTEGER } from './errors.js';

const SMALL_INTEGER = /^(?:0|-?[1-9][0-9]{0,14})$/;

/** Parses a signed 64-bit integer exactly. */
export function bigIntegerOf(bytes: ByteString, error = NOT_AN_INTEGER): bigint {
  const number = parseI64(bytes);
  if (number === undefined) throw new CommandError(error);
  return number;
}

/** Parses a signed 64-bit integer, and rounds it beyond 2^53. This suits counts and positions. */
export function integerOf(bytes: ByteString, error = NOT_AN_INTEGER): number {
  return SMALL_INTEGER.test(bytes) ? Number(bytes) : Number(bigIntegerOf(bytes, error));
}
