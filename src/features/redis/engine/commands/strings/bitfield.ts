/** BITFIELD reads and writes integers of any width at any bit of a string. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { bigIntegerOf, optionOf, parseSmallInteger } from '../../model/arguments.ts';
import { readCommand, writeCommand, type Command, type Context } from '../../model/command.ts';
import { CommandError, syntaxError } from '../../model/errors.ts';
import type { Reply } from '../../model/reply.ts';
import { bitOffsetOf, byteAt } from './bits.ts';
import type { StringValue } from '../../../../../core/store/kv/model/paged-string.ts';

const OPERATION_WORK = 150;

interface Field {
  readonly isSigned: boolean;
  readonly width: number;
  readonly offset: number;
}

type Overflow = 'wrap' | 'sat' | 'fail';

interface Operation {
  readonly kind: 'get' | 'set' | 'incrby';
  readonly field: Field;
  readonly operand: bigint;
  readonly overflow: Overflow;
}

export const BITFIELD_COMMANDS: readonly Command[] = [
  writeCommand('bitfield', -2, bitfield, { hints: ['denyoom', 'RW access update variable_flags'] }),
  readCommand('bitfield_ro', -2, readFields, { hints: ['fast'] }),
];

/**
 * BITFIELD key [GET type offset | SET type offset value | INCRBY type offset increment |
 *   OVERFLOW (WRAP | SAT | FAIL)] ...
 */
function bitfield(args: ArgumentCursor, context: Context): Reply {
  return execute(args.next(), operationsOf(args, context), context);
}

/** BITFIELD_RO key [GET type offset ...] */
function readFields(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const operations = operationsOf(args, context);
  if (operations.every(({ kind }) => kind === 'get')) return execute(key, operations, context);
  throw new CommandError('ERR BITFIELD_RO only supports the GET subcommand');
}

/** A string with the bytes that a command has changed so far. */
class EditedString {
  readonly #original: StringValue;
  readonly #changed = new Map<number, number>();

  constructor(original: StringValue) {
    this.#original = original;
  }

  read(field: Field): bigint {
    const bits = this.#bytesAround(field) >> BigInt(paddingOf(field));
    return field.isSigned ? BigInt.asIntN(field.width, bits) : BigInt.asUintN(field.width, bits);
  }

  /** Extends the string to the end of the field, even if the bits stay the same. */
  write(field: Field, number: bigint): void {
    const difference = BigInt.asUintN(field.width, number ^ this.read(field));
    let bytes = this.#bytesAround(field) ^ (difference << BigInt(paddingOf(field)));
    for (let at = lastByteOf(field); at >= field.offset >>> 3; at--, bytes >>= 8n) {
      const byte = Number(bytes & 0xffn);
      if (byte !== this.#byteAt(at) || at >= this.#original.length) this.#changed.set(at, byte);
    }
  }

  /** Returns the runs of adjacent changed bytes, the last first, so that the string grows once. */
  patches(): { offset: number; bytes: ByteString }[] {
    const patches: { offset: number; bytes: ByteString }[] = [];
    for (const [offset, byte] of [...this.#changed].sort(([a], [b]) => a - b)) {
      const last = patches.at(-1);
      const bytes = String.fromCharCode(byte);
      if (last !== undefined && last.offset + last.bytes.length === offset) last.bytes += bytes;
      else patches.push({ offset, bytes });
    }
    return patches.reverse();
  }

  #bytesAround(field: Field): bigint {
    let bytes = 0n;
    for (let at = field.offset >>> 3; at <= lastByteOf(field); at++) {
      bytes = (bytes << 8n) | BigInt(this.#byteAt(at));
    }
    return bytes;
  }

  #byteAt(position: number): number {
    return this.#changed.get(position) ?? byteAt(this.#original, position);
  }
}

function lastByteOf({ offset, width }: Field): number {
  return Math.floor((offset + width - 1) / 8);
}

/** The number of bits after the field in its last byte. */
function paddingOf({ offset, width }: Field): number {
  return 7 - ((offset + width - 1) % 8);
}

function execute(key: ByteString, operations: readonly Operation[], context: Context): Reply {
  const { db } = context;
  const value = new EditedString(db.stringView(key) ?? '');
  const replies = operations.map(({ kind, field, operand, overflow }) => {
    const old = value.read(field);
    if (kind === 'get') return old;
    // Redis reads a negative value for an unsigned field as a very large one.
    const given = field.isSigned ? operand : BigInt.asUintN(64, operand);
    const next = fit(kind === 'set' ? given : old + operand, field, overflow);
    value.write(field, next ?? old);
    if (next === undefined) return null;
    return kind === 'set' ? old : next;
  });
  const patches = value.patches();
  for (const { offset, bytes } of patches) db.patch(key, offset, bytes);
  // An operation that fails still extends the string, which Redis does not report.
  const hasWritten = operations.some(({ kind }, at) => kind !== 'get' && replies[at] !== null);
  if (hasWritten && patches.length > 0) context.notify('string', 'setbit', key);
  return replies;
}

/** Returns undefined if the number does not fit and the operation must fail. */
function fit(number: bigint, { isSigned, width }: Field, overflow: Overflow): bigint | undefined {
  const wrapped = isSigned ? BigInt.asIntN(width, number) : BigInt.asUintN(width, number);
  if (wrapped === number || overflow === 'wrap') return wrapped;
  if (overflow === 'fail') return undefined;
  const max = (1n << BigInt(isSigned ? width - 1 : width)) - 1n;
  if (number > max) return max;
  return isSigned ? -max - 1n : 0n;
}

function operationsOf(args: ArgumentCursor, context: Context): Operation[] {
  const operations: Operation[] = [];
  let overflow: Overflow = 'wrap';
  while (args.hasNext()) {
    context.charge(OPERATION_WORK);
    const kind = args.oneOf(['get', 'set', 'incrby', 'overflow']);
    if (kind === 'overflow') overflow = overflowOf(args.next());
    else {
      if (args.left < (kind === 'get' ? 2 : 3)) throw syntaxError();
      const field = fieldOf(args.next(), args.next());
      const operand = kind === 'get' ? 0n : bigIntegerOf(args.next());
      operations.push({ kind, field, operand, overflow });
    }
  }
  return operations;
}

function overflowOf(bytes: ByteString): Overflow {
  const mode = optionOf(bytes);
  if (mode === 'wrap' || mode === 'sat' || mode === 'fail') return mode;
  throw new CommandError('ERR Invalid OVERFLOW type specified');
}

function fieldOf(type: ByteString, position: ByteString): Field {
  const isSigned = type.startsWith('i');
  const width = parseSmallInteger(type.slice(1)) ?? 0;
  if ((!isSigned && !type.startsWith('u')) || width < 1 || width > (isSigned ? 64 : 63)) {
    throw new CommandError(
      'ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.',
    );
  }
  const offset = position.startsWith('#')
    ? bitOffsetOf(position.slice(1), width)
    : bitOffsetOf(position);
  return { isSigned, width, offset };
}
