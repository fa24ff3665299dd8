/** A seed has 64 bits. It is parsed from decimal or 0x…, and printed as 0x and 16 hex digits. */

import { Prng } from './prng.ts';

const MAX_SEED = 2n ** 64n - 1n;

/** Returns undefined if the string is not a valid seed. */
export function parseSeed(text: string): bigint | undefined {
  if (!/^(0x[0-9a-f]{1,16}|[0-9]{1,20})$/i.test(text)) return undefined;
  const seed = BigInt(text);
  return seed <= MAX_SEED ? seed : undefined;
}

export function formatSeed(seed: bigint): string {
  return `0x${seed.toString(16).padStart(16, '0')}`;
}

/** Returns an independent random stream for this seed and name. */
export function randomOf(seed: bigint, name: string): Prng {
  return new Prng(formatSeed(seed)).split(name);
}
