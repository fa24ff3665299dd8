/** The commands that treat a string as bits. Bit 0 is the most significant bit of the first byte. */

import { readByteString, type ByteString } from '../../../codec/byte-string.js';
import { integerFrom, integerOf, optionOf } from '../../model/arguments.js';
import {
  readCommand,
  writeCommand,
  type Arguments,
  type Command,
  type Context,
} from '../../model/positional.js';
import { CommandError, syntaxError } from '../../model/errors.js';
import type { Reply } from '../../model/reply.js';
import type { Span } from '../common/elements.js';
import { isBackwards, MAX_REDIS_STRING_BYTES, stringSpanOf } from './substrings.js';

const BAD_OFFSET = 'ERR bit offset is not an integer or out of range';
const BYTES_PER_UNIT = 2;
const ONES_IN_BYTE = Uint8Array.from(
  { length: 256 },
  (_, byte) => byte.toString(2).replaceAll('0', '').length,
);

export const BIT_COMMANDS: readonly Command[] = [
  readCommand('getbit', 3, (args, { db }) => {
    const offset = bitOffsetOf(args[2]!);
    return bitAt(db.string(args[1]!) ?? '', offset);
  }),
  writeCommand('setbit', 4, setBit),
  readCommand('bitcount', -2, countBits),
  readCommand('bitpos', -3, findBit),
  writeCommand('bitop', -4, combine, { keys: [2, -1, 1] }),
];

/** Parses an offset in units of `width` bits, and returns it in bits. */
export function bitOffsetOf(bytes: ByteString, width = 1): number {
  const offset = integerFrom(0, bytes, BAD_OFFSET) * width;
  if (offset >= 8 * MAX_REDIS_STRING_BYTES) throw new CommandError(BAD_OFFSET);
  return offset;
}

/** A string is followed by zeros. */
export function byteAt(value: ByteString, position: number): number {
  return position < value.length ? value.charCodeAt(position) : 0;
}

function bitAt(value: ByteString, offset: number): number {
  return (byteAt(value, offset >>> 3) >>> (7 - (offset & 7))) & 1;
}

function setBit(args: Arguments, { db }: Context): Reply {
  const offset = bitOffsetOf(args[2]!);
  if (args[3] !== '0' && args[3] !== '1') {
    throw new CommandError('ERR bit is not an integer or out of range');
  }
  const value = db.string(args[1]!) ?? '';
  const position = offset >>> 3;
  const old = bitAt(value, offset);
  const flipped = old === Number(args[3]) ? 0 : 0x80 >>> (offset & 7);
  if (flipped !== 0 || position >= value.length) {
    db.patch(args[1]!, position, String.fromCharCode(byteAt(value, position) ^ flipped));
  }
  return old;
}

function countBits(args: Arguments, context: Context): Reply {
  const value = context.db.string(args[1]!);
  if (value === undefined) return 0;
  let span: Span = { from: 0, to: 8 * value.length };
  if (args.length === 3 || args.length > 5) throw syntaxError();
  if (args.length > 3) {
    const start = integerOf(args[2]!);
    const end = integerOf(args[3]!);
    if (isBackwards(args)) return 0;
    span = bitSpanOf(value, start, end, unitOf(args[4]));
  }
  context.charge(Math.ceil((span.to - span.from) / 8 / BYTES_PER_UNIT));
  let count = 0;
  let at = span.from;
  for (; at < span.to && (at & 7) !== 0; at++) count += bitAt(value, at);
  for (; at + 8 <= span.to; at += 8) count += ONES_IN_BYTE[value.charCodeAt(at >>> 3)]!;
  for (; at < span.to; at++) count += bitAt(value, at);
  return count;
}

function findBit(args: Arguments, context: Context): Reply {
  const bit = integerOf(args[2]!);
  if (bit !== 0 && bit !== 1) throw new CommandError('ERR The bit argument must be 1 or 0.');
  const value = context.db.string(args[1]!);
  if (value === undefined) return bit === 1 ? -1 : 0;
  if (args.length > 6) throw syntaxError();
  const start = integerOf(args[3] ?? '0');
  const unitBits = unitOf(args[5]);
  const { from, to } = bitSpanOf(value, start, integerOf(args[4] ?? '-1'), unitBits);
  const skippedByte = bit === 1 ? 0 : 0xff;
  let at = from;
  while (at < to && bitAt(value, at) !== bit) {
    at += 1;
    if ((at & 7) === 0) while (at < to && value.charCodeAt(at >>> 3) === skippedByte) at += 8;
  }
  context.charge(Math.ceil((at - from) / 8 / BYTES_PER_UNIT));
  if (at < to) return at;
  // Without an end, the search continues into the zeros that follow the string.
  return bit === 0 && args.length < 5 && from < to ? to : -1;
}

/** Returns the number of bits in the unit of a range. */
function unitOf(bytes: ByteString = 'byte'): number {
  const unit = optionOf(bytes);
  if (unit !== 'byte' && unit !== 'bit') throw syntaxError();
  return unit === 'byte' ? 8 : 1;
}

function bitSpanOf(value: ByteString, start: number, end: number, unitBits: number): Span {
  const { from, to } = stringSpanOf(start, end, (8 * value.length) / unitBits);
  return { from: from * unitBits, to: to * unitBits };
}

function combine(args: Arguments, context: Context): Reply {
  const operation = optionOf(args[1]);
  if (!['and', 'or', 'xor', 'not'].includes(operation)) throw syntaxError();
  if (operation === 'not' && args.length !== 4) {
    throw new CommandError('ERR BITOP NOT must be called with a single source key.');
  }
  const sources = args.slice(3).map((key) => {
    const source = context.db.string(key) ?? '';
    context.charge(Math.ceil(source.length / BYTES_PER_UNIT));
    return source;
  });
  const length = sources.reduce((longest, source) => Math.max(longest, source.length), 0);
  if (length === 0) {
    context.db.delete(args[2]!);
    return 0;
  }
  context.allocate(2 * length);
  const result = new Uint8Array(length);
  if (operation === 'not') result.fill(0xff);
  if (operation === 'and') {
    const shortest = sources.reduce((least, source) => Math.min(least, source.length), length);
    result.fill(0xff, 0, shortest);
  }
  for (const source of sources) applyOperation(operation, result, source);
  context.db.set(args[2]!, readByteString(result));
  return length;
}

/** NOT is an XOR into a result of ones. */
function applyOperation(operation: string, result: Uint8Array, source: ByteString): void {
  const { length } = source;
  if (operation === 'and') for (let at = 0; at < length; at++) result[at]! &= source.charCodeAt(at);
  else if (operation === 'or')
    for (let at = 0; at < length; at++) result[at]! |= source.charCodeAt(at);
  else for (let at = 0; at < length; at++) result[at]! ^= source.charCodeAt(at);
}
