/** The `struct` library, with the sizes and the byte order of x86-64 as its defaults. */

import type { Members } from '../library/define.ts';
import {
  failOnArgument,
  longArgument,
  MAX_VALUES,
  numberArgument,
  stringArgument,
} from '../runtime/arguments.ts';
import { charge, chargeComparison } from '../runtime/meter.ts';
import { toNumber, toUnsigned } from '../runtime/numbers.ts';
import { fail } from '../runtime/stack.ts';
import { beforeZero, repeat, StringBuilder, substring } from '../runtime/strings.ts';
import type { Value } from '../runtime/values.ts';
import { decodeFloat, decodeInteger, encodeFloat, encodeInteger } from './binary.ts';

const MAX_INTEGER_SIZE = 32;
const SIZES = new Map(
  Object.entries({ b: 1, B: 1, h: 2, H: 2, l: 8, L: 8, T: 8, f: 4, d: 8, x: 1, s: 0 }),
);

/** Reads the options of a format one by one. */
class FormatReader {
  option = '';
  size = 0;
  isLittleEndian = true;
  private alignment = 1;
  private at = 0;
  private readonly format: string;

  constructor(args: Value[]) {
    charge(6);
    this.format = beforeZero(stringArgument(args, 0));
  }

  /** Moves to the next option that stands for data, and returns false at the end. */
  advance(): boolean {
    while (this.at < this.format.length) {
      charge(4);
      const option = (this.option = this.format.charAt(this.at++));
      if (option === '<' || option === '>') {
        this.isLittleEndian = option === '<';
      } else if (option === '!') {
        const alignment = (this.alignment = this.count(8));
        if (alignment === 0 || (alignment & (alignment - 1)) !== 0) {
          fail(`alignment ${alignment} is not a power of 2`);
        }
      } else if (option !== ' ') {
        this.size = this.sizeOf(option);
        return true;
      }
    }
    return false;
  }

  /** The number of bytes that align the current option after `offset` bytes. */
  padding(offset: number): number {
    if (this.size === 0 || this.option === 'c') return 0;
    const unit = Math.min(this.size, this.alignment);
    return (unit - (offset & (unit - 1))) & (unit - 1);
  }

  private sizeOf(option: string): number {
    if (option === 'c') return this.count(1);
    if (option !== 'i' && option !== 'I') {
      return SIZES.get(option) ?? failOnArgument(0, `invalid format option '${option}'`);
    }
    const size = this.count(4);
    if (size > MAX_INTEGER_SIZE) {
      fail(`integral size ${size} is larger than limit of ${MAX_INTEGER_SIZE}`);
    }
    return size;
  }

  private count(fallback: number): number {
    let count: number | undefined;
    for (; ; this.at++) {
      charge(1);
      const digit = this.format.charCodeAt(this.at) - 48;
      if (!(digit >= 0 && digit <= 9)) return count ?? fallback;
      count = (count ?? 0) * 10 + digit;
      if (count >= 2 ** 31) fail('integral size overflow');
    }
  }
}

export const STRUCT: Members = { pack, unpack, size: sizeOfFormat };

function pack(args: Value[]): string {
  const reader = new FormatReader(args);
  const output = new StringBuilder();
  // The original library reports the first missing argument as nil.
  args.push(undefined);
  let at = 1;
  while (reader.advance()) {
    const { option, size, isLittleEndian } = reader;
    output.add(repeat('\0', reader.padding(output.length)));
    if (option === 'x') {
      output.add('\0');
    } else if (option === 'f' || option === 'd') {
      output.add(encodeFloat(numberArgument(args, at++), size, isLittleEndian));
    } else if (option === 'c' || option === 's') {
      const text = stringArgument(args, at++);
      if (text.length < size) failOnArgument(at, 'string too short');
      output.add(size === 0 ? text : text.slice(0, size));
      if (option === 's') output.add('\0');
    } else {
      output.add(encodeInteger(numberArgument(args, at++), size, isLittleEndian));
    }
  }
  return output.finish();
}

function unpack(args: Value[]): Value[] {
  const reader = new FormatReader(args);
  const data = stringArgument(args, 1);
  let at = longArgument(args, 2, 1) - 1;
  if (at === -1) failOnArgument(2, 'offset must be 1 or greater');
  const values: Value[] = [];
  const checkRemaining = (size: number): void => {
    if (at < 0 || at + size > data.length) failOnArgument(1, 'data string too short');
  };
  while (reader.advance()) {
    const { option, isLittleEndian } = reader;
    let { size } = reader;
    at += reader.padding(at);
    checkRemaining(size);
    if (values.length + args.length + 2 > MAX_VALUES) fail('stack overflow (too many results)');
    if (option === 'f' || option === 'd') {
      values.push(decodeFloat(data, at, size, isLittleEndian));
    } else if (option === 'c') {
      if (size === 0) {
        const previous = toNumber(values.pop()) ?? fail("format 'c0' needs a previous size");
        size = Number(toUnsigned(previous));
        checkRemaining(size);
      }
      values.push(substring(data, at, at + size));
    } else if (option === 's') {
      const end = data.indexOf('\0', at);
      chargeComparison((end < 0 ? data.length : end) - at);
      if (end < 0) fail('unfinished string in data');
      values.push(substring(data, at, end));
      size = end - at + 1;
    } else if (option !== 'x') {
      values.push(decodeInteger(data, at, size, isLittleEndian, option >= 'a'));
    }
    at += size;
  }
  values.push(at + 1);
  return values;
}

function sizeOfFormat(args: Value[]): number {
  const reader = new FormatReader(args);
  let total = 0;
  while (reader.advance()) {
    const { option, size } = reader;
    if (option === 's') failOnArgument(0, "option 's' has no fixed size");
    if (option === 'c' && size === 0) failOnArgument(0, "option 'c0' has no fixed size");
    total += reader.padding(total) + size;
  }
  return total;
}
