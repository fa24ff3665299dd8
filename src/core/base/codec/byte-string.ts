/**
 * Redis arguments and replies are arbitrary bytes. They are held in strings, because V8
 * slices, compares and joins strings much faster than it creates buffers.
 */

import { Buffer, isAscii as isAsciiBuffer, isUtf8 } from 'node:buffer';

import { MAX_SHORT_ASCII, shortAscii } from './short-ascii.ts';

/** A string with one character, from 0 to 255, for each byte: Node's `latin1` encoding. */
export type ByteString = string;

/** Up to this length, a loop writes a string faster than a call into Node does. */
const SHORT_LENGTH = 48;
/** From this length on, Node counts the bytes of a string faster than a regular expression scans it. */
const LONG_LENGTH = 1_024;
const NON_ASCII = /[\u0080-\uffff]/;

/** Returns the UTF-8 bytes of a string. */
export function bytesOfText(text: string): ByteString {
  return isAscii(text) ? text : Buffer.from(text, 'utf8').toString('latin1');
}

/** Decodes UTF-8. Returns undefined if the bytes are not valid UTF-8. */
export function textOfBytes(bytes: ByteString): string | undefined {
  if (isAscii(bytes)) return bytes;
  const buffer = Buffer.from(bytes, 'latin1');
  return isUtf8(buffer) ? buffer.toString('utf8') : undefined;
}

/** Validates UTF-8 in native code, which is the fastest way for a long array. */
export function isUtf8Array(bytes: Uint8Array): boolean {
  return isUtf8(bytes);
}

/** The UTF-8 size of a well-formed string, which native code counts fastest if the string is long. */
export function nativeUtf8Size(text: string): number {
  return Buffer.byteLength(text);
}

export function isAsciiArray(bytes: Uint8Array): boolean {
  return isAsciiBuffer(bytes);
}

/** Returns `bytes[from, to)` as a flat string that shares no memory with anything else. */
export function readByteString(bytes: Uint8Array, from = 0, to = bytes.length): ByteString {
  if (to - from <= MAX_SHORT_ASCII) return shortAscii(bytes, from, to - from);
  return bufferOf(bytes).toString('latin1', from, to);
}

/** Writes the bytes at `offset`. The caller ensures that they fit. */
export function writeByteString(bytes: ByteString, target: Uint8Array, offset: number): void {
  const { length } = bytes;
  if (length > SHORT_LENGTH) bufferOf(target).write(bytes, offset, 'latin1');
  else for (let at = 0; at < length; at++) target[offset + at] = bytes.charCodeAt(at);
}

/** Orders by bytes, as `memcmp` does. */
export function compareBytes(a: ByteString, b: ByteString): number {
  return a < b ? -1 : a === b ? 0 : 1;
}

export function arrayOfBytes(bytes: ByteString): Uint8Array {
  return Buffer.from(bytes, 'latin1');
}

/** Returns a view of the bytes from which `readByteString` reads fastest. */
export function fastViewOf(bytes: Uint8Array): Uint8Array {
  return bufferOf(bytes);
}

/** This is not exported, because the package's types must not need those of Node. */
function bufferOf(bytes: Uint8Array): Buffer {
  if (bytes instanceof Buffer) return bytes;
  const { buffer, byteOffset, length } = bytes;
  if (!(buffer as ArrayBuffer).resizable) return Buffer.from(buffer, byteOffset, length);
  // `Buffer.from` gives each view of a resizable buffer a hidden class of its own, which
  // slows down every function that accesses such views.
  return Object.setPrototypeOf(
    new Uint8Array(buffer, byteOffset, length),
    Buffer.prototype as Buffer,
  ) as Buffer;
}

function isAscii(text: string): boolean {
  if (text.length >= LONG_LENGTH) return nativeUtf8Size(text) === text.length;
  // Starting a regular expression costs more than a loop over a few characters.
  if (text.length > MAX_SHORT_ASCII) return !NON_ASCII.test(text);
  let bits = 0;
  for (let at = 0; at < text.length; at++) bits |= text.charCodeAt(at);
  return bits < 0x80;
}

/** Copies bytes that are kept for long, because a slice keeps the whole string alive that it was cut from. */
export function copyOf(bytes: ByteString): ByteString {
  return readByteString(arrayOfBytes(bytes));
}
