/**
 * Keeps the replicated roster (the nodes and their addresses) true, and admits invited nodes.
 *
 * Every node that opens a port announces its address until its log has it. An invited node keeps
 * announcing until it is a member, and says whether it has caught up (M17). The leader records
 * addresses, proposes the stop sign for the nodes that have caught up, and removes the nodes that
 * have left (N18).
 */

import { LastReason } from '../../../core/base/last-reason.ts';
import { errorIdOf } from '../../../core/base/errors.ts';
import { invitationOf, type AccessState } from '../../../core/store/kv/model/access.ts';
import type { AccessChange } from '../../../core/store/kv/operations/access.ts';
import { ANNOUNCE_EVERY_MS, CANDIDATE_SILENCE_MS } from '../../../core/base/limits.ts';
import type { Configuration } from '../../../core/base/membership.ts';
import type { Clock, Logger } from '../../../core/base/platform/ports/index.ts';
import type { StateMachine } from '../../../core/node/replica/ports/state-machine.ts';
import type { Replica } from '../../../core/node/replica/replica.ts';
import type { Announcement } from './announcement-codec.ts';
import { loggedAddress, type AddressBook } from './address-book.ts';
import type { OwnRequests } from './own-requests.ts';
import { nextRosterChange, type AdmissionPolicy, type Candidate } from './roster-plan.ts';

export interface RosterKeeperOptions {
  readonly pid: number;
  /** This node's address; undefined if it opens no port. */
  readonly address: string | undefined;
  readonly replica: Pick<Replica, 'status' | 'configuration' | 'isMember' | 'reconfigure'>;
  readonly stateMachine: Pick<StateMachine, 'access' | 'appliedIdx'>;
  readonly book: AddressBook;
  readonly requests: Pick<OwnRequests, 'change'>;
  readonly policy: AdmissionPolicy;
  /** A node is not admitted while this is true, because it may replace the last holder of a key. */
  readonly lacksKey?: () => boolean;
  /** Does nothing if the peer is not connected, or is too old to know announcements. */
  readonly send: (to: number, announcement: Announcement) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class RosterKeeper {
  readonly #options: RosterKeeperOptions;
  readonly #heard = new Map<number, Announcement & { readonly atMs: number }>();
  #announcedAtMs = -Infinity;
  /** The decided index at the previous announcement. */
  #earlierDecidedIdx = Infinity;
  #isChanging = false;
  readonly #problem = new LastReason();

  constructor(options: RosterKeeperOptions) {
    this.#options = options;
  }

  receive(from: number, announcement: Announcement): void {
    this.#options.book.announce(from, announcement.address);
    this.#heard.set(from, { ...announcement, atMs: this.#options.clock.nowMs() });
  }

  /** The peer may have slept through this node's arrival or move, and must be able to dial it. */
  greet(peer: number): void {
    const { address, send } = this.#options;
    if (address !== undefined) send(peer, { address, hasCaughtUp: false });
  }

  /** Call this regularly, but never from inside a callback of the replica. */
  poll(): void {
    const { replica, stateMachine, book } = this.#options;
    const { isServing, decidedIdx } = replica.status();
    this.#announce(decidedIdx);
    const { configuration } = replica;
    // A leader that has applied everything decided knows of every withdrawn invitation.
    if (!isServing || configuration === undefined || stateMachine.appliedIdx < decidedIdx) return;
    const state = stateMachine.access;
    const change = nextRosterChange(state, configuration, (pid) => book.addressOf(pid));
    if (change !== undefined) this.#propose(change);
    else this.#admit(state, configuration);
  }

  #announce(decidedIdx: number): void {
    const { pid, address, replica, stateMachine, book, send, clock } = this.#options;
    if (address === undefined) return;
    if (replica.isMember && loggedAddress(stateMachine.access, pid) === address) return;
    const nowMs = clock.nowMs();
    if (nowMs - this.#announcedAtMs < ANNOUNCE_EVERY_MS) return;
    this.#announcedAtMs = nowMs;
    // Under load there are always newer entries to apply, so those do not count. The leader checks
    // for itself how much of the log is on this node's disk (M2).
    const hasApplied = stateMachine.appliedIdx >= Math.max(1, this.#earlierDecidedIdx);
    const hasCaughtUp = hasApplied && this.#options.lacksKey?.() !== true;
    this.#earlierDecidedIdx = decidedIdx;
    const known = book.roster.nodes.map((node) => node.pid);
    for (const peer of new Set([...known, ...(replica.configuration?.members ?? [])])) {
      if (peer !== pid) send(peer, { address, hasCaughtUp });
    }
  }

  #propose(change: AccessChange): void {
    if (this.#isChanging) return;
    this.#isChanging = true;
    const { requests, logger } = this.#options;
    const { kind, ...fields } = change;
    void requests
      .change(change)
      .then(
        () => logger.info('roster-changed', { change: kind, ...fields }),
        (error: unknown) => {
          if (errorIdOf(error) === undefined) throw error;
          this.#logOnce('roster-not-changed', (error as Error).message);
        },
      )
      .finally(() => (this.#isChanging = false));
  }

  #admit(state: AccessState, configuration: Configuration): void {
    const { replica, policy, logger } = this.#options;
    const candidates = this.#candidatesOf(state);
    if (candidates.length === 0) return;
    const { configurationId, lastPid, readQuorumSize, writeQuorumSize } = configuration;
    const members = policy({
      members: configuration.members,
      lastPid,
      nodes: state.nodes,
      candidates,
    });
    if (members === undefined) return;
    // Custom quorum sizes stay only if the number of members does.
    const keepsSize = members.length === configuration.members.length;
    const flexibleQuorum = keepsSize ? { readQuorumSize, writeQuorumSize } : undefined;
    const refusal = replica.reconfigure({ ends: configurationId, members, flexibleQuorum });
    if (refusal === undefined) logger.info('admitting', { members: members.join() });
    else this.#logOnce('admission-waits', refusal.message);
  }

  #candidatesOf(state: AccessState): readonly Candidate[] {
    const nowMs = this.#options.clock.nowMs();
    for (const [pid, { atMs }] of this.#heard) {
      if (nowMs - atMs > CANDIDATE_SILENCE_MS) this.#heard.delete(pid);
    }
    return state.nodes.flatMap(({ pid, standing }) => {
      const heard = standing === 'invited' ? this.#heard.get(pid) : undefined;
      const offer = heard && invitationOf(state, pid)?.offer;
      if (heard === undefined || offer?.role !== 'node') return [];
      const { address, hasCaughtUp } = heard;
      return [{ pid, address, hasCaughtUp, replaces: offer.replaces }];
    });
  }

  #logOnce(event: string, reason: string): void {
    if (this.#problem.changesTo(reason)) this.#options.logger.info(event, { reason });
  }
}
