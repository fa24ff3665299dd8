/**
 * Raises the feature level of the log: a replicated number that says which operations and formats
 * all nodes support. A "level entry" in the log raises it.
 *
 * Invariant: no operation is proposed before the level that it needs is applied on the proposing
 * node, because a level that is only proposed can be lost while the operation is forwarded to the
 * next leader (O7). No level is proposed while a member is known to be too old for it, because that
 * member would stop at the entry (O4). A leader raises an old log to the lowest served level by
 * itself. Only an admin raises it further (O8).
 */

import {
  advice,
  omnikv,
  renderAdvice,
  UPGRADE_NODES,
  type Advice,
  type Audience,
} from '../../../base/advice/index.ts';
import { assertRule } from '../../../base/assert.ts';
import type { Logger } from '../../../base/platform/ports/index.ts';
import { LOWEST_SERVED_LEVEL } from '../../../store/kv/model/format-constants.ts';
import { encodeCommand } from '../../../store/kv/operations/command-codec.ts';
import { ballotsEqual, type Ballot } from '../../../log/omnipaxos/model/ballot.ts';
import { versionOfLevel } from '../../../store/wire/handshake-codec.ts';
import type { Consensus } from '../ports/consensus.ts';
import type { StateMachine } from '../ports/state-machine.ts';
import type { Refusal } from './request.ts';

export interface FeatureLevelsOptions {
  readonly pid: number;
  readonly consensus: Consensus;
  readonly stateMachine: Pick<
    StateMachine,
    'level' | 'highestLevel' | 'appliedIdx' | 'machineName'
  >;
  readonly connected: ReadonlySet<number>;
  /** See `ReplicaOptions.versionOf`. */
  readonly versionOf: ((pid: number) => number | undefined) | undefined;
  readonly logger: Logger;
  readonly audience?: Audience | undefined;
}

const RAISING: Refusal = {
  code: 'OMNIKV_OVERLOADED',
  message: 'the leader is raising the feature level',
  leader: 0,
};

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

  /** Whether this node leads a log that an admin could raise now, because all members are new enough. */
  get mayFinishUpgrade(): boolean {
    const { level, highestLevel } = this.#options.stateMachine;
    if (level >= highestLevel || level < LOWEST_SERVED_LEVEL) return false;
    if (!this.#leadsIn(this.#currentIn) || this.#isRaising(highestLevel)) return false;
    return this.#memberBelow(highestLevel) === undefined;
  }

  linkUp(pid: number): void {
    const { versionOf = () => Infinity } = this.#options;
    // A link that has closed again says nothing about its peer, which may be too old.
    const version = versionOf(pid);
    if (version !== undefined) this.#versions.set(pid, version);
  }

  /**
   * Returns the entries that follow the first one of a new log. A new cluster has no release to
   * return to, so it starts at the highest level that no member is known to lack. Only a leader
   * in the accept phase knows that the log is new, and is not just missing on this node.
   */
  entriesOfNewLog(): Uint8Array[] {
    const { consensus, stateMachine } = this.#options;
    const { role, phase } = consensus.status();
    if (role !== 'leader' || phase !== 'accept') return [];
    let level = stateMachine.highestLevel;
    while (level > LOWEST_SERVED_LEVEL && this.#olderPeer(level) !== undefined) level -= 1;
    this.#raised = { level, ballot: consensus.getCurrentLeader()?.ballot };
    return [encodeCommand({ kind: 'level', level })];
  }

  /**
   * Called in every event loop turn after entries were applied. Raises an old log without waiting
   * for absent members, because the handshake admits no node that lacks the lowest served level.
   * Returns true if an entry was appended.
   */
  afterApply(): boolean {
    const { consensus, stateMachine } = this.#options;
    if (stateMachine.level >= stateMachine.highestLevel) return false;
    const leader = consensus.getCurrentLeader();
    if (
      leader?.isReady !== true ||
      stateMachine.appliedIdx < Math.max(1, consensus.getDecidedIdx())
    ) {
      return false;
    }
    this.#currentIn = leader.ballot;
    return stateMachine.level < LOWEST_SERVED_LEVEL && this.#raise(LOWEST_SERVED_LEVEL);
  }

  /** Says whether an operation of this level may be proposed now. Nothing may while an old log is raised. */
  admit(level = LOWEST_SERVED_LEVEL): 'admitted' | 'wait' | Refusal {
    const current = this.#options.stateMachine.level;
    if (current < LOWEST_SERVED_LEVEL) return 'wait';
    if (level <= current) return 'admitted';
    if (!this.#leadsIn(this.#currentIn) || this.#isRaising(level)) return 'wait';
    return this.#notFinished(level);
  }

  /**
   * Raises the level for an admin. Returns undefined once the level is applied. Until then it
   * returns an obstacle, or a rejection after which the client repeats its request.
   */
  finishUpgrade(level: number): Refusal | undefined {
    const { stateMachine } = this.#options;
    if (level <= stateMachine.level) return undefined;
    if (level > stateMachine.highestLevel) return this.#olderNode(this.#options.pid);
    if (!this.#leadsIn(this.#currentIn) || this.#isRaising(level)) return RAISING;
    const obstacle = this.#memberBelow(level);
    if (obstacle === undefined) this.#raise(level);
    return obstacle ?? RAISING;
  }

  #notFinished(level: number): Refusal {
    const remedy = this.#isStore
      ? this.#word(advice`run: ${omnikv`upgrade finish`}`)
      : 'call node.finishUpgrade()';
    const message = `this operation needs feature level ${level}, but the upgrade is not finished. When you no longer want to roll back, ${remedy}`;
    return { code: 'OMNIKV_UPGRADE_PENDING', message, leader: 0 };
  }

  /** Returns a rejection that names a member which is too old for the level, or may be. */
  #memberBelow(level: number): Refusal | undefined {
    const { consensus, pid } = this.#options;
    const older = this.#olderPeer(level);
    if (older !== undefined) return this.#olderNode(older);
    const members = consensus.getConfiguration()?.members ?? [];
    const unknown = members.find((member) => member !== pid && !this.#versions.has(member));
    if (unknown !== undefined) {
      return this.#pending(
        `node ${unknown} is not reachable, so its version is unknown`,
        advice`Start it, or run: ${omnikv`member remove ${unknown}`}`,
      );
    }
    return undefined;
  }

  #olderNode(pid: number): Refusal {
    return this.#pending(
      `node ${pid} runs an older omnikv`,
      advice`Install this version and run: ${UPGRADE_NODES}`,
    );
  }

  /** A rejection has no suggestions, so the message has the remedy. Only the store has its commands. */
  #pending(reason: string, remedy: Advice): Refusal {
    return upgradePending(this.#isStore ? `${reason}. ${this.#word(remedy)}` : reason);
  }

  get #isStore(): boolean {
    return this.#options.stateMachine.machineName === undefined;
  }

  #word(remedy: Advice): string {
    // A Redis error has only one line.
    return renderAdvice(remedy, this.#options.audience).replaceAll('\n', ', ');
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
    const { consensus, stateMachine, logger } = this.#options;
    if (this.#isRaising(level)) return false;
    assertRule(this.#olderPeer(level) === undefined, 'O4', 'a peer is too old for the new level');
    if (!consensus.appendNow([encodeCommand({ kind: 'level', level })])) return false;
    this.#raised = { level, ballot: consensus.getCurrentLeader()?.ballot };
    logger.info('raising-level', { from: stateMachine.level, to: level });
    return true;
  }
}

function upgradePending(reason: string): Refusal {
  const message = `this operation needs every node to be upgraded, but ${reason}`;
  return { code: 'OMNIKV_UPGRADE_PENDING', message, leader: 0 };
}
