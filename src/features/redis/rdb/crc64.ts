/** The checksum of RDB: the reflected CRC-64 with the Jones polynomial, in two halves of 32 bits. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { littleEndian } from './encode.ts';

const POLYNOMIAL_HIGH = 0x95ac9329;
const POLYNOMIAL_LOW = 0xac4bc9b5;

const HIGH = new Int32Array(256);
const LOW = new Int32Array(256);
for (let byte = 0; byte < 256; byte++) {
  let [high, low] = [0, byte];
  for (let bit = 0; bit < 8; bit++) {
    const mask = -(low & 1);
    low = ((low >>> 1) | (high << 31)) ^ (POLYNOMIAL_LOW & mask);
    high = (high >>> 1) ^ (POLYNOMIAL_HIGH & mask);
  }
  HIGH[byte] = high;
  LOW[byte] = low;
}

export class Crc64 {
  #high = 0;
  #low = 0;

  add(bytes: Uint8Array): this {
    let high = this.#high;
    let low = this.#low;
    for (let at = 0, end = bytes.length; at < end; at++) {
      const index = (low ^ bytes[at]!) & 255;
      low = ((low >>> 8) | (high << 24)) ^ LOW[index]!;
      high = (high >>> 8) ^ HIGH[index]!;
    }
    this.#high = high;
    this.#low = low;
    return this;
  }

  /** The checksum as it is stored. */
  digest(): ByteString {
    return littleEndian(this.#low >>> 0, 4) + littleEndian(this.#high >>> 0, 4);
  }
}
