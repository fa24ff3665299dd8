/**
 * Handles the linearizable reads that are requested from one server.
 *
 * The server confirms reads while it leads, and rejects them otherwise (Q1). It confirms them in
 * rounds, each of which asks the peers whether their promise is still its ballot. Every read gets
 * exactly one outcome, which is queued here until the application collects it.
 *
 * The first round of each tick asks all peers. Once a quorum has answered it, the other rounds of that
 * tick ask only this quorum. The next tick asks the remaining peers for a round that is still open, so a
 * peer that fails or slows down delays reads once, by at most one tick (Q7).
 */

import { MAX_WAITING_READS } from '../../../base/limits.ts';
import { ballotsEqual, type Pid } from '../model/ballot.ts';
import type { Leader } from './leader.ts';
import type { ReadConfirmation } from '../model/messages.ts';
import type { ProtocolContext } from './protocol-context.ts';
import { ReadRounds, type ReadFailure, type ReadOutcome } from './reads.ts';

export class LeaderReads<T> {
  readonly #context: ProtocolContext<T>;
  /** Returns the leader role, or undefined if this server does not lead. */
  readonly #leadership: () => Leader<T> | undefined;
  #rounds: ReadRounds;
  #outcomes: ReadOutcome[] = [];
  /** The first round of this tick, and the peers that were the first to confirm it. */
  #race: { readonly round: number; readonly fastest: Set<Pid> } | undefined;
  /** Whether the latest round went to the fastest peers only. */
  #isNarrow = false;

  constructor(context: ProtocolContext<T>, leadership: () => Leader<T> | undefined) {
    this.#context = context;
    this.#leadership = leadership;
    this.#rounds = new ReadRounds(context.members);
  }

  request(id: number): void {
    const code = this.#refusal();
    if (code === undefined) this.#rounds.add(id);
    else this.#outcomes.push({ kind: 'failed', id, code });
  }

  takeOutcomes(): ReadOutcome[] {
    const outcomes = this.#outcomes;
    this.#outcomes = [];
    return outcomes;
  }

  /** Discards the confirmations of earlier ballots, which do not count in a new one. */
  beginBallot(): void {
    this.#race = undefined;
    this.#rounds = new ReadRounds(this.#context.members);
  }

  failAll(code: ReadFailure): void {
    this.#addOutcomes(this.#rounds.failAll(code));
  }

  /**
   * Starts one round for all new reads. An accept quorum must already hold the log that the leader
   * adopted, because until then its decided index may be stale (Q4).
   */
  startRound(): void {
    const round = this.#rounds.startRound(this.#context.log.decidedIdx);
    if (round !== undefined) {
      const { fastest } = (this.#race ??= { round, fastest: new Set() });
      this.#send(round, this.#isQuorum(fastest) ? fastest : undefined);
    }
    this.takeConfirmed();
  }

  get isWaiting(): boolean {
    return this.#rounds.openRound !== undefined;
  }

  /** Whether a round is open for which some peers have not been asked. */
  get hasUnaskedPeers(): boolean {
    return this.#isNarrow && this.isWaiting;
  }

  /** Stops relying on the fastest peers. Called at every tick, and when a link breaks. */
  widen(): void {
    this.#race = undefined;
    if (this.hasUnaskedPeers) this.resend();
  }

  resend(): void {
    const round = this.#rounds.openRound;
    if (round !== undefined) this.#send(round);
  }

  handleConfirmation(from: Pid, { ballot, readRound }: ReadConfirmation): void {
    const leadership = this.#leadership();
    if (leadership === undefined || !ballotsEqual(ballot, leadership.ballot)) return;
    this.#rounds.confirm(from, readRound);
    const race = this.#race;
    if (race?.round === readRound && !this.#isQuorum(race.fastest)) race.fastest.add(from);
  }

  takeConfirmed(): void {
    // This runs after every message, so return early in the common case that no read is waiting.
    if (this.#rounds.openRound === undefined || this.#leadership()?.phase !== 'accept') return;
    this.#addOutcomes(this.#rounds.takeConfirmed());
  }

  /** As arguments of one `push`, the outcomes of a full queue would nearly exhaust the stack. */
  #addOutcomes(outcomes: readonly ReadOutcome[]): void {
    for (const outcome of outcomes) this.#outcomes.push(outcome);
  }

  #refusal(): ReadFailure | undefined {
    const leadership = this.#leadership();
    if (leadership === undefined) return 'OMNIKV_NOT_LEADER';
    if (this.#context.members.isNarrowed) return 'OMNIKV_NO_QUORUM';
    const isAccepting = leadership.phase === 'accept';
    if (isAccepting && !this.#context.election.hasAcceptQuorum) return 'OMNIKV_NO_QUORUM';
    return this.#rounds.waitingCount >= MAX_WAITING_READS ? 'OMNIKV_OVERLOADED' : undefined;
  }

  #isQuorum(peers: ReadonlySet<Pid>): boolean {
    return this.#context.members.isAcceptQuorum(1 + peers.size);
  }

  #send(readRound: number, only?: ReadonlySet<Pid>): void {
    this.#isNarrow = only !== undefined;
    const ballot = this.#leadership()?.ballot;
    if (ballot === undefined) return;
    for (const pid of only ?? this.#context.members.peers) {
      this.#context.outbox.send(pid, { kind: 'readRequest', ballot, readRound });
    }
  }
}
