/**
 * Redis arguments and replies are arbitrary bytes. The gateway holds them in strings, because V8
 * slices, compares and joins strings much faster than it creates buffers.
 */

import { Buffer, isUtf8 } from 'node:buffer';

/** A string with one character, from 0 to 255, for each byte: Node's `latin1` encoding. */
export type ByteString = string;

const NON_ASCII = /[\u0080-\uffff]/;

/** Returns the UTF-8 bytes of a string. */
export function bytesOfText(text: string): ByteString {
  return NON_ASCII.test(text) ? Buffer.from(text, 'utf8').toString('latin1') : text;
}

/** Decodes UTF-8. Returns undefined if the bytes are not valid UTF-8. */
export function textOfBytes(bytes: ByteString): string | undefined {
  if (!NON_ASCII.test(bytes)) return bytes;
  const buffer = Buffer.from(bytes, 'latin1');
  return isUtf8(buffer) ? buffer.toString('utf8') : undefined;
}
