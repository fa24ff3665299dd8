/**
 * Raises the feature level of the log: a replicated number that says which operations and formats
 * all nodes support. A "level entry" in the log raises it.
 *
 * Invariant: no operation is proposed before the level that it needs is applied on the proposing
 * node, and no level is proposed while a member is known to be too old for it (O4, O7). An existing
 * cluster raises its level only as far as a request needs, so an upgrade can be rolled back until
 * a feature of the new release is used (O8).
 */

import { HIGHEST_LEVEL } from '../../../logic/kv/model/format-constants.js';
import { encodeCommand } from '../../../logic/kv/operations/command-codec.js';
import { ballotsEqual, type Ballot } from '../../../logic/omnipaxos/model/ballot.js';
import { versionOfLevel } from '../../../logic/wire/handshake-codec.js';
import type { Consensus } from '../ports/consensus.js';
import type { StateMachine } from '../ports/state-machine.js';
import type { Refusal } from './request.js';

export interface FeatureLevelsOptions {
  readonly pid: number;
  readonly consensus: Consensus;
  readonly stateMachine: Pick<StateMachine, 'level' | 'appliedIdx' | 'contentBytes'>;
  readonly connected: ReadonlySet<number>;
  /** The protocol version of a connected peer. If undefined, the level is raised only on demand. */
  readonly versionOf: ((pid: number) => number) | undefined;
}

export class FeatureLevels {
  readonly #options: FeatureLevelsOptions;
  /** The version of each peer when it was last connected. */
  readonly #versions = new Map<number, number>();
  /** The ballot in which this leader has caught up with the log, which may hold a level entry. */
  #currentIn: Ballot | undefined;
  /** The last level entry that this node appended, and the ballot in which it did. */
  #raised: { readonly level: number; readonly ballot: Ballot | undefined } | undefined;

  constructor(options: FeatureLevelsOptions) {
    this.#options = options;
  }

  linkUp(pid: number): void {
    const version = this.#options.versionOf?.(pid) ?? Infinity;
    if (version > 0) this.#versions.set(pid, version);
  }

  /**
   * Called in every event loop turn after entries were applied. The leader of a cluster without
   * data raises it to the highest level at once, unless a peer is known to be too old or
   * `versionOf` is undefined. The cluster can then use that level later with a node down. Returns
   * true if an entry was appended.
   */
  afterApply(): boolean {
    const { consensus, stateMachine, versionOf } = this.#options;
    if (stateMachine.level >= HIGHEST_LEVEL) return false;
    const leader = consensus.getCurrentLeader();
    if (
      leader?.isReady !== true ||
      stateMachine.appliedIdx < Math.max(1, consensus.getDecidedIdx())
    ) {
      return false;
    }
    this.#currentIn = leader.ballot;
    if (stateMachine.contentBytes > 0 || versionOf === undefined) return false;
    return this.#olderPeer(HIGHEST_LEVEL) === undefined && this.#raise(HIGHEST_LEVEL);
  }

  /**
   * Says whether an operation of this level may be proposed now, and raises the level if necessary.
   */
  admit(level: number): 'admitted' | 'wait' | Refusal {
    if (level <= this.#options.stateMachine.level) return 'admitted';
    if (!this.#leadsIn(this.#currentIn) || this.#isRaising(level)) return 'wait';
    const obstacle = this.obstacleTo(level);
    if (obstacle === undefined) this.#raise(level);
    return obstacle ?? 'wait';
  }

  /** Returns why this leader cannot raise the level, or undefined if it can. Appends nothing. */
  obstacleTo(level: number): Refusal | undefined {
    const { consensus, pid } = this.#options;
    const older = this.#olderPeer(level);
    if (older !== undefined) {
      return upgradePending(
        `node ${older} runs an older omnikv. Install this version and run: omnikv restart --rolling`,
      );
    }
    const members = consensus.getConfiguration()?.members ?? [];
    const unknown = members.find((member) => member !== pid && !this.#versions.has(member));
    if (unknown !== undefined) {
      return upgradePending(
        `node ${unknown} is not reachable, so its version is unknown. Start it, or run: omnikv member remove ${unknown}`,
      );
    }
    return undefined;
  }

  #isRaising(level: number): boolean {
    const raised = this.#raised;
    return raised !== undefined && raised.level >= level && this.#leadsIn(raised.ballot);
  }

  #leadsIn(ballot: Ballot | undefined): boolean {
    const leader = this.#options.consensus.getCurrentLeader();
    return ballot !== undefined && leader !== undefined && ballotsEqual(leader.ballot, ballot);
  }

  /**
   * A connected learner (a node that is not a member yet) counts like a member, because it applies
   * the same log.
   */
  #olderPeer(level: number): number | undefined {
    const { consensus, connected } = this.#options;
    const peers = [...(consensus.getConfiguration()?.members ?? []), ...connected];
    return peers.find((peer) => (this.#versions.get(peer) ?? Infinity) < versionOfLevel(level));
  }

  #raise(level: number): boolean {
    const { consensus } = this.#options;
    if (this.#isRaising(level)) return false;
    if (!consensus.appendNow([encodeCommand({ kind: 'level', level })])) return false;
    this.#raised = { level, ballot: consensus.getCurrentLeader()?.ballot };
    return true;
  }
}

function upgradePending(reason: string): Refusal {
  const message = `this operation needs every node to be upgraded, but ${reason}`;
  return { code: 'OMNIKV_UPGRADE_PENDING', message, leader: 0 };
}
