/**
 * Powers and logarithms, rounded to the nearest double. The C library under Redis nearly always gives
 * that result, while the engine's is off by one bit in about a tenth of all cases. That bit would show in
 * a stored amount, such as one with compound interest.
 */

import { charge } from './meter.ts';

/** A number with about 100 bits: the sum of a double and of its rounding error. */
type Wide = readonly [high: number, low: number];

const SERIES_WORK = 50;
const LN_2: Wide = [Math.LN2, 2.3190468138462996e-17];
/** Beyond this, a result or its low part is near the end of the range of doubles. */
const MAX_LOGARITHM = 660;

/** The coefficients of e^x for |x| <= ln(2) / 2, and of atanh(s) / s in s^2 for |s| < 0.18. */
const EXP_SERIES = seriesOf(18, (n) => factorial(n));
const ATANH_SERIES = seriesOf(15, (n) => 2 * n + 1);

/** Follows C's `pow`, which also differs from `**` for the bases 1 and -1. */
export function power(base: number, exponent: number): number {
  charge(6);
  if (base === 1 || (base === -1 && Math.abs(exponent) === Infinity)) return 1;
  if (exponent === 2) return base * base;
  const isWhole = Number.isInteger(exponent);
  if (base === 10 && isWhole && Math.abs(exponent) < 400) {
    charge(20);
    return Number(`1e${exponent}`);
  }
  const estimate = base ** exponent;
  const isExact = (base === 2 && isWhole) || estimate === 1;
  if (isExact || !(Math.abs(Math.log(Math.abs(estimate))) < MAX_LOGARITHM)) return estimate;
  return Math.sign(estimate) * wideExp(multiply(wideLog(Math.abs(base)), [exponent, 0]));
}

export function exp(x: number): number {
  return Math.abs(x) < MAX_LOGARITHM ? wideExp([x, 0]) : Math.exp(x);
}

export function log(x: number): number {
  const estimate = Math.log(x);
  return Math.abs(estimate) < MAX_LOGARITHM ? wideLog(x)[0] : estimate;
}

function wideExp(x: Wide): number {
  const doublings = Math.round(x[0] / Math.LN2);
  const rest = add(x, multiply(LN_2, [-doublings, 0]));
  return evaluate(EXP_SERIES, rest)[0] * 2 ** doublings;
}

/** Uses ln(m) = 2 atanh((m - 1) / (m + 1)), after halving x until it is near 1. */
function wideLog(x: number): Wide {
  const doublings = Math.round(Math.log2(x));
  // Two steps keep each factor in range.
  const m = x / 2 ** (doublings >> 1) / 2 ** (doublings - (doublings >> 1));
  const s = divide(m - 1, add([m, 0], [1, 0]));
  const logOfM = multiply(evaluate(ATANH_SERIES, multiply(s, s)), [2 * s[0], 2 * s[1]]);
  return add(logOfM, multiply(LN_2, [doublings, 0]));
}

/** Returns the reciprocals of the divisors, with that of the highest power first. */
function seriesOf(count: number, divisorOf: (n: number) => number): Wide[] {
  return Array.from({ length: count }, (_, at) => divide(1, [divisorOf(count - 1 - at), 0]));
}

function factorial(n: number): number {
  return n === 0 ? 1 : n * factorial(n - 1);
}

function evaluate(series: readonly Wide[], x: Wide): Wide {
  charge(SERIES_WORK);
  let sum: Wide = [0, 0];
  for (const coefficient of series) sum = add(multiply(sum, x), coefficient);
  return sum;
}

function add(a: Wide, b: Wide): Wide {
  const sum = a[0] + b[0];
  const ofB = sum - a[0];
  return normalized(sum, a[0] - (sum - ofB) + (b[0] - ofB) + a[1] + b[1]);
}

/** The products of the halves are exact, which reveals the rounding error (Dekker, 1971). */
function multiply(a: Wide, b: Wide): Wide {
  const product = a[0] * b[0];
  const aTop = topHalfOf(a[0]);
  const bTop = topHalfOf(b[0]);
  const aRest = a[0] - aTop;
  const bRest = b[0] - bTop;
  const error = aTop * bTop - product + aTop * bRest + aRest * bTop + aRest * bRest;
  return normalized(product, error + a[0] * b[1] + a[1] * b[0]);
}

function divide(dividend: number, divisor: Wide): Wide {
  const quotient = dividend / divisor[0];
  const [rest] = add([dividend, 0], multiply(divisor, [-quotient, 0]));
  return normalized(quotient, rest / divisor[0]);
}

function topHalfOf(x: number): number {
  const shifted = x * (2 ** 27 + 1);
  return shifted - (shifted - x);
}

function normalized(large: number, small: number): Wide {
  const high = large + small;
  return [high, small - (high - large)];
}
