/**
 * Chooses the decimal digits of a double as Redis does, with Florian Loitsch's Grisu2. That algorithm
 * rounds to 64 bits, so it sometimes prints more digits than JavaScript, or another last digit. Both
 * texts read back as the same double, but they are different members and different increments.
 */

export interface Decimal {
  readonly digits: string;
  /** The power of ten of the first digit. */
  readonly exponent: number;
}

/** Approximates 10^`power` as `factor` * 2^`shift`, with a factor of 64 bits. */
interface Scale {
  readonly power: number;
  readonly factor: bigint;
  readonly shift: number;
}

/** Grisu2 scales by every eighth power of ten, so that the product has 32 to 60 bits of fraction. */
const LOWEST_POWER = -348;
const POWER_STEP = 8;
const MIN_FRACTION_BITS = 32;
const MAX_FRACTION_BITS = 60;
const HALF_UNIT = 1n << 63n;
const HIDDEN_BIT = 1n << 52n;

const bits = new DataView(new ArrayBuffer(8));
const scales = new Map<number, Scale>();
const powersOfTen: bigint[] = [];

/** The number must be positive and finite. */
export function decimalOf(number: number): Decimal {
  const text = number.toExponential();
  const markAt = text.indexOf('e');
  const digits = text[0]! + text.slice(2, markAt);
  const exponent = Number(text.slice(markAt + 1));
  const lastPower = exponent + 1 - digits.length;
  // A price is at least 1/250 of a bit away from the next double's range, and Grisu2 errs by less.
  const isPrice = lastPower < 0 && lastPower >= -3 && digits.length <= 15;
  return isPrice ? { digits, exponent } : grisu2(number, lastPower);
}

/** No text of the number can end at a higher power of ten than `maxLastPower`. */
function grisu2(number: number, maxLastPower: number): Decimal {
  const { low, middle, high, power, fractionBits } = scaledRangeOf(number);
  for (let lastPower = maxLastPower; ; lastPower--) {
    const place = lastPower + power;
    const zoom = tenTo(Math.max(0, -place));
    const unit = tenTo(Math.max(0, place)) << fractionBits;
    const [top, width, distance] = [high * zoom, (high - low) * zoom, (high - middle) * zoom];
    let count = top / unit;
    let rest = top - count * unit;
    if (rest > width || (rest === width && place < 0)) continue;
    // The candidates descend from the top of the range, for as long as they approach the number.
    for (; width - rest >= unit && 2n * (distance - rest) > unit; rest += unit) count -= 1n;
    const digits = count.toString();
    return { digits, exponent: lastPower + digits.length - 1 };
  }
}

/** Returns the number and the ends of the range that reads back as it, times 10^`power`, in fixed point. */
function scaledRangeOf(number: number) {
  bits.setFloat64(0, number);
  const biasedExponent = bits.getUint16(0) >> 4;
  const fraction = BigInt.asUintN(52, bits.getBigUint64(0));
  const mantissa = biasedExponent === 0 ? fraction : fraction | HIDDEN_BIT;
  const freeBits = biasedExponent === 0 ? 64 - mantissa.toString(2).length : 11;
  const exponent = Math.max(1, biasedExponent) - 1_075 - freeBits;
  const { power, factor, shift } = scaleFor(exponent);
  const product = (mantissa * factor) << BigInt(freeBits);
  const above = factor << BigInt(freeBits - 1);
  const below = mantissa === HIDDEN_BIT ? above >> 1n : above;
  const rounded = product + HALF_UNIT;
  return {
    low: ((rounded - below) >> 64n) + 1n,
    middle: rounded >> 64n,
    high: ((rounded + above) >> 64n) - 1n,
    power,
    fractionBits: BigInt(-(exponent + shift + 64)),
  };
}

/** Two scales can fit, and the first guess decides between them, so it must be that of Redis. */
function scaleFor(exponent: number): Scale {
  const guess = Math.trunc(-(exponent + 87) * Math.log10(2));
  let power = guess - ((guess - LOWEST_POWER) % POWER_STEP);
  for (;;) {
    const scale = scales.get(power) ?? scales.set(power, scaleOf(power)).get(power)!;
    const fractionBits = -(exponent + scale.shift + 64);
    if (fractionBits > MAX_FRACTION_BITS) power += POWER_STEP;
    else if (fractionBits < MIN_FRACTION_BITS) power -= POWER_STEP;
    else return scale;
  }
}

function scaleOf(power: number): Scale {
  const shift = Math.floor(power * Math.log2(10)) - 63;
  const dividend = tenTo(Math.max(0, power)) << BigInt(Math.max(0, -shift));
  const divisor = tenTo(Math.max(0, -power)) << BigInt(Math.max(0, shift));
  return { power, shift, factor: (2n * dividend + divisor) / (2n * divisor) };
}

function tenTo(power: number): bigint {
  return (powersOfTen[power] ??= 10n ** BigInt(power));
}
