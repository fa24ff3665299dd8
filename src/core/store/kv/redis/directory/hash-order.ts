/**
 * The rows of a key directory, sorted by the hashes and then by the names of their keys. A row is the
 * number under which a key's record is stored.
 *
 * The order is a list of blocks outside the JavaScript heap. A position names a block and an index in
 * it, and is valid until the order changes.
 */

import type { ByteString } from '../../../../base/codec/byte-string.ts';
import { Arena } from '../../table/arena.ts';

/** A block is its count, followed by a hash, a row and a generation for each key. */
const BLOCK_WORDS = 1_024;
const KEY_WORDS = 3;
const CAPACITY = (BLOCK_WORDS - 1) / KEY_WORDS;
/** Loading leaves space in each block, or the next writes would split all blocks at once. */
const LOADED_COUNT = 256;
/** Two neighbours that have no more keys together are merged. */
const MERGED_COUNT = 192;
const INDEX_BITS = 9;
const INDEX_MASK = (1 << INDEX_BITS) - 1;

/** The position after the last key. */
export const END = -1;

export class HashOrder {
  /** Is negative if the key in the row precedes the name, and 0 if they are equal. */
  readonly #compare: (row: number, name: ByteString) => number;
  readonly #arena = new Arena();
  /** The blocks by their ids. The ids of unused ones are in `#spareIds`. */
  readonly #blocks: Int32Array[] = [];
  readonly #spareIds: number[] = [];
  /** The first hash and the id of each block in use. No such block is empty. */
  #list = new Int32Array(2);
  #blockCount = 0;

  constructor(compare: (row: number, name: ByteString) => number) {
    this.#compare = compare;
  }

  get first(): number {
    return this.#blockCount === 0 ? END : 0;
  }

  /** -1 if there is no key. */
  get lastHash(): number {
    if (this.#blockCount === 0) return -1;
    const block = this.#blockAt(this.#blockCount - 1);
    return block[wordOf(block[0]! - 1)]!;
  }

  hashAt(position: number): number {
    return this.#blockAt(position >> INDEX_BITS)[wordOf(position)]!;
  }

  rowAt(position: number): number {
    return this.#blockAt(position >> INDEX_BITS)[wordOf(position) + 1]!;
  }

  generationAt(position: number): number {
    return this.#blockAt(position >> INDEX_BITS)[wordOf(position) + 2]!;
  }

  setGeneration(position: number, generation: number): void {
    this.#blockAt(position >> INDEX_BITS)[wordOf(position) + 2] = generation;
  }

  after(position: number): number {
    return this.atOrAfter(position + 1);
  }

  /** Turns the place where a key belongs into the position of the next key. */
  atOrAfter(position: number): number {
    const at = position >> INDEX_BITS;
    if (at >= this.#blockCount) return END;
    if ((position & INDEX_MASK) < this.#blockAt(at)[0]!) return position;
    return at + 1 === this.#blockCount ? END : (at + 1) << INDEX_BITS;
  }

  /** Returns a position for a number from 0 up to 1. Keys in emptier blocks are a little likelier. */
  sample(random: number): number {
    const place = random * this.#blockCount;
    const at = Math.floor(place);
    return (at << INDEX_BITS) + Math.floor((place - at) * this.#blockAt(at)[0]!);
  }

  /** Returns the position of a key, or the complement (~) of the place where it belongs. */
  find(hash: number, name: ByteString): number {
    if (this.#blockCount === 0) return ~0;
    const at = this.#blockOf(hash, name);
    const block = this.#blockAt(at);
    let low = 0;
    for (let high = block[0]!; low < high;) {
      const middle = (low + high) >>> 1;
      const word = 1 + KEY_WORDS * middle;
      const sign = block[word]! - hash || this.#compare(block[word + 1]!, name);
      if (sign === 0) return (at << INDEX_BITS) + middle;
      if (sign < 0) low = middle + 1;
      else high = middle;
    }
    return ~((at << INDEX_BITS) + low);
  }

  insert(place: number, hash: number, row: number, generation: number): void {
    let at = place >> INDEX_BITS;
    let index = place & INDEX_MASK;
    if (this.#blockCount === 0) this.#addBlock(0);
    else if (this.#blockAt(at)[0] === CAPACITY) {
      const half = CAPACITY >> 1;
      this.#addBlock(at + 1);
      this.#move(at, half, at + 1);
      if (index > half) [at, index] = [at + 1, index - half];
    }
    const block = this.#blockAt(at);
    const word = wordOf(index);
    if (index < block[0]!) block.copyWithin(word + KEY_WORDS, word, wordOf(block[0]!));
    block[0]! += 1;
    block[word] = hash;
    block[word + 1] = row;
    block[word + 2] = generation;
    if (index === 0) this.#list[2 * at] = hash;
  }

  /** The hash must be above `lastHash`. */
  append(hash: number, row: number, generation: number): void {
    let at = this.#blockCount - 1;
    if (at < 0 || this.#blockAt(at)[0]! >= LOADED_COUNT) this.#addBlock(++at);
    this.insert((at << INDEX_BITS) + this.#blockAt(at)[0]!, hash, row, generation);
  }

  remove(position: number): void {
    const at = position >> INDEX_BITS;
    const block = this.#blockAt(at);
    const word = wordOf(position);
    block.copyWithin(word, word + KEY_WORDS, wordOf(block[0]!));
    const count = (block[0]! -= 1);
    this.#list[2 * at] = block[1]!;
    if (count === 0) this.#removeBlock(at);
    else if (count <= MERGED_COUNT / 2 && !this.#merge(at)) this.#merge(at - 1);
  }

  /** The last block whose first key is not after the given one, or else the first block. */
  #blockOf(hash: number, name: ByteString): number {
    const list = this.#list;
    let low = 1;
    for (let high = this.#blockCount; low < high;) {
      const middle = (low + high) >>> 1;
      const sign = list[2 * middle]! - hash || this.#compare(this.#blockAt(middle)[2]!, name);
      if (sign <= 0) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  #blockAt(at: number): Int32Array {
    return this.#blocks[this.#list[2 * at + 1]!]!;
  }

  /** Merges a block and the next one, if both exist and have few keys. */
  #merge(at: number): boolean {
    if (at < 0 || at + 1 >= this.#blockCount) return false;
    if (this.#blockAt(at)[0]! + this.#blockAt(at + 1)[0]! > MERGED_COUNT) return false;
    this.#move(at + 1, 0, at);
    this.#removeBlock(at + 1);
    return true;
  }

  /** Moves the keys of one block, from an index on, to the end of another. */
  #move(fromAt: number, index: number, toAt: number): void {
    const [from, to] = [this.#blockAt(fromAt), this.#blockAt(toAt)];
    to.set(from.subarray(wordOf(index), wordOf(from[0]!)), wordOf(to[0]!));
    to[0]! += from[0]! - index;
    from[0] = index;
    this.#list[2 * toAt] = to[1]!;
  }

  #addBlock(at: number): void {
    if (this.#list.length === 2 * this.#blockCount) {
      const old = this.#list;
      (this.#list = new Int32Array(2 * old.length)).set(old);
    }
    this.#list.copyWithin(2 * at + 2, 2 * at, 2 * this.#blockCount++);
    this.#list[2 * at + 1] =
      this.#spareIds.pop() ?? this.#blocks.push(this.#arena.allocate(Int32Array, BLOCK_WORDS)) - 1;
  }

  #removeBlock(at: number): void {
    this.#spareIds.push(this.#list[2 * at + 1]!);
    this.#list.copyWithin(2 * at, 2 * at + 2, 2 * this.#blockCount--);
  }
}

function wordOf(position: number): number {
  return 1 + KEY_WORDS * (position & INDEX_MASK);
}
