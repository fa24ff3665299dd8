/**
 * Decides which nodes the nemesis (the simulator's fault injector) may destroy without leaving the
 * cluster short of a quorum.
 *
 * While a configuration starts, the members of the previous one are still needed (M8). A proposed
 * change may still be decided, so its members count from the moment of the proposal.
 */

import { membershipOf, type Configuration, type Membership } from '../../core/base/membership.ts';
import type { ConfigurationHistory } from './invariants/configuration-history.ts';
import type { Reconfiguration } from '../../core/store/wire/client-messages.ts';

export class NeededMembers {
  readonly #history: ConfigurationHistory;
  /** Whether a node's disk is neither corrupted nor lost. */
  readonly #isTrusted: (pid: number) => boolean;
  /** The memberships that some leader has proposed. */
  readonly #proposed: Membership[] = [];
  /**
   * The id of the newest configuration that has had a ready leader, one whose log an accept quorum
   * has accepted.
   */
  #readyId: number;

  constructor(history: ConfigurationHistory, isTrusted: (pid: number) => boolean) {
    this.#history = history;
    this.#isTrusted = isTrusted;
    this.#readyId = history.inForce.configurationId;
  }

  /**
   * Whether the newest configuration has had a ready leader, so that former members are not needed.
   */
  get isSettled(): boolean {
    return this.#readyId === this.#history.inForce.configurationId;
  }

  /** Whether the newest configuration is settled, and has enough members left for both quorums. */
  get canServe(): boolean {
    return this.isSettled && this.#canGoOn(this.#history.inForce);
  }

  leaderReady(configurationId: number): void {
    this.#readyId = Math.max(this.#readyId, configurationId);
  }

  proposed(change: Reconfiguration): void {
    this.#proposed.push(nextOf(change));
  }

  /**
   * Whether every current or proposed configuration can still elect and decide without this node.
   */
  canSpare(pid: number): boolean {
    return this.#all().every((membership) => this.#canGoOn(membership, pid));
  }

  /** Whether the members after this change could elect a leader and decide. */
  canFollow(change: Reconfiguration): boolean {
    return this.#canGoOn(nextOf(change));
  }

  /** Whether the node was removed, and the new configuration has had a ready leader (M8). */
  isReleased(pid: number): boolean {
    const { members, lastPid } = this.#history.inForce;
    return this.isSettled && pid <= lastPid && !members.includes(pid);
  }

  #all(): readonly Membership[] {
    const { configurationId: newestId } = this.#history.inForce;
    const begun: Configuration[] = [];
    for (let id = this.#readyId; id <= newestId; id++) begun.push(this.#history.withId(id)!);
    const possible = this.#proposed.filter(({ configurationId }) => configurationId > newestId);
    return [...begun, ...possible];
  }

  #canGoOn({ members, readQuorumSize, writeQuorumSize }: Membership, without?: number): boolean {
    const left = members.filter((pid) => pid !== without && this.#isTrusted(pid));
    // A configuration can always spare a node that is not one of its members.
    const isConcerned = without === undefined || members.includes(without);
    return !isConcerned || left.length >= Math.max(readQuorumSize, writeQuorumSize);
  }
}

function nextOf({ ends, members, flexibleQuorum }: Reconfiguration): Membership {
  const [pid = 0, ...peers] = members;
  return membershipOf({ configurationId: ends + 1, pid, peers, flexibleQuorum });
}
