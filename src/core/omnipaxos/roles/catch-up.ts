/**
 * How a server gets what was decided without it, and gives it to others, member or not (M7).
 *
 * Decided entries and snapshots are the only messages that cross configurations (X8). What they change beside the
 * log is up to the server's role: a leader may have to step down, a follower must show where it stands.
 */

import type { Configuration } from '../../membership.js';
import { compareBallots, type Pid } from '../model/ballot.js';
import { handleDecidedRequest, installChunk, requestDecided } from './decided-transfer.js';
import type { Leader } from './leader.js';
import type { DecidedEntries, MessageBody, SnapshotOffer } from '../model/messages.js';
import type { ProtocolContext } from './protocol-context.js';

export type TransferBody<T> = Extract<
  MessageBody<T>,
  { readonly kind: 'decidedRequest' | 'decidedEntries' | 'snapshotOffer' }
>;

export function isTransfer<T>(body: MessageBody<T>): body is TransferBody<T> {
  const { kind } = body;
  return kind === 'decidedRequest' || kind === 'decidedEntries' || kind === 'snapshotOffer';
}

interface Roles<T> {
  readonly leadership: () => Leader<T> | undefined;
  /** Others know a newer round: as a leader, this server would spread a stale suffix (X2). */
  readonly giveUpLead: () => void;
  readonly handleTransferEnd: () => void;
  /** The leader has stopped its stream, and goes on where this log ends now (L4). */
  readonly askWhereToGoOn: () => void;
  /** It sends what is missing by itself, as soon as it is asked where to go on. */
  readonly isLedBy: (pid: Pid) => boolean;
}

export class CatchUp<T> {
  readonly #context: ProtocolContext<T>;
  readonly #roles: Roles<T>;

  constructor(context: ProtocolContext<T>, roles: Roles<T>) {
    this.#context = context;
    this.#roles = roles;
  }

  handle(from: Pid, body: TransferBody<T>): void {
    switch (body.kind) {
      case 'decidedRequest':
        handleDecidedRequest(this.#context, from, body);
        break;
      case 'decidedEntries':
        this.#handleDecidedEntries(from, body);
        break;
      case 'snapshotOffer':
        this.#handleSnapshotOffer(from, body);
    }
  }

  /** False if the log has gone on without it, or if a leader has no use for it. */
  installSnapshot(from: Pid, offer: SnapshotOffer, configuration?: Configuration): boolean {
    if (!this.#isOfUse(offer)) return false;
    const { log } = this.#context;
    const isNewer = compareBallots(offer.decidedRound, log.promise) > 0;
    log.installSnapshot(offer.snapshot, offer.decidedRound, configuration);
    if (isNewer) this.#roles.giveUpLead();
    const leadership = this.#roles.leadership();
    if (leadership !== undefined) {
      leadership.handleSnapshot();
      return true;
    }
    this.#roles.askWhereToGoOn();
    // The offer may be old: what was decided since then, it does not tell.
    if (!this.#roles.isLedBy(from)) requestDecided(this.#context, from);
    return true;
  }

  #handleDecidedEntries(from: Pid, message: DecidedEntries<T>): void {
    const { log } = this.#context;
    const isNewer = compareBallots(message.decidedRound, log.promise) > 0;
    if (this.#roles.leadership()?.phase === 'accept' && !isNewer) {
      this.#takeDecidedIdx(message);
      return;
    }
    if (!installChunk(this.#context, from, message)) {
      // No entries, but the news that there are some (X8).
      const isNews = message.entries.length === 0 && message.decidedIdx > log.decidedIdx;
      if (isNews) requestDecided(this.#context, from);
      return;
    }
    if (isNewer) this.#roles.giveUpLead();
    const leadership = this.#roles.leadership();
    if (leadership !== undefined) leadership.handleTransfer(from);
    else if (log.decidedIdx < message.decidedIdx) requestDecided(this.#context, from);
    else this.#roles.handleTransferEnd();
  }

  #handleSnapshotOffer(from: Pid, offer: SnapshotOffer): void {
    const { log } = this.#context;
    const isNeeded = offer.isAnswer && this.#isOfUse(offer);
    this.#context.emit({ kind: 'snapshotOffered', from, offer, isNeeded });
    const isNewer = compareBallots(offer.decidedRound, log.promise) > 0;
    if (this.#roles.leadership()?.phase === 'accept' && !isNewer) this.#takeDecidedIdx(offer);
  }

  /**
   * The log of a leader in Accept has everything that was chosen up to its ballot, so the length alone tells it what is
   * decided. It may be the only way to learn of the stop sign: whoever voted for that has left the configuration (X10).
   */
  #takeDecidedIdx({ decidedIdx }: { readonly decidedIdx: number }): void {
    const { log } = this.#context;
    log.decide(Math.min(decidedIdx, log.acceptedIdx));
  }

  #isOfUse({ snapshot, decidedRound }: SnapshotOffer): boolean {
    const { log } = this.#context;
    if (snapshot.snapshotIdx <= log.decidedIdx) return false;
    const isAccepting = this.#roles.leadership()?.phase === 'accept';
    return !isAccepting || compareBallots(decidedRound, log.promise) > 0;
  }
}
