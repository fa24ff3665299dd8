/**
 * A leaf packs consecutive items of a collection into one string. The garbage collector sees a single
 * object and never reads its bytes. A leaf is immutable, so forks and snapshots can share it.
 *
 * An item is its name, followed by whichever of a value, a score (f64) and a hash (u32) its format
 * has. Names and values begin with their length in LEB128, and numbers are little-endian. These are
 * the bytes of the edit that adds the item, so a snapshot can copy them.
 */

import { writeByteString, type ByteString } from '../../../../base/codec/byte-string.ts';

export interface Item {
  readonly name: ByteString;
  readonly value: ByteString;
  readonly score: number;
  readonly hash: number;
}

export function itemOf(name: ByteString, value = '', score = 0, hash = 0): Item {
  return { name, value, score, hash };
}

export function weightOf({ name, value }: Item): number {
  return name.length + value.length;
}

/** A collection with at most this many items, and this many bytes in them, is a single leaf. */
export const MAX_SMALL_SIZE = 128;
export const MAX_SMALL_CONTENT_BYTES = 12 * 1_024;

export function isSmall(size: number, contentBytes: number): boolean {
  return size <= MAX_SMALL_SIZE && contentBytes <= MAX_SMALL_CONTENT_BYTES;
}

/**
 * A collection that outgrows the small form keeps its structure up to these limits, and returns to it only
 * when it is small again. One whose size hovers around a limit is therefore not rebuilt at every edit.
 */
export const MAX_LOOSE_SIZE = 160;
export const MAX_LOOSE_CONTENT_BYTES = 16 * 1_024;

/** The whole content of a small collection. */
export interface SmallContent {
  readonly leaf: ByteString;
  readonly size: number;
  /** The bytes of all names and values. */
  readonly contentBytes: number;
}

export const NO_CONTENT: SmallContent = { leaf: '', size: 0, contentBytes: 0 };

export interface LeafFields {
  readonly hasValue?: true;
  readonly hasScore?: true;
  readonly hasHash?: true;
  readonly maxPackedBytes?: number;
}

/** No string in a leaf needs more bytes for its length. */
export const MAX_LENGTH_BYTES = 2;
const SCORE_BYTES = 8;
const HASH_BYTES = 4;
/** V8 copies a shorter slice of a string. A longer one refers to the original. */
const MIN_SLICE_LENGTH = 13;

const { fromCharCode } = String;
const scoreView = new DataView(new ArrayBuffer(SCORE_BYTES));
/** Where each item of the leaf that is being searched begins, and where the last one ends. */
const offsets = new Int32Array(MAX_LOOSE_SIZE + 1);

/** Sorted items are ordered by their hash, or else by their score, and then by their name. */
export class LeafFormat {
  readonly hasValue: boolean;
  /** The bytes of the numbers that end an item. */
  readonly tailBytes: number;
  /** A tree keeps a larger item as an object, so that no edit of a neighbour copies it. */
  readonly maxPackedBytes: number;
  /** Where the item begins whose index the last search of a leaf has returned. */
  foundOffset = 0;
  readonly #hasScore: boolean;
  readonly #hasHash: boolean;

  constructor({ hasValue, hasScore, hasHash, maxPackedBytes = 1_024 }: LeafFields) {
    this.hasValue = hasValue === true;
    this.#hasScore = hasScore === true;
    this.#hasHash = hasHash === true;
    this.tailBytes = (hasScore ? SCORE_BYTES : 0) + (hasHash ? HASH_BYTES : 0);
    this.maxPackedBytes = maxPackedBytes;
  }

  encode({ name, value, score, hash }: Item): ByteString {
    let bytes = lengthOf(name) + name;
    if (this.hasValue) bytes += lengthOf(value) + value;
    if (this.#hasScore) bytes += bytesOfScore(score);
    return this.#hasHash ? bytes + bytesOfWord(hash) : bytes;
  }

  /** Like `encode`, into an array that has enough space. Returns the offset after the item. */
  write({ name, value, score, hash }: Item, bytes: Uint8Array, offset: number): number {
    let at = writeString(name, bytes, offset);
    if (this.hasValue) at = writeString(value, bytes, at);
    if (this.#hasScore) {
      scoreView.setFloat64(0, score, true);
      at = writeWord(
        scoreView.getInt32(4, true),
        bytes,
        writeWord(scoreView.getInt32(0, true), bytes, at),
      );
    }
    return this.#hasHash ? writeWord(hash, bytes, at) : at;
  }

  /** Decodes the item at an offset. The result does not keep the leaf alive. */
  read(leaf: ByteString, offset: number): Item {
    let at = endOfString(leaf, offset);
    const name = stringOf(leaf, startOfString(leaf, offset), at);
    let value = '';
    if (this.hasValue)
      value = stringOf(leaf, startOfString(leaf, at), (at = endOfString(leaf, at)));
    const score = this.#hasScore ? scoreAt(leaf, at) : 0;
    const hash = this.#hasHash ? wordAt(leaf, at + this.tailBytes - HASH_BYTES) : 0;
    return { name, value, score, hash };
  }

  /** Compares the value of the item at an offset without decoding it. The format must have values. */
  valueEquals(leaf: ByteString, offset: number, value: ByteString): boolean {
    return stringEquals(leaf, endOfString(leaf, offset), value);
  }

  /** Returns the offset after the item at `offset`. */
  next(leaf: ByteString, offset: number): number {
    const at = endOfString(leaf, offset);
    return (this.hasValue ? endOfString(leaf, at) : at) + this.tailBytes;
  }

  /** Returns the offset after `count` items. */
  skip(leaf: ByteString, offset: number, count: number): number {
    let at = offset;
    for (let left = count; left > 0; left--) at = this.next(leaf, at);
    return at;
  }

  /** Sums up the lengths of the names and values between two offsets. */
  contentBytesOf(leaf: ByteString, from: number, to: number): number {
    let sum = 0;
    for (let at = from; at < to; at += this.tailBytes) {
      for (let count = this.hasValue ? 2 : 1; count > 0; count--) {
        const start = startOfString(leaf, at);
        at = endOfString(leaf, at);
        sum += at - start;
      }
    }
    return sum;
  }

  /** Checks bytes from outside. Returns undefined unless they are a small leaf with at least one item. */
  measure(leaf: ByteString): SmallContent | undefined {
    let size = 0;
    let contentBytes = 0;
    let at = 0;
    for (; at < leaf.length && size < MAX_SMALL_SIZE; at += this.tailBytes, size++) {
      for (let count = this.hasValue ? 2 : 1; count > 0; count--) {
        const start = startOfString(leaf, at);
        const end = endOfString(leaf, at);
        // A padded length would reach the snapshots of only those nodes that keep the leaf as it is.
        if (start - at === 2 && end - start < 0x80) return undefined;
        contentBytes += end - start;
        at = end;
      }
    }
    const isValid = at === leaf.length && size > 0 && isSmall(size, contentBytes);
    return isValid ? { leaf, size, contentBytes } : undefined;
  }

  hasUniqueNames(leaf: ByteString): boolean {
    const count = this.#fillOffsets(leaf);
    for (let later = 1; later < count; later++) {
      const from = offsets[later]!;
      const length = endOfString(leaf, from) - from;
      for (let earlier = 0; earlier < later; earlier++) {
        const other = offsets[earlier]!;
        let at = length - 1;
        while (at >= 0 && leaf.charCodeAt(from + at) === leaf.charCodeAt(other + at)) at--;
        if (at < 0) return false;
      }
    }
    return true;
  }

  orderOf(item: Item): number {
    return this.#hasHash ? item.hash : item.score;
  }

  /** Like `orderOf`, for the item that ends at this offset. */
  orderBefore(leaf: ByteString, end: number): number {
    if (this.#hasHash) return wordAt(leaf, end - HASH_BYTES);
    return this.#hasScore ? scoreAt(leaf, end - SCORE_BYTES) : 0;
  }

  /** Returns the index of the item with this name, or -1. The leaf need not be sorted. */
  indexOf(leaf: ByteString, name: ByteString): number {
    const { length } = name;
    // Most names differ in their length, at their end, or where an earlier one has differed.
    let probe = length - 1;
    for (let at = 0, index = 0; at < leaf.length; index++) {
      const start = startOfString(leaf, (this.foundOffset = at));
      at = endOfString(leaf, at);
      const mayMatch =
        at - start === length &&
        (length === 0 || leaf.charCodeAt(start + probe) === name.charCodeAt(probe));
      if (mayMatch) {
        if (leaf.endsWith(name, at)) return index;
        probe = length - 1;
        while (leaf.charCodeAt(start + probe) === name.charCodeAt(probe)) probe--;
      }
      at = (this.hasValue ? endOfString(leaf, at) : at) + this.tailBytes;
    }
    return -1;
  }

  /** Returns the index of an item in a sorted leaf, or the complement (~) of where it belongs. */
  search(leaf: ByteString, order: number, name: ByteString): number {
    let low = 0;
    let high = this.#fillOffsets(leaf);
    while (low < high) {
      const middle = (low + high) >>> 1;
      const other = this.orderBefore(leaf, offsets[middle + 1]!);
      const sign = other === order ? compareName(leaf, offsets[middle]!, name) : other - order;
      if (sign === 0) {
        this.foundOffset = offsets[middle]!;
        return middle;
      }
      if (sign < 0) low = middle + 1;
      else high = middle;
    }
    this.foundOffset = offsets[low]!;
    return ~low;
  }

  /** `isBefore` must not search a leaf itself. */
  countBefore(leaf: ByteString, isBefore: (item: Item) => boolean): number {
    let low = 0;
    let high = this.#fillOffsets(leaf);
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isBefore(this.read(leaf, offsets[middle]!))) low = middle + 1;
      else high = middle;
    }
    this.foundOffset = offsets[low]!;
    return low;
  }

  /** Returns the number of items. */
  #fillOffsets(leaf: ByteString): number {
    let count = 0;
    for (let at = 0; at < leaf.length;) offsets[++count] = at = this.next(leaf, at);
    return count;
  }
}

/** Replaces the bytes between two offsets. The result is flat, and keeps no other string alive. */
export function spliced(leaf: ByteString, from: number, to: number, bytes: ByteString): ByteString {
  // Joining a single part would return that part.
  if (bytes === '' && from === 0) return copyOf(leaf, to, leaf.length);
  if (bytes === '' && to === leaf.length) return copyOf(leaf, 0, from);
  return [leaf.slice(0, from), bytes, leaf.slice(to)].join('');
}

/** Is negative if the name of the item at this offset precedes `name`, and 0 if they are equal. */
export function compareName(leaf: ByteString, offset: number, name: ByteString): number {
  if (stringEquals(leaf, offset, name)) return 0;
  return leaf.slice(startOfString(leaf, offset), endOfString(leaf, offset)) < name ? -1 : 1;
}

/** `endsWith` runs natively, whereas V8 compiles `startsWith` into a slower loop of `charCodeAt`. */
function stringEquals(leaf: ByteString, offset: number, other: ByteString): boolean {
  const end = endOfString(leaf, offset);
  return end - startOfString(leaf, offset) === other.length && leaf.endsWith(other, end);
}

function lengthOf({ length }: ByteString): ByteString {
  return length < 0x80 ? fromCharCode(length) : fromCharCode((length & 0x7f) | 0x80, length >>> 7);
}

function writeString(string: ByteString, bytes: Uint8Array, offset: number): number {
  const { length } = string;
  let at = offset;
  if (length >= 0x80) bytes[at++] = (length & 0x7f) | 0x80;
  bytes[at++] = length < 0x80 ? length : length >>> 7;
  writeByteString(string, bytes, at);
  return at + length;
}

function writeWord(word: number, bytes: Uint8Array, at: number): number {
  for (let byte = 0; byte < 4; byte++) bytes[at + byte] = word >>> (8 * byte);
  return at + 4;
}

export function startOfString(leaf: ByteString, offset: number): number {
  return offset + 1 + (leaf.charCodeAt(offset) >>> 7);
}

export function endOfString(leaf: ByteString, offset: number): number {
  const first = leaf.charCodeAt(offset);
  if (first < 0x80) return offset + 1 + first;
  return offset + 2 + (first & 0x7f) + (leaf.charCodeAt(offset + 1) << 7);
}

/**
 * A plain slice would keep its whole leaf alive. A script that collects one field each from many hashes
 * would then hold all of those hashes. Slicing a concatenation makes V8 copy it first.
 */
export function copyOf(leaf: ByteString, from: number, to: number): ByteString {
  const slice = leaf.slice(from, to);
  const isCopied = to - from < MIN_SLICE_LENGTH || to - from === leaf.length;
  return isCopied ? slice : ` ${slice}`.slice(1);
}

/** Like `copyOf`. A string that is most of its leaf may keep the leaf alive. */
function stringOf(leaf: ByteString, from: number, to: number): ByteString {
  return 2 * (to - from) > leaf.length ? leaf.slice(from, to) : copyOf(leaf, from, to);
}

function bytesOfScore(score: number): ByteString {
  scoreView.setFloat64(0, score, true);
  const byte = (at: number): number => scoreView.getUint8(at);
  return fromCharCode(byte(0), byte(1), byte(2), byte(3), byte(4), byte(5), byte(6), byte(7));
}

function bytesOfWord(word: number): ByteString {
  return fromCharCode(word & 0xff, (word >>> 8) & 0xff, (word >>> 16) & 0xff, word >>> 24);
}

function wordAt(leaf: ByteString, at: number): number {
  const low = leaf.charCodeAt(at) | (leaf.charCodeAt(at + 1) << 8);
  return low | (leaf.charCodeAt(at + 2) << 16) | (leaf.charCodeAt(at + 3) << 24);
}

function scoreAt(leaf: ByteString, at: number): number {
  scoreView.setInt32(0, wordAt(leaf, at), true);
  scoreView.setInt32(4, wordAt(leaf, at + 4), true);
  return scoreView.getFloat64(0, true);
}
