/** Encodes the numbers and strings of RDB. */

import { readByteString, type ByteString } from '../../../core/base/codec/byte-string.ts';
import { idOf, type StreamId } from '../../../core/store/kv/redis/stream/id.ts';

const SMALL_INTEGER = /^(?:0|-?[1-9]\d{0,9})$/;
const SCRATCH = new Uint8Array(8);
const SCRATCH_VIEW = new DataView(SCRATCH.buffer);

export const byte = String.fromCharCode;

/** `number` is a safe integer. A negative one is written in two's complement. */
export function littleEndian(number: number, sizeBytes: number): ByteString {
  let bytes = '';
  for (let rest = number; bytes.length < sizeBytes; rest = Math.floor(rest / 256)) {
    bytes += byte(rest & 255);
  }
  return bytes;
}

export function encodeInt64(number: bigint): ByteString {
  SCRATCH_VIEW.setBigInt64(0, number, true);
  return readByteString(SCRATCH);
}

export function encodeDouble(number: number): ByteString {
  SCRATCH_VIEW.setFloat64(0, number, true);
  return readByteString(SCRATCH);
}

/** RDB calls every unsigned number of up to 64 bits a length. */
export function encodeLength(number: number | bigint): ByteString {
  if (number < 64) return byte(Number(number));
  if (number < 16_384) return byte(0x40 | (Number(number) >> 8), Number(number) & 255);
  const bigEndian = idOf(0, number);
  return number < 2 ** 32 ? `\x80${bigEndian.slice(-4)}` : `\x81${bigEndian.slice(-8)}`;
}

export function encodeString(bytes: ByteString): ByteString {
  if (bytes.length <= 11 && SMALL_INTEGER.test(bytes)) {
    const number = Number(bytes);
    if ((number << 24) >> 24 === number) return `\xc0${littleEndian(number, 1)}`;
    if ((number << 16) >> 16 === number) return `\xc1${littleEndian(number, 2)}`;
    if ((number | 0) === number) return `\xc2${littleEndian(number, 4)}`;
  }
  return encodeLength(bytes.length) + bytes;
}

/** Returns the milliseconds and the sequence number of an id, or of the id of an entry. */
export function halvesOf(id: StreamId): readonly [bigint, bigint] {
  const halfAt = (from: number): bigint => {
    for (let at = 0; at < 8; at++) SCRATCH[at] = id.charCodeAt(from + at);
    return SCRATCH_VIEW.getBigUint64(0);
  };
  return [halfAt(0), halfAt(8)];
}
