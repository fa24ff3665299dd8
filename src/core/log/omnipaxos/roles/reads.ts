/**
 * Linearizable reads, confirmed by a round of messages and never by a lease (Q1).
 *
 * The leader records its decidedIdx, and then asks its peers whether their promise is still its
 * ballot. Suppose an accept quorum confirms a round that began after the read arrived. That quorum
 * intersects every prepare quorum, so no higher ballot can have decided anything before the read
 * arrived. Heartbeats never count as confirmations. If the leader loses its ballot, every waiting
 * read fails.
 *
 * Invariant: decidedIdx is recorded only once the leader is ready, that is, once an accept quorum
 * holds the log that it adopted in the Prepare phase (Q4). Before that, it may lag behind writes
 * that an earlier leader acknowledged.
 */

import { Fifo } from '../../../base/fifo.ts';
import type { LogIndex, Pid } from '../model/ballot.ts';
import type { Members } from '../model/members.ts';

/** Why a read was not confirmed. Retry the read, at the leader if this server does not lead. */
export type ReadFailure = 'OMNIKV_NOT_LEADER' | 'OMNIKV_NO_QUORUM' | 'OMNIKV_OVERLOADED';

/** The outcome of a linearizable read. */
export type ReadOutcome =
  /** The read may be served once the state machine has applied all entries below `readIdx`. */
  | { readonly kind: 'ready'; readonly id: number; readonly readIdx: LogIndex }
  | { readonly kind: 'failed'; readonly id: number; readonly code: ReadFailure };

interface ReadRound {
  readonly round: number;
  readonly readIdx: LogIndex;
  readonly ids: readonly number[];
}

export class ReadRounds {
  readonly #members: Members;
  #lastRound = 0;
  #arrived: number[] = [];
  readonly #rounds = new Fifo<ReadRound>();
  /** Counted as reads come and go, because a long link has thousands of rounds in flight. */
  #waitingCount = 0;
  /** The latest round that each peer has confirmed, which also confirms all earlier rounds. */
  readonly #confirmed = new Map<Pid, number>();

  constructor(members: Members) {
    this.#members = members;
  }

  get waitingCount(): number {
    return this.#waitingCount;
  }

  get openRound(): number | undefined {
    return this.#rounds.last?.round;
  }

  add(id: number): void {
    this.#arrived.push(id);
    this.#waitingCount += 1;
  }

  /** Starts a round for all new reads and returns its number, or undefined if there are none. */
  startRound(decidedIdx: LogIndex): number | undefined {
    if (this.#arrived.length === 0) return undefined;
    this.#lastRound += 1;
    this.#rounds.push({ round: this.#lastRound, readIdx: decidedIdx, ids: this.#arrived });
    this.#arrived = [];
    return this.#lastRound;
  }

  confirm(from: Pid, round: number): void {
    if (round > this.#lastRound) return;
    this.#confirmed.set(from, Math.max(round, this.#confirmed.get(from) ?? 0));
  }

  /**
   * Removes and returns the confirmed reads. The caller must still lead, as its own vote counts.
   */
  takeConfirmed(): ReadOutcome[] {
    const outcomes: ReadOutcome[] = [];
    while (this.#rounds.length > 0 && this.#isConfirmed(this.#rounds.at(0)!.round)) {
      const { ids, readIdx } = this.#rounds.shift()!;
      for (const id of ids) outcomes.push({ kind: 'ready', id, readIdx });
      this.#waitingCount -= ids.length;
    }
    return outcomes;
  }

  failAll(code: ReadFailure): ReadOutcome[] {
    const ids = [...this.#rounds.take().flatMap((round) => round.ids), ...this.#arrived];
    this.#waitingCount = 0;
    this.#arrived = [];
    return ids.map((id) => ({ kind: 'failed', id, code }));
  }

  #isConfirmed(round: number): boolean {
    let count = 1;
    for (const confirmed of this.#confirmed.values()) if (confirmed >= round) count++;
    return this.#members.isAcceptQuorum(count);
  }
}
