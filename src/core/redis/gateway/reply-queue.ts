/**
 * Holds the replies that a client has not read yet.
 *
 * The socket gets them in small portions. If it got them all, it would report nothing until the
 * last byte had left, and a slow client could not be told from one that has stopped reading.
 */

import type { Writable } from 'node:stream';

import type { ByteString } from '../../codec/byte-string.js';

const PORTION_BYTES = 64 * 1024;

export class ReplyQueue {
  readonly #socket: Writable;
  /** Full portions. They are buffers, which keeps them out of V8's limited heap. */
  #portions: Buffer[] = [];
  #portionBytes = 0;
  /** The replies after the last full portion. */
  #tail: ByteString = '';

  constructor(socket: Writable) {
    this.#socket = socket;
  }

  get isEmpty(): boolean {
    return this.#portionBytes === 0 && this.#tail === '';
  }

  /** Includes the bytes that the socket has accepted but not sent. */
  get sizeBytes(): number {
    return this.#portionBytes + this.#tail.length + this.#socket.writableLength;
  }

  push(bytes: ByteString): void {
    this.#tail += bytes;
    if (this.#tail.length >= 2 * PORTION_BYTES) {
      const buffer = Buffer.from(this.#tail, 'latin1');
      for (let at = 0; at < buffer.length; at += PORTION_BYTES) {
        this.#portions.push(buffer.subarray(at, at + PORTION_BYTES));
      }
      this.#portionBytes += buffer.length;
      this.#tail = '';
    }
    this.send();
  }

  /** Writes as much as the socket accepts. Call this again on its `drain` event. */
  send(): void {
    const socket = this.#socket;
    while (!this.isEmpty && !socket.writableNeedDrain && !socket.destroyed) {
      const portion = this.#portions.shift();
      if (portion === undefined) {
        const tail = this.#tail;
        this.#tail = '';
        socket.write(tail, 'latin1');
      } else {
        this.#portionBytes -= portion.length;
        socket.write(portion);
      }
    }
  }

  clear(): void {
    this.#portions = [];
    this.#portionBytes = 0;
    this.#tail = '';
  }
}
