/**
 * Tracks the total size of the responses that a node's clients have not read, so that slow clients
 * cannot exhaust its memory (R9).
 *
 * Above half of the limit (`isHigh`), the node rejects reads whose responses are large. Above
 * the limit, the client with the most unread bytes is disconnected.
 */

import { MAX_UNREAD_ANSWER_BYTES } from '../base/limits.ts';

export interface Reader {
  readonly unreadBytes: number;
  giveUp(reason: string): void;
}

export class UnreadAnswers {
  readonly #readers: Iterable<Reader>;
  #totalBytes = 0;

  constructor(readers: Iterable<Reader>) {
    this.#readers = readers;
  }

  get isHigh(): boolean {
    return this.#totalBytes > MAX_UNREAD_ANSWER_BYTES / 2;
  }

  count(changeBytes: number): void {
    this.#totalBytes += changeBytes;
    if (changeBytes > 0 && this.#totalBytes > MAX_UNREAD_ANSWER_BYTES) this.#giveUpSlowest();
  }

  #giveUpSlowest(): void {
    let slowest: Reader | undefined;
    for (const reader of this.#readers) {
      if (reader.unreadBytes > (slowest?.unreadBytes ?? 0)) slowest = reader;
    }
    slowest?.giveUp(`the clients of this node have not read ${this.#totalBytes} bytes`);
  }
}
