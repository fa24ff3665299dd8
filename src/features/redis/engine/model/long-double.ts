/**
 * The arithmetic of INCRBYFLOAT. Redis computes in C's `long double` and prints 17 decimals, so
 * 0.1 + 0.2 is "0.3", where a JavaScript number would give "0.30000000000000004". This file
 * emulates the format of x86, which has a 64-bit significand, with exact integers.
 */

/** The number `significand * 2 ** exponent`. */
interface Finite {
  readonly significand: bigint;
  readonly exponent: number;
}

/** The sign of an infinity does not matter, because every sum with one is an error. */
export type LongDouble = Finite | 'infinite';

const PRECISION = 64;
/** The smallest positive number is 2 ** MIN_EXPONENT, and all are below 2 ** MAX_EXPONENT. */
const MIN_EXPONENT = -16_445;
const MAX_EXPONENT = 16_384;
const DECIMALS = 17;
/** Redis does not parse a longer string. */
const MAX_LENGTH = 5_119;
/** With any digits, a larger exponent is out of range. The bound keeps the powers small. */
const MAX_DECIMAL_POWER = 11_000;
const MAX_BINARY_POWER = 40_000;

const ZERO: Finite = { significand: 0n, exponent: 0 };
const INFINITY = /^[+-]?inf(?:inity)?$/i;
const DECIMAL = /^([+-]?)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i;
const HEXADECIMAL = /^([+-]?)0x([\da-f]*)(?:\.([\da-f]*))?(?:p([+-]?\d+))?$/i;

/** Parses like `strtold`. Returns undefined for anything else, and for a number out of range. */
export function parseLongDouble(text: string): LongDouble | undefined {
  if (text.length > MAX_LENGTH) return undefined;
  if (INFINITY.test(text)) return 'infinite';
  const hexadecimal = HEXADECIMAL.exec(text);
  const [, sign, whole = '', fraction = '', power = '0'] = hexadecimal ?? DECIMAL.exec(text) ?? [];
  if (whole + fraction === '') return undefined;
  const magnitude = BigInt((hexadecimal ? '0x' : '') + whole + fraction);
  if (magnitude === 0n) return ZERO;
  if (Math.abs(Number(power)) > (hexadecimal ? MAX_BINARY_POWER : MAX_DECIMAL_POWER))
    return undefined;
  const digits = sign === '-' ? -magnitude : magnitude;
  const scale = Number(power) - fraction.length * (hexadecimal ? 4 : 1);
  const factor = (hexadecimal ? 2n : 10n) ** BigInt(Math.abs(scale));
  const number = scale < 0 ? nearest(digits, factor) : nearest(digits * factor, 1n);
  return number === 'infinite' || number.significand === 0n ? undefined : number;
}

export function addLongDoubles(a: LongDouble, b: LongDouble): LongDouble {
  if (a === 'infinite' || b === 'infinite') return 'infinite';
  const exponent = Math.min(a.exponent, b.exponent, 0);
  const sum =
    (a.significand << BigInt(a.exponent - exponent)) +
    (b.significand << BigInt(b.exponent - exponent));
  return nearest(sum, 1n << BigInt(-exponent));
}

/** Formats like `%.17Lf`, without trailing zeros. */
export function formatLongDouble({ significand, exponent }: Finite): string {
  const scaled = quotient(abs(significand) * 10n ** BigInt(DECIMALS), 1n, exponent);
  const digits = scaled.toString().padStart(DECIMALS + 1, '0');
  const fraction = digits.slice(-DECIMALS).replace(/0+$/, '');
  const sign = significand < 0n && scaled > 0n ? '-' : '';
  return sign + digits.slice(0, -DECIMALS) + (fraction === '' ? '' : `.${fraction}`);
}

/** Rounds a fraction with a positive denominator to the nearest long double. */
function nearest(numerator: bigint, denominator: bigint): LongDouble {
  if (numerator === 0n) return ZERO;
  const magnitude = abs(numerator);
  let bits = bitLength(magnitude) - bitLength(denominator);
  const isAbove =
    bits < 0 ? magnitude << BigInt(-bits) >= denominator : magnitude >= denominator << BigInt(bits);
  if (isAbove) bits += 1;
  const exponent = Math.max(bits - PRECISION, MIN_EXPONENT);
  const significand = quotient(magnitude, denominator, -exponent);
  if (bitLength(significand) + exponent > MAX_EXPONENT) return 'infinite';
  return { significand: numerator < 0n ? -significand : significand, exponent };
}

/** Rounds `numerator / denominator * 2 ** shift` to the nearest integer, and a tie to the even one. */
function quotient(numerator: bigint, denominator: bigint, shift: number): bigint {
  const dividend = numerator << BigInt(Math.max(shift, 0));
  const divisor = denominator << BigInt(Math.max(-shift, 0));
  const floor = dividend / divisor;
  const twiceRest = 2n * (dividend % divisor);
  return twiceRest > divisor || (twiceRest === divisor && floor % 2n === 1n) ? floor + 1n : floor;
}

function bitLength(number: bigint): number {
  return number.toString(2).length;
}

function abs(number: bigint): bigint {
  return number < 0n ? -number : number;
}
