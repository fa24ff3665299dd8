/** The signed 64-bit integers with which Redis counts. */

export const MIN_I64 = -(2n ** 63n);
export const MAX_I64 = 2n ** 63n - 1n;

const CANONICAL_DECIMAL = /^(?:0|-?[1-9][0-9]{0,18})$/;

export function isI64(number: bigint): boolean {
  return number >= MIN_I64 && number <= MAX_I64;
}

/** Parses a canonical decimal. Returns undefined for any other string, such as `+1` or `-0`. */
export function parseI64(text: string): bigint | undefined {
  if (!CANONICAL_DECIMAL.test(text)) return undefined;
  const number = BigInt(text);
  return isI64(number) ? number : undefined;
}
