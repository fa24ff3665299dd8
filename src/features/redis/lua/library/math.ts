/** The `math` and `bit` libraries. */

import { failOnArgument, intArgument, numberArgument } from '../runtime/arguments.ts';
import { allocateString, charge } from '../runtime/meter.ts';
import { scale } from '../runtime/numbers.ts';
import { exp, log, power } from '../runtime/powers.ts';
import { running } from '../runtime/run-state.ts';
import { fail } from '../runtime/stack.ts';
import { type Native, NO_VALUES, type Result, type Value } from '../runtime/values.ts';
import type { Members } from './define.ts';

const RADIANS_PER_DEGREE = Math.PI / 180;

function unary(compute: (x: number) => number, work = 0): Native {
  return (args) => {
    charge(work);
    return compute(numberArgument(args, 0));
  };
}

/** Checks the second argument first, as GCC's build of Redis does, so that errors name the same one. */
function binary(compute: (x: number, y: number) => number): Native {
  return (args) => {
    charge(4);
    const y = numberArgument(args, 1);
    return compute(numberArgument(args, 0), y);
  };
}

function fold(
  read: (args: Value[], at: number) => number,
  combine: (a: number, b: number) => number,
): Native {
  return (args) => {
    charge(args.length);
    let result = read(args, 0);
    for (let at = 1; at < args.length; at++) result = combine(result, read(args, at));
    return result;
  };
}

const fmod = binary((x, y) => {
  // The division proceeds bit by bit.
  if (Math.abs(x / y) > 2 ** 53) charge(150);
  return x % y;
});

/** `seed` gives the seed of `math.random` if it has no state yet. */
export function mathLibrary(seed: () => number): Members {
  return {
    abs: unary(Math.abs),
    acos: unary(Math.acos, 3),
    asin: unary(Math.asin, 3),
    atan: unary(Math.atan, 3),
    atan2: binary(Math.atan2),
    ceil: unary(Math.ceil),
    cos: unary(Math.cos, 12),
    cosh: unary(Math.cosh, 3),
    deg: unary((x) => x / RADIANS_PER_DEGREE),
    exp: unary(exp, 3),
    floor: unary(Math.floor),
    fmod,
    frexp: (args) => frexp(numberArgument(args, 0)),
    huge: Infinity,
    ldexp: (args) => {
      charge(16);
      const exponent = intArgument(args, 1);
      return scale(numberArgument(args, 0), exponent);
    },
    log: unary(log, 3),
    log10: unary(Math.log10, 3),
    max: fold(numberArgument, (a, b) => (b > a ? b : a)),
    min: fold(numberArgument, (a, b) => (b < a ? b : a)),
    mod: fmod,
    modf: (args) => {
      const x = numberArgument(args, 0);
      return [Math.trunc(x), Math.abs(x) === Infinity ? 1 / x : x % 1];
    },
    pi: Math.PI,
    pow: binary(power),
    rad: unary((x) => x * RADIANS_PER_DEGREE),
    random: (args) => random(nextFraction(seed), args),
    randomseed: (args) => {
      reseed(intArgument(args, 0));
      return NO_VALUES;
    },
    sin: unary(Math.sin, 12),
    sinh: unary(Math.sinh, 3),
    sqrt: unary(Math.sqrt),
    tan: unary(Math.tan, 12),
    tanh: unary(Math.tanh, 3),
  };
}

function frexp(x: number): Result {
  if (x === 0 || !Number.isFinite(x)) return [x, 0];
  charge(24);
  const exponent = Math.floor(Math.log2(Math.abs(x))) + 1;
  const fraction = scale(x, -exponent);
  // The logarithm may have been rounded across an integer.
  if (Math.abs(fraction) < 0.5) return [fraction * 2, exponent - 1];
  return Math.abs(fraction) >= 1 ? [fraction / 2, exponent + 1] : [fraction, exponent];
}

function random(fraction: number, args: Value[]): number {
  if (args.length === 0) return fraction;
  if (args.length > 2) fail('wrong number of arguments');
  const low = args.length === 1 ? 1 : intArgument(args, 0);
  const high = intArgument(args, args.length - 1);
  if (low > high) failOnArgument(args.length - 1, 'interval is empty');
  return Math.floor(fraction * (high - low + 1)) + low;
}

/** POSIX's `lrand48`, which Redis uses, so that a seed gives the same numbers there and here. */
function nextFraction(defaultSeed: () => number): number {
  charge(12);
  const previous = running.state.random ?? reseed(defaultSeed());
  const next = (running.state.random = BigInt.asUintN(48, previous * 0x5deece66dn + 11n));
  const max = 2 ** 31 - 1;
  return (Number(next >> 17n) % max) / max;
}

function reseed(seed: number): bigint {
  charge(12);
  return (running.state.random = (BigInt(seed >>> 0) << 16n) | 0x330en);
}

const DOUBLE = new DataView(new ArrayBuffer(8));

/** Rounds to the nearest integer and keeps its low 32 bits, by pushing them to the mantissa's end. */
function bitsArgument(args: Value[], at: number): number {
  DOUBLE.setFloat64(0, numberArgument(args, at) + (2 ** 52 + 2 ** 51));
  return DOUBLE.getInt32(4);
}

function shift(compute: (bits: number, count: number) => number): Native {
  return (args) => compute(bitsArgument(args, 0), bitsArgument(args, 1) & 31) | 0;
}

export const BIT: Members = {
  arshift: shift((bits, count) => bits >> count),
  band: fold(bitsArgument, (a, b) => a & b),
  bnot: (args) => ~bitsArgument(args, 0),
  bor: fold(bitsArgument, (a, b) => a | b),
  bswap: (args) => {
    DOUBLE.setInt32(0, bitsArgument(args, 0));
    return DOUBLE.getInt32(0, true);
  },
  bxor: fold(bitsArgument, (a, b) => a ^ b),
  lshift: shift((bits, count) => bits << count),
  rol: shift((bits, count) => (bits << count) | (bits >>> (32 - count))),
  ror: shift((bits, count) => (bits >>> count) | (bits << (32 - count))),
  rshift: shift((bits, count) => bits >>> count),
  tobit: (args) => bitsArgument(args, 0),
  tohex: (args) => {
    charge(30);
    allocateString(8);
    const digits = (bitsArgument(args, 0) >>> 0).toString(16).padStart(8, '0');
    const count = args.length < 2 ? 8 : bitsArgument(args, 1);
    const text = digits.slice(8 - Math.min(Math.abs(count), 8));
    return count < 0 ? text.toUpperCase() : text;
  },
};
