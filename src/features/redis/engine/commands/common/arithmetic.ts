/** The sums of the counters in strings and in hashes. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import { isI64 } from '../../../../../core/store/kv/model/signed.ts';
import { bigIntegerOf, parseSmallInteger } from '../../model/arguments.ts';
import type { Meter } from '../../model/command.ts';
import { NOT_A_FLOAT } from '../../model/double.ts';
import { CommandError, NOT_AN_INTEGER } from '../../model/errors.ts';
import {
  addLongDoubles,
  formatLongDouble,
  parseLongDouble,
  type LongDouble,
} from '../../model/long-double.ts';

/** An exact 64-bit integer, which is a bigint only if it is large. */
export type Integer = number | bigint;

/** A long double with a large exponent or many digits needs integers of thousands of bits. */
const PLAIN_FLOAT = /^[-\d.]{0,40}$/;
const PLAIN_FLOAT_WORK = 300;
const OTHER_FLOAT_WORK = 20_000;

export function exactIntegerOf(bytes: ByteString, error = NOT_AN_INTEGER): Integer {
  return parseSmallInteger(bytes) ?? bigIntegerOf(bytes, error);
}

export function addIntegers(a: Integer, b: Integer): Integer {
  if (typeof a === 'number' && typeof b === 'number') return a + b;
  const sum = BigInt(a) + BigInt(b);
  if (!isI64(sum)) throw new CommandError('ERR increment or decrement would overflow');
  return sum;
}

/** Also charges for the number's share of a sum. */
export function longDoubleOf(meter: Meter, bytes: ByteString, error = NOT_A_FLOAT): LongDouble {
  meter.charge(PLAIN_FLOAT.test(bytes) ? PLAIN_FLOAT_WORK : OTHER_FLOAT_WORK);
  const number = parseLongDouble(bytes);
  if (number === undefined) throw new CommandError(error);
  return number;
}

export function addFloats(a: LongDouble, b: LongDouble): ByteString {
  const sum = addLongDoubles(a, b);
  if (sum === 'infinite') throw new CommandError('ERR increment would produce NaN or Infinity');
  return formatLongDouble(sum);
}
