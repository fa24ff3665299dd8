/** Parses the ids, ranges, counters and names among the arguments of stream commands. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import { MAX_REDIS_KEY_BYTES } from '../../../../../core/store/kv/model/format-constants.ts';
import {
  MAX_ID,
  MIN_ID,
  idOf,
  nextId,
  previousId,
  type StreamId,
} from '../../../../../core/store/kv/redis/stream/id.ts';
import { CommandError, DiscardError, asCString } from '../../model/errors.ts';

const MAX_U64 = 2n ** 64n - 1n;
const MAX_ID_LENGTH = 127;
const SMALL_NUMBER = /^[0-9]{1,15}$/;
/** Redis falls back to C's `strtoull`, which accepts leading white space, a sign and zeros. */
const C_NUMBER = /^[ \t-\r]*([+-]?)([0-9]+)$/;
const NEGATIVE_I64 = /^-[1-9]/;

/** Parses `MS-SEQUENCE` or `MS`. Returns undefined for anything else. */
export function parseId(
  text: ByteString,
  missingSequence: number | bigint = 0,
): StreamId | undefined {
  if (text.length > MAX_ID_LENGTH) return undefined;
  const id = text.includes('\0') ? asCString(text) : text;
  const dash = id.indexOf('-');
  const ms = parseHalf(dash < 0 ? id : id.slice(0, dash));
  const sequence = dash < 0 ? missingSequence : parseHalf(id.slice(dash + 1));
  return ms === undefined || sequence === undefined ? undefined : idOf(ms, sequence);
}

function parseHalf(text: string): number | bigint | undefined {
  if (SMALL_NUMBER.test(text)) return Number(text);
  const [, sign, digits] = C_NUMBER.exec(text) ?? [];
  if (digits === undefined) return undefined;
  const number = BigInt(digits);
  if (number > MAX_U64 || (NEGATIVE_I64.test(text) && number <= 2n ** 63n)) return undefined;
  return sign === '-' ? BigInt.asUintN(64, -number) : number;
}

export function idArgument(text: ByteString, missingSequence?: number | bigint): StreamId {
  const id = parseId(text, missingSequence);
  if (id !== undefined) return id;
  throw new CommandError('ERR Invalid stream ID specified as stream command argument');
}

/** Also accepts `-` and `+`, the lowest and the highest id. */
export function boundArgument(text: ByteString, missingSequence?: number | bigint): StreamId {
  if (text === '-') return MIN_ID;
  return text === '+' ? MAX_ID : idArgument(text, missingSequence);
}

/** Returns the first id of a range. An argument that begins with `(` is exclusive. */
export function startArgument(text: ByteString): StreamId {
  if (!isExclusive(text)) return boundArgument(text);
  const id = nextId(idArgument(text.slice(1)));
  if (id === undefined) throw new CommandError('ERR invalid start ID for the interval');
  return id;
}

/** Returns the last id of a range. */
export function endArgument(text: ByteString): StreamId {
  if (!isExclusive(text)) return boundArgument(text, MAX_U64);
  const id = previousId(idArgument(text.slice(1), MAX_U64));
  if (id === undefined) throw new CommandError('ERR invalid end ID for the interval');
  return id;
}

function isExclusive(text: ByteString): boolean {
  return text.length > 1 && text.startsWith('(');
}

/** Checks a counter that is about to be stored. Redis allows 63 bits. */
export function storedCounter(counter: number): number {
  if (counter <= Number.MAX_SAFE_INTEGER) return counter;
  throw new DiscardError(`ERR a counter of a stream is at most ${Number.MAX_SAFE_INTEGER}`);
}

/** Checks the name of a group or consumer that is about to be stored. */
export function storedName(name: ByteString): ByteString {
  if (name.length <= MAX_REDIS_KEY_BYTES) return name;
  throw new DiscardError(
    `ERR the name of a group or consumer has at most ${MAX_REDIS_KEY_BYTES} bytes`,
  );
}
