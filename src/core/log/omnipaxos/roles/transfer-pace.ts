/**
 * Adapts the size of the chunks in which decided entries are sent to a lagging server, to suit that
 * server's link (X11).
 *
 * Only one chunk is in flight at a time. With small chunks, a server could receive less per round
 * trip than clients write, and never catch up. With large chunks, heartbeats would be delayed on a
 * slow link.
 *
 * The receiver may be a learner, which answers no heartbeats. Its distance is therefore taken from
 * the time that a chunk of the minimum size needs (E10).
 */

import { MAX_TRANSFER_BYTES, MIN_TRANSFER_BYTES } from '../../../base/limits.ts';
import type { LogIndex, Pid } from '../model/ballot.ts';
import { maxDistanceTicks } from './round-trips.ts';

interface SentChunk {
  readonly endIdx: LogIndex;
  readonly maxBytes: number;
  readonly atTick: number;
}

export class TransferPace {
  readonly #targetTicks: number;
  readonly #maxDistanceTicks: number;
  readonly #distanceTicks = new Map<Pid, number>();
  /** The last chunk sent to each server, if it was full (cut short by its size limit). */
  readonly #sent = new Map<Pid, SentChunk>();
  #ticks = 0;

  constructor(electionTickTimeout: number) {
    this.#targetTicks = Math.max(1, Math.floor(electionTickTimeout / 4));
    this.#maxDistanceTicks = maxDistanceTicks(electionTickTimeout);
  }

  tick(): void {
    this.#ticks += 1;
  }

  /**
   * Returns the size limit for the next chunk: what would arrive within the target time plus the
   * distance at the rate of the last chunk, but at most twice that chunk's limit. A chunk that does
   * not continue a full one gets the minimum size.
   */
  maxBytes(to: Pid, fromIdx: LogIndex): number {
    const last = this.#sent.get(to);
    if (last?.endIdx !== fromIdx) return MIN_TRANSFER_BYTES;
    const tookTicks = this.#ticks - last.atTick;
    const isSmallest = last.maxBytes === MIN_TRANSFER_BYTES;
    const knownTicks = isSmallest ? this.#maxDistanceTicks : (this.#distanceTicks.get(to) ?? 0);
    const distanceTicks = Math.min(knownTicks, tookTicks);
    this.#distanceTicks.set(to, distanceTicks);
    const factor = Math.min(2, (distanceTicks + this.#targetTicks) / tookTicks);
    const bytes = Math.floor(factor * last.maxBytes);
    return Math.max(MIN_TRANSFER_BYTES, Math.min(bytes, MAX_TRANSFER_BYTES));
  }

  /** Records a chunk. One that was not full says nothing about the link, and resets the size. */
  sent(to: Pid, chunk: Omit<SentChunk, 'atTick'> & { readonly isFull: boolean }): void {
    if (chunk.isFull) this.#sent.set(to, { ...chunk, atTick: this.#ticks });
    else this.#sent.delete(to);
  }
}
