/** Builds and cuts byte strings, and charges for it. */

import { allocate, charge, allocateString, chargeComparison, STRING_BYTES } from './meter.ts';

const PIECES_PER_GROUP = 512;
/** The engine copies a shorter substring. */
const MIN_SHARED_LENGTH = 13;

/** Joins its pieces in groups, because a long chain of concatenations burdens the collector. */
export class StringBuilder {
  length = 0;
  private joined = '';
  private pieces: string[] = [];

  add(piece: string): void {
    charge(3);
    allocate(piece.length);
    this.length += piece.length;
    if (this.pieces.push(piece) === PIECES_PER_GROUP) this.finish();
  }

  finish(): string {
    allocateString(0);
    this.joined += this.pieces.length === 1 ? this.pieces[0]! : this.pieces.join('');
    this.pieces = [];
    return this.joined;
  }
}

/** The engine shares the bytes of a long substring with the original. */
export function substring(text: string, start: number, end: number): string {
  allocateString(0);
  return text.slice(start, end);
}

/** Returns an equal string that keeps no longer one alive. The caller counts the copy. */
export function detached(text: string): string {
  // The engine must copy the parts of a concatenation before it can cut it.
  return text.length < MIN_SHARED_LENGTH ? text : ` ${text}`.slice(1);
}

export function repeat(text: string, count: number): string {
  if (count <= 0 || text === '') return '';
  // The engine links one node for each doubling.
  allocate(2 * STRING_BYTES * (32 - Math.clz32(count)));
  allocateString(text.length * count);
  return text.repeat(count);
}

const BYTES_PER_PIECE = 4_096;

export function stringOfBytes(length: number, byteAt: (index: number) => number): string {
  charge(4 + length);
  allocateString(length);
  let text = '';
  for (let start = 0; start < length; start += BYTES_PER_PIECE) {
    const codes = new Array<number>(Math.min(BYTES_PER_PIECE, length - start));
    for (let i = 0; i < codes.length; i++) codes[i] = byteAt(start + i);
    text += String.fromCharCode(...codes);
  }
  return text;
}

/** Returns the part before the first zero byte, which is all that a C function would see. */
export function beforeZero(text: string): string {
  const end = text.indexOf('\0');
  chargeComparison(end < 0 ? text.length : end);
  return end < 0 ? text : text.slice(0, end);
}
