/**
 * Keeps a first member that has lost its storage from voting (Z17), without making the others wait
 * for it (Z26).
 *
 * A server is *blank* until it has accepted a round or stored an entry. A cluster is *founded* once
 * every first member has accepted a round. Until a leader knows that, it needs all members, appends
 * nothing, and reports no progress. Any sign of the founding therefore proves that no first member is
 * blank, and one that is blank nevertheless has lost its storage.
 *
 * A server that learns of the founding stores a decided round, even though nothing is decided yet, and
 * says so in each Prepare and Promise. A leader is ready only once an accept quorum has stored one.
 * Every later leader then learns of the founding from its prepare quorum.
 */

import { OmnikvError } from '../../../base/errors.ts';
import type { PromisedLog } from '../log/log-sync.ts';
import type { ReplicatedLog } from '../log/replicated-log.ts';
import { ballotsEqual, compareBallots, ZERO_BALLOT, type Pid } from '../model/ballot.ts';
import type { Members } from '../model/members.ts';
import type { Message, MessageBody } from '../model/messages.ts';

export class Founding<T> {
  readonly #log: ReplicatedLog<T>;
  /** False in omnikv's own nodes, which check their directories instead. */
  readonly #isGuarded: boolean;
  /** The peers that have stored the founding. */
  readonly #witnesses = new Set<Pid>();
  #isFounder = false;

  constructor(log: ReplicatedLog<T>, isGuarded: boolean) {
    this.#log = log;
    this.#isGuarded = isGuarded;
  }

  get isOver(): boolean {
    return this.#isStored || this.#log.acceptedIdx > 0;
  }

  /** An undecided entry is no record of the founding, because a later leader may remove it. */
  get #isStored(): boolean {
    const log = this.#log;
    return !this.#isGuarded || log.decidedIdx > 0 || log.storedDecidedRound.n > 0;
  }

  /** Whether all members of a cluster that was not founded yet have promised to this run. */
  get isFounder(): boolean {
    return this.#isFounder;
  }

  #end(): void {
    if (!this.#isStored) this.#log.storeDecidedRound();
  }

  /** Ends the founding, and returns true, if that many servers that have accepted a round are all members. */
  endWith(members: Members, acceptCount: number): boolean {
    if (acceptCount > members.peers.length) this.#end();
    return this.isOver;
  }

  /** Returns the field `isFounded` for a message that is being sent. */
  reportFor({ kind }: MessageBody<T>): boolean | undefined {
    return kind === 'prepare' || kind === 'promise' ? this.#isStored : undefined;
  }

  /** Handles a peer's message before the roles do. Returns true if it has ended the founding here. */
  learnFrom(message: Message<T>): boolean {
    const { from, body, isFounded } = message;
    if (!this.#isGuarded || this.#log.decidedIdx > 0) return false;
    // A peer on 0.11.0 stores nothing and reports nothing, so no leader could wait for it.
    if (body.kind === 'promise' && (isFounded ?? !isBlank(body))) this.#witnesses.add(from);
    const progress = body.kind === 'heartbeatRequest' ? body.progress : undefined;
    const ballot = isFounded === true && 'ballot' in body ? body.ballot : progress?.ballot;
    // This server may have told a later leader that it knows of no founding. That leader fills blank
    // servers, so no quorum may go on without it on the word of an earlier one.
    if (ballot === undefined || compareBallots(ballot, this.#log.promise) < 0) return false;
    const wasOver = this.isOver;
    this.#end();
    return !wasOver;
  }

  /** Whether a leader must still tell this peer of the founding, or hear that it has stored it. */
  awaits(pid: Pid): boolean {
    return this.#isGuarded && this.#log.decidedIdx === 0 && !this.#witnesses.has(pid);
  }

  /** Whether an accept quorum has the founding on disk, or else a decided entry, which implies it. */
  isStoredByQuorum(members: Members): boolean {
    const log = this.#log;
    if (!this.#isGuarded || log.decidedIdx > 0 || members.peers.length === 0) return true;
    const ownCount = this.#isStored && log.durablePosition === log.lastPosition ? 1 : 0;
    const witnesses = members.peers.filter((pid) => this.#witnesses.has(pid));
    return members.isAcceptQuorum(witnesses.length + ownCount);
  }

  /**
   * Whether the logs of a prepare quorum suffice for a leader. A blank log counts only for the
   * founding, because its server may have forgotten what it had accepted.
   */
  trusts(members: Members, logs: readonly PromisedLog[]): boolean {
    if (!this.#isGuarded) return true;
    const count = logs.filter((log) => !isBlank(log)).length;
    if (logs.some((log) => log.acceptedIdx > 0)) this.#end();
    else this.endWith(members, count);
    if (this.isOver) return members.isPrepareQuorum(count);
    const hasAll = logs.length > members.peers.length;
    this.#isFounder ||= hasAll;
    return hasAll;
  }

  /** Whether an AcceptSync would hide that this follower has lost its storage. */
  excludes(follower: PromisedLog): boolean {
    return this.#isGuarded && this.isOver && isBlank(follower);
  }
}

export function isBlank({ acceptedRound, acceptedIdx }: PromisedLog): boolean {
  return acceptedIdx === 0 && ballotsEqual(acceptedRound, ZERO_BALLOT);
}

export function provesFounding<T>(message: Message<T>): boolean {
  const { body, isFounded } = message;
  if (isFounded === true) return true;
  if (body.kind === 'heartbeatRequest' && body.progress !== undefined) return true;
  if ('firstIdx' in body && body.firstIdx + body.entries.length > 0) return true;
  if ('acceptedIdx' in body && body.acceptedIdx > 0) return true;
  return 'decidedIdx' in body && body.decidedIdx > 0;
}

export function lostStorage(pid: Pid, peer: Pid, suggestions?: readonly string[]): OmnikvError {
  const message = `server ${pid} has an empty storage, but server ${peer} shows that the cluster has run already, so it may have forgotten its votes`;
  return new OmnikvError('OMNIKV_DATA_MISSING', message, suggestions && { suggestions });
}
