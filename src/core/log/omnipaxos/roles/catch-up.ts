/**
 * Lets a server fetch decided entries that it missed, and serve them to others, including
 * non-members (M7).
 *
 * Decided entries, requests for them and snapshot offers are the only messages that cross
 * configurations (X8). Their effect beyond the log depends on the server's role: a leader may have
 * to step down, and a follower must tell its leader where its log now ends.
 */

import type { Configuration } from '../../../base/membership.ts';
import { compareBallots, type Pid } from '../model/ballot.ts';
import { handleDecidedRequest, installChunk, requestDecided } from './decided-transfer.ts';
import type { Leader } from './leader.ts';
import type { DecidedEntries, MessageBody, SnapshotOffer } from '../model/messages.ts';
import type { ProtocolContext } from './protocol-context.ts';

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
  /**
   * Steps down on learning of a higher round. That round may have decided other entries than this
   * leader's suffix, which must therefore not be replicated (X2).
   */
  readonly giveUpLead: () => void;
  readonly handleTransferEnd: () => void;
  /** Tells the leader, which has paused replication, where this log now ends (L4). */
  readonly askWhereToGoOn: () => void;
  /**
   * Whether `pid` is the promised leader, which sends missing entries without a separate request.
   */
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

  /**
   * Returns false if the log has already passed the snapshot, or if this leader does not need it.
   */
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
    // The offer may be old, so ask for the entries that have been decided since.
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
      // An empty message announces that the sender has decided more entries (X8).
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
   * Advances the decided index of a leader in the Accept phase. Its log holds everything chosen up
   * to its ballot, so the index alone is enough. This may be the only way to learn that a stop sign
   * was decided, because the servers that accepted it may have left the configuration (X10).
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
