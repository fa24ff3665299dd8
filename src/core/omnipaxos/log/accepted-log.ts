/**
 * What this server may say it has accepted: the round and the length of its log, as the disk has them (P3).
 *
 * The log runs ahead of the disk. What it was at each write is kept until that write is durable.
 */

import type { Ballot, LogIndex, StoragePosition } from '../model/ballot.js';

export interface AcceptedAt {
  readonly position: StoragePosition;
  readonly acceptedRound: Ballot;
  readonly acceptedIdx: LogIndex;
}

export class AcceptedLog {
  #durable: AcceptedAt;
  readonly #pending: AcceptedAt[] = [];

  constructor(durable: AcceptedAt) {
    this.#durable = durable;
  }

  get durable(): AcceptedAt {
    return this.#durable;
  }

  written(accepted: AcceptedAt): void {
    this.#pending.push(accepted);
  }

  markDurable(position: StoragePosition): void {
    for (;;) {
      const next = this.#pending[0];
      if (next === undefined || next.position > position) return;
      this.#durable = next;
      this.#pending.shift();
    }
  }
}
