/**
 * The `cmsgpack` library. It works on Lua's tables and byte strings directly, and charges as it goes,
 * which a general MessagePack library could not do. It knows neither binary nor extension types.
 */

import type { Members } from '../library/define.ts';
import { failOnArgument, longArgument, MAX_VALUES, stringArgument } from '../runtime/arguments.ts';
import { charge } from '../runtime/meter.ts';
import { toInteger } from '../runtime/numbers.ts';
import { checkKey } from '../runtime/operators.ts';
import { fail, occupy } from '../runtime/stack.ts';
import { StringBuilder, substring } from '../runtime/strings.ts';
import { LuaTable, type Value } from '../runtime/values.ts';
import { decodeFloat, decodeInteger, encodeFloat, encodeInteger } from './binary.ts';

/** A table at this depth is packed as nil, which also ends a cycle. */
const MAX_PACKED_DEPTH = 16;
const FRAMES_PER_LEVEL = 3;

export const CMSGPACK: Members = {
  _NAME: 'cmsgpack',
  _VERSION: 'lua-cmsgpack 0.4.0',
  pack: (args) => {
    if (args.length === 0) failOnArgument(-1, 'MessagePack pack needs input.');
    const output = new StringBuilder();
    for (const value of args) pack(value, 0, output);
    return output.finish();
  },
  unpack: (args) => unpack(stringArgument(args, 0), 0, 0),
  unpack_one: (args) => unpack(stringArgument(args, 0), 1, longArgument(args, 1, 0)),
  unpack_limit: (args) =>
    unpack(stringArgument(args, 0), longArgument(args, 1), longArgument(args, 2, 0)),
};

function pack(value: Value, depth: number, output: StringBuilder): void {
  if (typeof value === 'string') {
    const { length } = value;
    if (length < 32) output.add(String.fromCharCode(0xa0 | length));
    else output.add(length < 256 ? tagged(0xd9, length, 1) : longHeader(0xda, length));
    output.add(value);
  } else if (typeof value === 'number') {
    output.add(packNumber(value));
  } else if (typeof value === 'boolean') {
    output.add(value ? '\xc3' : '\xc2');
  } else if (value instanceof LuaTable && depth < MAX_PACKED_DEPTH) {
    packTable(value, depth + 1, output);
  } else {
    output.add('\xc0');
  }
}

function tagged(tag: number, value: number, size: number): string {
  return String.fromCharCode(tag) + encodeInteger(value, size, false);
}

/** `tag` announces a 16-bit length, and its successor a 32-bit length. */
function longHeader(tag: number, length: number): string {
  return length < 2 ** 16 ? tagged(tag, length, 2) : tagged(tag + 1, length, 4);
}

function packNumber(value: number): string {
  if (toInteger(value) !== value) {
    const isSingle = Math.fround(value) === value;
    return (isSingle ? '\xca' : '\xcb') + encodeFloat(value, isSingle ? 4 : 8, false);
  }
  if (value >= -32 && value < 128) return String.fromCharCode(value & 255);
  const span = value < 0 ? -2 * value - 1 : value;
  const log = span < 2 ** 8 ? 0 : span < 2 ** 16 ? 1 : span < 2 ** 32 ? 2 : 3;
  return tagged((value < 0 ? 0xd0 : 0xcc) + log, value, 1 << log);
}

function packTable(table: LuaTable, depth: number, output: StringBuilder): void {
  let count = 0;
  let maxIndex = 0;
  for (let at = table.nextPosition(0); at >= 0; at = table.nextPosition(at + 1)) {
    const key = table.keyAt(at);
    const isIndex = typeof key === 'number' && Number.isInteger(key) && key > 0;
    maxIndex = isIndex ? Math.max(maxIndex, key) : Infinity;
    count++;
  }
  if (maxIndex === count) {
    output.add(count < 16 ? String.fromCharCode(0x90 | count) : longHeader(0xdc, count));
    for (let i = 1; i <= count; i++) pack(table.get(i), depth, output);
    return;
  }
  output.add(count < 16 ? String.fromCharCode(0x80 | count) : longHeader(0xde, count));
  for (let at = table.nextPosition(0); at >= 0; at = table.nextPosition(at + 1)) {
    pack(table.keyAt(at), depth, output);
    pack(table.valueAt(at), depth, output);
  }
}

/** With a limit or an offset, the first result is the next offset, or -1 at the end of the input. */
function unpack(bytes: string, limit: number, offset: number): Value[] {
  if (offset < 0 || limit < 0) {
    fail(`Invalid request to unpack with offset of ${offset | 0} and limit of ${bytes.length}.`);
  }
  if (offset > bytes.length) {
    fail(`Start offset ${offset | 0} greater than input length ${bytes.length}.`);
  }
  const isWhole = limit === 0 && offset === 0;
  const reader = new Unpacker(bytes, offset);
  const values: Value[] = [];
  while (reader.at < bytes.length && (isWhole || values.length < limit)) {
    if (values.length + 1 >= MAX_VALUES) {
      fail(
        'stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)',
      );
    }
    values.push(reader.value());
  }
  return isWhole ? values : [reader.at === bytes.length ? -1 : reader.at, ...values];
}

class Unpacker {
  private readonly bytes: string;
  at: number;

  constructor(bytes: string, at: number) {
    this.bytes = bytes;
    this.at = at;
  }

  value(): Value {
    charge(2);
    const tag = this.bytes.charCodeAt(this.skip(1));
    if (tag < 0x80) return tag;
    if (tag < 0x90) return this.table(tag & 15, true);
    if (tag < 0xa0) return this.table(tag & 15, false);
    if (tag < 0xc0) return this.string(tag & 31);
    if (tag >= 0xe0) return tag - 256;
    if (tag === 0xc0) return undefined;
    if (tag === 0xc2 || tag === 0xc3) return tag === 0xc3;
    if (tag === 0xca || tag === 0xcb) {
      const size = tag === 0xca ? 4 : 8;
      return decodeFloat(this.bytes, this.skip(size), size, false);
    }
    if (tag >= 0xcc && tag <= 0xd3) return this.integer(1 << (tag & 3), tag >= 0xd0);
    if (tag >= 0xd9 && tag <= 0xdb) return this.string(this.integer(1 << (tag - 0xd9), false));
    if (tag >= 0xdc) return this.table(this.integer(2 << (tag & 1), false), tag >= 0xde);
    return fail('Bad data format in input.');
  }

  /** Consumes bytes, and returns where they start. */
  private skip(length: number): number {
    if (this.at + length > this.bytes.length) fail('Missing bytes in input.');
    this.at += length;
    return this.at - length;
  }

  private integer(size: number, isSigned: boolean): number {
    return decodeInteger(this.bytes, this.skip(size), size, false, isSigned);
  }

  private string(length: number): string {
    return substring(this.bytes, this.skip(length), this.at);
  }

  private table(count: number, isMap: boolean): LuaTable {
    occupy(FRAMES_PER_LEVEL);
    const table = new LuaTable();
    for (let i = 1; i <= count; i++) {
      const key = isMap ? this.value() : i;
      const value = this.value();
      checkKey(key);
      table.set(key, value);
    }
    occupy(-FRAMES_PER_LEVEL);
    return table;
  }
}
