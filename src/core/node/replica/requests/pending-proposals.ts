/**
 * Tracks the requests that are proposed but not applied yet (H12).
 *
 * A request is identified by (session id, sequence) or by its nonce (a random id from the client),
 * whichever node forwards it. If a client retries, the retry waits for the entry that is already
 * pending. Proposals are kept in the order in which they were proposed. A leader decides them in
 * that order, so matching the next applied entry usually costs one comparison with the oldest
 * proposal.
 */

import { assertRule } from '../../../base/assert.ts';
import type { Command } from '../../../store/kv/operations/command.ts';
import { nonceKey } from '../../../store/kv/model/nonce.ts';
import { hasEqualBytes } from '../../../base/bytes.ts';
import { MAX_WAITING_REQUESTS } from '../../../base/limits.ts';
import type { ClientCommand } from '../../../store/wire/client-messages.ts';
import { isStillTravelling, type Proposal, type Waiter } from './request.ts';

/**
 * How many settled proposals at the front of the queue, or idle sessions, accumulate before they
 * are removed.
 */
const COMPACT_COUNT = 4_096;
const MAX_IDLE_SESSIONS = 4_096;

export class PendingProposals {
  /** The pending proposals of each session. Idle sessions stay (see `#forgetIdleSessions`). */
  readonly #ofSession = new Map<number, Proposal | undefined>();
  readonly #ofNonce = new Map<string, Proposal>();
  /** The proposals in the order in which they were proposed, including some settled ones. */
  #order: (Proposal | undefined)[] = [];
  #head = 0;
  #count = 0;
  /** The number of retries that wait for a pending proposal. */
  #retryCount = 0;

  get count(): number {
    return this.#count;
  }

  /** Returns the pending proposal of the same request, if there is one. */
  find(command: Command): Proposal | undefined {
    switch (command.kind) {
      case 'request': {
        let proposal = this.#ofSession.get(command.sessionId);
        while (proposal !== undefined && sequenceOf(proposal) !== command.sequence) {
          proposal = proposal.nextOfSession;
        }
        return proposal;
      }
      case 'register':
      case 'oneShot':
        return this.#ofNonce.get(nonceName(command));
      case 'configure':
      case 'stopSign':
      case 'clock':
      case 'stamp':
      case 'level':
      case 'effects':
      case 'part':
      case 'outcomes':
        return undefined;
    }
  }

  /** Adds a proposal. The caller has checked that the same request is not pending. */
  add(proposal: Proposal): void {
    const { command } = proposal;
    if (command.kind === 'request') {
      proposal.nextOfSession = this.#ofSession.get(command.sessionId);
      this.#ofSession.set(command.sessionId, proposal);
      if (this.#ofSession.size > this.#count + MAX_IDLE_SESSIONS) this.#forgetIdleSessions();
    } else {
      this.#ofNonce.set(nonceName(command), proposal);
    }
    this.#order.push(proposal);
    this.#count += 1;
  }

  /** Lets a retry wait for a pending proposal. Returns false if too many retries wait (R1). */
  attach(proposal: Proposal, { sink, requestId, arrivedAtMs, deadlineAtMs }: Waiter): boolean {
    if (this.#retryCount >= MAX_WAITING_REQUESTS) return false;
    this.#retryCount += 1;
    // Copy the fields, so that the retry's own command and entry can be freed.
    (proposal.duplicates ??= []).push({ sink, requestId, arrivedAtMs, deadlineAtMs });
    return true;
  }

  /** Removes and returns the oldest proposal if its entry equals `entry`. */
  takeOldestIf(entry: Uint8Array): Proposal | undefined {
    if (this.#count === 0) return undefined;
    const oldest = this.#oldest();
    if (oldest === undefined || !hasEqualBytes(oldest.entry, entry)) return undefined;
    this.settle(oldest);
    return oldest;
  }

  /** Removes and returns the proposal of the same request, wherever it is in the queue. */
  take(command: Command): Proposal | undefined {
    if (this.#count === 0) return undefined;
    const proposal = this.find(command);
    if (proposal !== undefined) this.settle(proposal);
    return proposal;
  }

  settle(proposal: Proposal): void {
    assertRule(!proposal.isSettled, 'C4', 'a write gets a second outcome');
    proposal.isSettled = true;
    this.#count -= 1;
    if (proposal.duplicates !== undefined) this.#retryCount -= proposal.duplicates.length;
    const { command } = proposal;
    if (command.kind === 'request') this.#unlink(proposal, command.sessionId);
    else this.#ofNonce.delete(nonceName(command));
    if (this.#count === 0) {
      this.#order = [];
      this.#head = 0;
    }
  }

  /** Returns all pending proposals, in the order in which they were proposed. */
  all(): readonly Proposal[] {
    const isPending = (proposal: Proposal | undefined): proposal is Proposal =>
      proposal?.isSettled === false;
    return this.#order.slice(this.#head).filter(isPending);
  }

  /**
   * Removes and returns the waiters whose deadline has passed. An original request is removed with
   * its proposal, which stays pending as long as one of its retries waits. `movedAtMs` is
   * `Transfers.movedAtMs`.
   */
  takeExpired(nowMs: number, movedAtMs = -Infinity): readonly Waiter[] {
    const expired: Waiter[] = [];
    for (const proposal of this.all()) {
      proposal.duplicates &&= proposal.duplicates.filter((retry) => {
        if (retry.deadlineAtMs > nowMs) return true;
        this.#retryCount -= 1;
        expired.push(retry);
        return false;
      });
      if (proposal.deadlineAtMs > nowMs || (proposal.duplicates?.length ?? 0) > 0) continue;
      if (isStillTravelling(proposal, nowMs, movedAtMs)) continue;
      expired.push(proposal);
      this.settle(proposal);
    }
    return expired;
  }

  #oldest(): Proposal | undefined {
    while (this.#order[this.#head]?.isSettled === true) {
      this.#order[this.#head] = undefined;
      this.#head += 1;
    }
    if (this.#head >= COMPACT_COUNT && this.#head * 2 >= this.#order.length) {
      this.#order = this.#order.slice(this.#head);
      this.#head = 0;
    }
    return this.#order[this.#head];
  }

  #unlink(proposal: Proposal, sessionId: number): void {
    const first = this.#ofSession.get(sessionId);
    if (first === proposal) {
      this.#ofSession.set(sessionId, proposal.nextOfSession);
    } else {
      let before = first;
      while (before !== undefined && before.nextOfSession !== proposal) {
        before = before.nextOfSession;
      }
      if (before !== undefined) before.nextOfSession = proposal.nextOfSession;
    }
    proposal.nextOfSession = undefined;
  }

  /**
   * Runs rarely on purpose. Deleting on every reply would make the Map rehash, and its old tables
   * would keep replies alive until a full garbage collection.
   */
  #forgetIdleSessions(): void {
    for (const [sessionId, proposal] of this.#ofSession) {
      if (proposal === undefined) this.#ofSession.delete(sessionId);
    }
  }
}

/** Returns the original request and its retries, which all wait for the same outcome. */
export function waitersOf(proposal: Proposal): readonly Waiter[] {
  return proposal.duplicates === undefined ? [proposal] : [proposal, ...proposal.duplicates];
}

function sequenceOf(proposal: Proposal): number {
  return proposal.command.kind === 'request' ? proposal.command.sequence : -1;
}

/** Includes the kind, because a registration and a write may use the same nonce. */
function nonceName(command: Exclude<ClientCommand, { kind: 'request' }>): string {
  return `${command.kind}:${nonceKey(command.nonce)}`;
}
