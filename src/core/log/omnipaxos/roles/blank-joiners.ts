/**
 * Keeps a server that has joined, and then lost its storage, from fetching the log again (Z18). It would
 * reach the stop sign that names it, and vote without its earlier promises.
 *
 * A member gives a blank joiner its first entries only if its pid has never been a member's. The member
 * may be cut off, and not know of a change. It therefore waits for heartbeat replies, sent after the
 * request, which show that no stop sign of its configuration had been chosen.
 */

import { ballotsEqual, type Pid } from '../model/ballot.ts';
import type { Message } from '../model/messages.ts';
import type { ProtocolContext } from './protocol-context.ts';

/** A request that this many rounds have not confirmed is dropped. The joiner repeats it. */
const MAX_ROUNDS = 3;

/** A joiner sends the configuration id 0 until it has entered a configuration. */
export function isFromBlankJoiner<T>({ configurationId, body }: Message<T>): boolean {
  return body.kind === 'decidedRequest' && configurationId === 0 && body.fromIdx === 0;
}

export class BlankJoiners<T> {
  readonly #context: ProtocolContext<T>;
  /** The heartbeat round in which each waiting joiner has asked. */
  readonly #askedInRound = new Map<Pid, number>();

  constructor(context: ProtocolContext<T>) {
    this.#context = context;
  }

  get isWaiting(): boolean {
    return this.#askedInRound.size > 0;
  }

  handleRequest(from: Pid): void {
    const { log, election, outbox } = this.#context;
    const heartbeatRound = election.round;
    if (from <= (log.configuration?.lastPid ?? 0)) {
      // Only members get heartbeats, so this one tells the joiner that its pid is taken.
      const { decidedIdx } = log;
      outbox.send(from, {
        kind: 'heartbeatRequest',
        heartbeatRound,
        decidedIdx,
        progress: undefined,
      });
    } else if (!this.#askedInRound.has(from)) this.#askedInRound.set(from, heartbeatRound);
  }

  /** Removes and returns the joiners that may now get the beginning of the log. */
  takeConfirmed(isLeading: boolean): Pid[] {
    const confirmed: Pid[] = [];
    for (const [pid, round] of this.#askedInRound) {
      if (this.#context.election.round <= round + MAX_ROUNDS) {
        if (!this.#isStillCurrent(round, isLeading)) continue;
        confirmed.push(pid);
      }
      this.#askedInRound.delete(pid);
    }
    return confirmed;
  }

  /**
   * A witness has a prefix of this log, which has no stop sign. A chosen stop sign is in a log of every
   * prepare quorum. A leader needs only an accept quorum: no higher ballot has chosen anything
   * while that follows it, and its own log holds all that the lower ones chose.
   */
  #isStillCurrent(askedInRound: number, isLeading: boolean): boolean {
    const { log, election, members } = this.#context;
    if (log.stopSign !== undefined || !log.isSynced) return false;
    const witnesses = members.peers.filter((pid) => {
      const { heartbeatRound = 0, accepted } = election.latestReplyOf(pid) ?? {};
      if (heartbeatRound <= askedInRound || accepted === undefined) return false;
      return (
        ballotsEqual(accepted.ballot, log.acceptedRound) && accepted.acceptedIdx <= log.acceptedIdx
      );
    });
    const count = witnesses.length + 1;
    return members.isPrepareQuorum(count) || (isLeading && members.isAcceptQuorum(count));
  }
}
