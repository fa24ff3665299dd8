/** Austin Appleby's MurmurHash64A, computed in halves of 32 bits because bigints are much slower. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';

const FACTOR_HIGH = 0xc6a4a793;
const FACTOR_LOW = 0x5bd1e995;
const SHIFT = 47;

class Word64 {
  high = 0;
  low = 0;

  /** Loads up to eight bytes, the least significant first. */
  load(bytes: ByteString, from: number): this {
    const to = Math.min(from + 8, bytes.length);
    this.low = wordOf(bytes, from, Math.min(from + 4, to));
    this.high = wordOf(bytes, from + 4, to);
    return this;
  }

  xor(high: number, low: number): this {
    this.high ^= high;
    this.low ^= low;
    return this;
  }

  xorShifted(): this {
    return this.xor(0, this.high >>> (SHIFT - 32));
  }

  multiply(): this {
    const { high, low } = this;
    // Each product of 16 and 31 bits is exact in a double.
    const lowerProduct = Math.floor(((low & 0xffff) * FACTOR_LOW) / 0x10000);
    const carry = Math.floor(((low >>> 16) * FACTOR_LOW + lowerProduct) / 0x10000);
    this.high = (Math.imul(high, FACTOR_LOW) + Math.imul(low, FACTOR_HIGH) + carry) | 0;
    this.low = Math.imul(low, FACTOR_LOW);
    return this;
  }
}

function wordOf(bytes: ByteString, from: number, to: number): number {
  let word = 0;
  for (let at = to - 1; at >= from; at--) word = (word << 8) | bytes.charCodeAt(at);
  return word;
}

/** `seed` has 32 bits. Both halves of the result are signed. */
export function murmurHash64(bytes: ByteString, seed: number): { high: number; low: number } {
  const hash = new Word64().xor(0, bytes.length).multiply().xor(0, seed);
  const block = new Word64();
  for (let at = 0; at < bytes.length; at += 8) {
    block.load(bytes, at);
    if (at + 8 <= bytes.length) block.multiply().xorShifted().multiply();
    hash.xor(block.high, block.low).multiply();
  }
  return hash.xorShifted().multiply().xorShifted();
}
