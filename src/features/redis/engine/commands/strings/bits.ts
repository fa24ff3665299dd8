/** The commands that treat a string as bits. Bit 0 is the most significant bit of the first byte. */

import {
  fastViewOf,
  readByteString,
  writeByteString,
  type ByteString,
} from '../../../../../core/base/codec/byte-string.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { integerFrom, integerOf, optionOf } from '../../model/arguments.ts';
import { readCommand, writeCommand, type Command, type Context } from '../../model/command.ts';
import { CommandError, syntaxError } from '../../model/errors.ts';
import type { Reply } from '../../model/reply.ts';
import type { Span } from '../common/elements.ts';
import { held } from '../common/costs.ts';
import { deleteKey } from '../common/events.ts';
import { indexesOf, MAX_REDIS_STRING_BYTES, stringSpanOf } from './substrings.ts';
import type { StringValue } from '../../../../../core/store/kv/model/paged-string.ts';

const BAD_OFFSET = 'ERR bit offset is not an integer or out of range';
const BYTES_PER_WORK = 2;
/** A pass reads a long string in pieces of this size, so it never copies the whole. */
const PIECE_BYTES = 8 * 1_024;
/** A pass copies each piece here, to handle four bytes at a time. */
const words = new Int32Array(PIECE_BYTES / 4);
const wordBytes = fastViewOf(new Uint8Array(words.buffer));

export const BIT_COMMANDS: readonly Command[] = [
  readCommand('getbit', 3, getBit, { hints: ['fast'] }),
  writeCommand('setbit', 4, setBit, { hints: ['denyoom'] }),
  readCommand('bitcount', -2, countBits),
  readCommand('bitpos', -3, findBit),
  writeCommand('bitop', -4, combine, {
    keys: [2, -1, 1],
    hints: ['denyoom', 'OW update', 'RO access'],
  }),
];

/** Parses an offset in units of `width` bits, and returns it in bits. */
export function bitOffsetOf(bytes: ByteString, width = 1): number {
  const offset = integerFrom(0, bytes, BAD_OFFSET) * width;
  if (offset >= 8 * MAX_REDIS_STRING_BYTES) throw new CommandError(BAD_OFFSET);
  return offset;
}

/** A string is followed by zeros. */
export function byteAt(value: StringValue, position: number): number {
  return position < value.length ? value.charCodeAt(position) : 0;
}

function bitAt(value: StringValue, offset: number): number {
  return (byteAt(value, offset >>> 3) >>> (7 - (offset & 7))) & 1;
}

/** GETBIT key offset */
function getBit(args: ArgumentCursor, { db }: Context): Reply {
  const key = args.next();
  const offset = bitOffsetOf(args.next());
  return bitAt(db.stringView(key) ?? '', offset);
}

/** SETBIT key offset (0 | 1) */
function setBit(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const offset = bitOffsetOf(args.next());
  const bit = args.next();
  if (bit !== '0' && bit !== '1') {
    throw new CommandError('ERR bit is not an integer or out of range');
  }
  const value = context.db.stringView(key) ?? '';
  const position = offset >>> 3;
  const old = bitAt(value, offset);
  const flipped = old === Number(bit) ? 0 : 0x80 >>> (offset & 7);
  if (flipped !== 0 || position >= value.length) {
    context.db.patch(key, position, String.fromCharCode(byteAt(value, position) ^ flipped));
    context.notify('string', 'setbit', key);
  }
  return old;
}

/** BITCOUNT key [start end [BYTE | BIT]] */
function countBits(args: ArgumentCursor, context: Context): Reply {
  const value = context.db.stringView(args.next());
  if (value === undefined) return 0;
  let span: Span = { from: 0, to: 8 * value.length };
  if (args.left === 1 || args.left > 3) throw syntaxError();
  if (args.hasNext()) {
    const { start, end, isBackwards } = indexesOf(args);
    if (isBackwards) return 0;
    span = bitSpanOf(value, start, end, unitOf(args.optional()));
  }
  context.charge(Math.ceil((span.to - span.from) / 8 / BYTES_PER_WORK));
  let count = 0;
  let at = span.from;
  for (; at < span.to && (at & 7) !== 0; at++) count += bitAt(value, at);
  for (const length of piecesOf(value, at >>> 3, span.to >>> 3, 0)) {
    count += onesInWords(length);
    at += 8 * length;
  }
  for (; at < span.to; at++) count += bitAt(value, at);
  return count;
}

/** Counts the bits in the words of a piece, in pairs, nibbles and bytes at once. */
function onesInWords(length: number): number {
  let count = 0;
  for (let at = 0; 4 * at < length; at++) {
    const pairs = (words[at]! - ((words[at]! >>> 1) & 0x5555_5555)) | 0;
    const nibbles = (pairs & 0x3333_3333) + ((pairs >>> 2) & 0x3333_3333);
    count += Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f_0f0f, 0x0101_0101) >>> 24;
  }
  return count;
}

/** Copies each piece of a range into `words`, fills up its last word, and yields its length. */
function* piecesOf(
  value: StringValue,
  from: number,
  to: number,
  filler: number,
): Generator<number> {
  for (let at = from; at < to; at += PIECE_BYTES) {
    const end = Math.min(to, at + PIECE_BYTES);
    const piece = typeof value === 'string' ? value.slice(at, end) : value.view(at, end);
    if (typeof piece === 'string') writeByteString(piece, wordBytes, 0);
    else wordBytes.set(piece);
    for (let rest = piece.length; rest % 4 !== 0; rest++) wordBytes[rest] = filler;
    yield piece.length;
  }
}

/** How many bytes at the start of a range equal this one. */
function runLengthOf(byte: number, value: StringValue, from: number, to: number): number {
  const word = Math.imul(byte, 0x0101_0101);
  let runLength = 0;
  for (const length of piecesOf(value, from, to, byte)) {
    let at = 4 * countWords(word, length);
    while (at < length && wordBytes[at] === byte) at++;
    if (at < length) return runLength + at;
    runLength += length;
  }
  return runLength;
}

/** How many words at the start of a piece equal this one. */
function countWords(word: number, length: number): number {
  let at = 0;
  while (4 * at < length && words[at] === word) at++;
  return at;
}

/** BITPOS key (0 | 1) [start [end [BYTE | BIT]]] */
function findBit(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const bit = args.integer();
  if (bit !== 0 && bit !== 1) throw new CommandError('ERR The bit argument must be 1 or 0.');
  const value = context.db.stringView(key);
  if (value === undefined) return bit === 1 ? -1 : 0;
  if (args.left > 3) throw syntaxError();
  const start = integerOf(args.optional() ?? '0');
  const end = args.optional();
  const unitBits = unitOf(args.optional());
  const { from, to } = bitSpanOf(value, start, integerOf(end ?? '-1'), unitBits);
  const skippedByte = bit === 1 ? 0 : 0xff;
  let at = from;
  while (at < to && bitAt(value, at) !== bit) {
    at += 1;
    if ((at & 7) === 0) at += 8 * runLengthOf(skippedByte, value, at >>> 3, to >>> 3);
  }
  context.charge(Math.ceil((at - from) / 8 / BYTES_PER_WORK));
  if (at < to) return at;
  // Without an end, the search continues into the zeros that follow the string.
  return bit === 0 && end === undefined && from < to ? to : -1;
}

/** Returns the number of bits in the unit of a range. */
function unitOf(bytes: ByteString = 'byte'): number {
  const unit = optionOf(bytes);
  if (unit !== 'byte' && unit !== 'bit') throw syntaxError();
  return unit === 'byte' ? 8 : 1;
}

function bitSpanOf(value: StringValue, start: number, end: number, unitBits: number): Span {
  const { from, to } = stringSpanOf(start, end, (8 * value.length) / unitBits);
  return { from: from * unitBits, to: to * unitBits };
}

/** BITOP (AND | OR | XOR | NOT) destkey key [key ...] */
function combine(args: ArgumentCursor, context: Context): Reply {
  const operation = args.oneOf(['and', 'or', 'xor', 'not']);
  const target = args.next();
  if (operation === 'not' && args.left !== 1) {
    throw new CommandError('ERR BITOP NOT must be called with a single source key.');
  }
  const sources = args.rest().map((key) => {
    const source = held(context, context.db.stringView(key) ?? '');
    context.charge(Math.ceil(source.length / BYTES_PER_WORK));
    return source;
  });
  const length = sources.reduce((longest, source) => Math.max(longest, source.length), 0);
  if (length === 0) {
    deleteKey(context, target);
    return 0;
  }
  context.allocate(2 * length);
  const resultWords = new Int32Array(Math.ceil(length / 4));
  const result = new Uint8Array(resultWords.buffer, 0, length);
  if (operation === 'not') result.fill(0xff);
  if (operation === 'and') {
    const shortest = sources.reduce((least, source) => Math.min(least, source.length), length);
    result.fill(0xff, 0, shortest);
  }
  for (const source of sources) {
    let at = 0;
    for (const pieceLength of piecesOf(source, 0, source.length, 0)) {
      applyOperation(operation, resultWords.subarray(at / 4), Math.ceil(pieceLength / 4));
      at += pieceLength;
    }
  }
  context.db.set(target, readByteString(result));
  context.notify('string', 'set', target);
  return length;
}

/** NOT is an XOR into a result of ones. */
function applyOperation(operation: string, result: Int32Array, wordCount: number): void {
  if (operation === 'and') for (let at = 0; at < wordCount; at++) result[at]! &= words[at]!;
  else if (operation === 'or') for (let at = 0; at < wordCount; at++) result[at]! |= words[at]!;
  else for (let at = 0; at < wordCount; at++) result[at]! ^= words[at]!;
}
