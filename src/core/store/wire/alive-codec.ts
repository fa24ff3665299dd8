/**
 * The `alive` frame, with which a node checks a TCP connection that it dialled (N17). Its body is
 * one number. A probe counts from 1, and its answer repeats the number. An answer of 0 says only
 * that bytes are arriving.
 */

import { decodeAll, type Decoded } from '../../base/codec/decoded.ts';
import { beginFrame, endFrame, FRAME_KIND } from '../../log/wire/frame.ts';

const MAX_BODY_BYTES = 8;

export function encodeAlive(number: number): Uint8Array {
  const writer = beginFrame(MAX_BODY_BYTES);
  writer.uint(number);
  return endFrame(writer, FRAME_KIND.alive, MAX_BODY_BYTES);
}

export function decodeAlive(body: Uint8Array): Decoded<number> {
  return decodeAll(body, (reader) => reader.uint());
}
