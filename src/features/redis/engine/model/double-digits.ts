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

/** Grisu2 errs by less than this share of the number's last bit. */
const MAX_ERROR = 1 / 250;
/** The powers of ten that a double holds exactly. */
const EXACT_POWERS = Array.from({ length: 23 }, (_, power) => Number(`1e${power}`));
/** A double may not hold all digits, so only this many of the last are compared. */
const END_DIGITS = 8;
const SPLITTER = 2 ** 27 + 1;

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
  return isClearCase(number, digits, -lastPower) ? { digits, exponent } : grisu2(number, lastPower);
}

/**
 * Whether Grisu2 must choose these digits too, which are the shortest and closest. That holds if their
 * distance from the number is clearly below half of their last place, and half of the number's last bit.
 */
function isClearCase(number: number, digits: string, placeCount: number): boolean {
  const scale = placeCount > 0 ? EXACT_POWERS[placeCount] : undefined;
  if (scale === undefined) return false;
  const product = number * scale;
  const end = Number(digits.slice(-END_DIGITS));
  const distance = Math.abs(
    (product % 10 ** END_DIGITS) - end + errorOfProduct(number, scale, product),
  );
  bits.setFloat64(0, number);
  const high = bits.getUint32(0);
  // The range below a power of two is half as wide.
  const share = (high & 0xf_ffff) === 0 && bits.getUint32(4) === 0 ? 1 / 4 : 1 / 2;
  bits.setUint32(0, high & 0x7ff0_0000);
  bits.setUint32(4, 0);
  const lastBit = bits.getFloat64(0) * Number.EPSILON * scale;
  return distance + MAX_ERROR * lastBit < Math.min(share * lastBit, 1 / 2);
}

/** Returns exactly what the rounded product lacks, by Dekker's method of splitting each factor in halves. */
function errorOfProduct(a: number, b: number, product: number): number {
  const aHigh = SPLITTER * a - (SPLITTER * a - a);
  const bHigh = SPLITTER * b - (SPLITTER * b - b);
  const [aLow, bLow] = [a - aHigh, b - bHigh];
  return aHigh * bHigh - product + aHigh * bLow + aLow * bHigh + aLow * bLow;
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
