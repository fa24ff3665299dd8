/**
 * Holds the replies that a client has not read yet.
 *
 * The socket gets them in small portions. If it got them all, it would report nothing until the
 * last byte had left, and a slow client could not be told from one that has stopped reading.
 */

import type { Writable } from 'node:stream';

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { SharedBytes } from '../model/push.ts';
import type { MemoryBudget } from './memory-budget.ts';

const PORTION_BYTES = 64 * 1024;

export class ReplyQueue {
  readonly #socket: Writable;
  readonly #budget: Pick<MemoryBudget, 'sharedBytes'>;
  /** The older replies. They are buffers, which keeps them out of V8's limited heap. */
  readonly #blocks: SharedBytes[] = [];
  #blockBytes = 0;
  /** How much of the first block the socket has accepted. */
  #sentBytes = 0;
  /** The replies after the last block. */
  #tail: ByteString = '';

  constructor(socket: Writable, budget: Pick<MemoryBudget, 'sharedBytes'>) {
    this.#socket = socket;
    this.#budget = budget;
  }

  get isEmpty(): boolean {
    return this.#blockBytes === 0 && this.#tail === '';
  }

  /** Includes the bytes that the socket has accepted but not sent, and all of a partly sent block. */
  get sizeBytes(): number {
    return this.#blockBytes + this.#tail.length + this.#socket.writableLength;
  }

  push(bytes: ByteString | SharedBytes): void {
    if (typeof bytes === 'string' && bytes.length < 2 * PORTION_BYTES) {
      this.#tail += bytes;
      if (this.#tail.length >= 2 * PORTION_BYTES) this.#closeTail();
    } else {
      this.#closeTail();
      if (typeof bytes === 'string') this.#addBlocks(bytes);
      else this.#add(bytes);
    }
    this.send();
  }

  /** Writes as much as the socket accepts. Call this again on its `drain` event. */
  send(): void {
    const socket = this.#socket;
    while (!this.isEmpty && !socket.writableNeedDrain && !socket.destroyed) {
      const block = this.#blocks[0];
      if (block === undefined) {
        const tail = this.#tail;
        this.#tail = '';
        socket.write(tail, 'latin1');
      } else {
        const portion = block.buffer.subarray(this.#sentBytes, (this.#sentBytes += PORTION_BYTES));
        if (this.#sentBytes >= block.buffer.length) {
          this.#sentBytes = 0;
          this.#release(this.#blocks.shift()!);
        }
        socket.write(portion);
      }
    }
  }

  clear(): void {
    for (const block of this.#blocks.splice(0)) this.#release(block);
    this.#sentBytes = 0;
    this.#tail = '';
  }

  #closeTail(): void {
    this.#addBlocks(this.#tail);
    this.#tail = '';
  }

  /** Separate buffers free the memory of a large reply while the client reads it. */
  #addBlocks(bytes: ByteString): void {
    for (let at = 0; at < bytes.length; at += PORTION_BYTES) {
      const buffer = Buffer.from(bytes.slice(at, at + PORTION_BYTES), 'latin1');
      this.#add({ buffer, holderCount: 0 });
    }
  }

  #add(block: SharedBytes): void {
    this.#blocks.push(block);
    this.#blockBytes += block.buffer.length;
    if (block.holderCount++ > 0) this.#budget.sharedBytes += block.buffer.length;
  }

  #release(block: SharedBytes): void {
    this.#blockBytes -= block.buffer.length;
    if (--block.holderCount > 0) this.#budget.sharedBytes -= block.buffer.length;
  }
}
