/**
 * How large the next chunk of decided entries to each server may be (X11).
 *
 * One chunk is under way at a time. If it were always small, a server would get less in a round trip than clients write
 * in one, and never reach the end of the log. If it were always large, heartbeats would wait behind it on a slow link.
 */

import { MAX_TRANSFER_BYTES, MIN_TRANSFER_BYTES } from '../../limits.js';
import type { LogIndex, Pid } from '../model/ballot.js';

interface SentChunk {
  readonly endIdx: LogIndex;
  readonly maxBytes: number;
  readonly atTick: number;
}

export class TransferPace {
  readonly #patienceTicks: number;
  /** The last one to each server, if that was full. */
  readonly #sent = new Map<Pid, SentChunk>();
  #ticks = 0;

  constructor(electionTickTimeout: number) {
    this.#patienceTicks = Math.max(1, Math.floor(electionTickTimeout / 4));
  }

  tick(): void {
    this.#ticks += 1;
  }

  /** What would have come in time, by how long the last chunk took; twice as much as that one at most. */
  maxBytes(to: Pid, fromIdx: LogIndex): number {
    const last = this.#sent.get(to);
    if (last?.endIdx !== fromIdx) return MIN_TRANSFER_BYTES;
    const factor = Math.min(2, this.#patienceTicks / (this.#ticks - last.atTick));
    const bytes = Math.floor(factor * last.maxBytes);
    return Math.max(MIN_TRANSFER_BYTES, Math.min(bytes, MAX_TRANSFER_BYTES));
  }

  /** A chunk that was not full says nothing about the link. */
  sent(to: Pid, chunk: Omit<SentChunk, 'atTick'> & { readonly isFull: boolean }): void {
    if (chunk.isFull) this.#sent.set(to, { ...chunk, atTick: this.#ticks });
    else this.#sent.delete(to);
  }
}
