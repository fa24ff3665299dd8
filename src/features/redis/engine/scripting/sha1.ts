/** SHA-1 (FIPS 180-4), which names scripts. This module is pure, so it cannot use `node:crypto`. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Meter } from '../model/command.ts';

export const SHA1_LENGTH = 40;

const BLOCK_BYTES = 64;
const SCHEDULE = new Int32Array(80);

/** Returns the digest as 40 hexadecimal digits in lower case. */
export function sha1Hex(bytes: ByteString, meter: Meter): ByteString {
  const { length } = bytes;
  // The padding is a one bit, zeros, and the number of bits as a 64-bit integer.
  const paddedLength = Math.ceil((length + 9) / BLOCK_BYTES) * BLOCK_BYTES;
  meter.charge(100 + paddedLength);
  meter.allocate(512);
  const state = Int32Array.of(0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0);
  for (let start = 0; start < paddedLength; start += BLOCK_BYTES) {
    for (let i = 0, at = start; i < 16; i++) {
      let word = 0;
      for (const end = at + 4; at < end; at++) {
        word = (word << 8) | (at < length ? bytes.charCodeAt(at) : at === length ? 0x80 : 0);
      }
      SCHEDULE[i] = word;
    }
    if (start + BLOCK_BYTES === paddedLength) {
      SCHEDULE[14] = length >>> 29;
      SCHEDULE[15] = length << 3;
    }
    compress(state);
  }
  let hex = '';
  for (const word of state) hex += hexOfHalf(word >>> 16) + hexOfHalf(word & 0xffff);
  return hex;
}

function hexOfHalf(half: number): string {
  return (0x10000 | half).toString(16).slice(1);
}

function rotate(word: number, count: number): number {
  return (word << count) | (word >>> (32 - count));
}

/** Mixes the block in the first 16 words of `SCHEDULE` into the state. */
function compress(state: Int32Array): void {
  const w = SCHEDULE;
  let a = state[0]!;
  let b = state[1]!;
  let c = state[2]!;
  let d = state[3]!;
  let e = state[4]!;
  for (let t = 0; t < 80; t++) {
    if (t >= 16) w[t] = rotate(w[t - 3]! ^ w[t - 8]! ^ w[t - 14]! ^ w[t - 16]!, 1);
    let mixed: number;
    if (t < 20) mixed = ((b & c) | (~b & d)) + 0x5a827999;
    else if (t < 40) mixed = (b ^ c ^ d) + 0x6ed9eba1;
    else if (t < 60) mixed = ((b & c) | (b & d) | (c & d)) + (0x8f1bbcdc | 0);
    else mixed = (b ^ c ^ d) + (0xca62c1d6 | 0);
    const next = (rotate(a, 5) + mixed + e + w[t]!) | 0;
    e = d;
    d = c;
    c = rotate(b, 30);
    b = a;
    a = next;
  }
  state[0]! += a;
  state[1]! += b;
  state[2]! += c;
  state[3]! += d;
  state[4]! += e;
}
