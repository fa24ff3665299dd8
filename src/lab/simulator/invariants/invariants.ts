/**
 * The invariants of a simulated cluster, checked as it runs. The table lists each hook, when the
 * simulator calls it, and what it checks, by the numbers in invariant-violation.ts.
 *
 * | hook             | when                                             | checks            |
 * |------------------|--------------------------------------------------|-------------------|
 * | `afterEvent`     | after every event that a live node handled       | 1 2 4 5 6 8* 12 17 18 |
 * | `onSend`         | a message leaves its node                        | 1 4 5 8 12 17 35  |
 * | `onApplied`      | the state machine has applied an entry           | 1 2 5 7 9 21 23 25 26 28 29 32 33 35 50 |
 * | `onChanges`      | a node answers a watch                           | 24                |
 * | `onLoaded`       | the state machine has loaded a snapshot          | 7 15              |
 * | `onRemoved`      | the removal of a file has become durable         | 8 15 16           |
 * | `onAcknowledged` | a node answers a client that a write was executed | 11               |
 * | `onReadAnswered` | a node answers a linearizable read               | 10                |
 * | `onCrash`        | a process was killed, or the power is cut        | 8*                |
 * | `onExit`         | a process ended by itself                        | 13, 8*            |
 * | `onReleased`     | a removed node is declared free to go            | 19                |
 * | `atEnd`          | the run is over                                  | 1 2 5–12          |
 *
 * 8* is a periodic audit of the disk itself, which also checks 15 and 16. `NodeShadow`, the model
 * of a node's storage, checks 2 and 3 at every batch of writes and every start. A node may swallow
 * a violation that is thrown inside it, so the first one is kept and rethrown by `afterEvent`,
 * `onExit` and `atEnd`.
 */

import type { Verdict } from '../../checker/index.ts';
import type { Command, CommandReply } from '../../../core/store/kv/operations/command.ts';
import type { Membership } from '../../../core/base/membership.ts';
import type { Message } from '../../../core/log/omnipaxos/model/messages.ts';
import type { AnswerTo, RequestOf } from '../../../core/store/wire/requests.ts';
import { newStore, type NewStateMachine } from '../base/workload.ts';
import { Agreement } from './agreement.ts';
import { Application } from './application.ts';
import type { CoordinationCheck, CoordinationOptions } from './coordination.ts';
import { DiskAudit, type OpenCopy } from './disk-audit.ts';
import { checkDurability } from './durability.ts';
import { checkAcknowledged, checkExit, checkVerdict } from './end.ts';
import { InvariantViolation } from './invariant-violation.ts';
import type { ConfigurationHistory } from './configuration-history.ts';
import { Leadership } from './leadership.ts';
import { MembershipCheck } from './membership.ts';
import type { ObservedNode } from './observed-node.ts';
import { checkForwarded, type RedisCheck } from './redis.ts';
import { SnapshotFold } from './snapshot-fold.ts';
import { checkMessageSize, checkQueues } from './queue-limits.ts';

/** How many times a node's storage reports writes as durable between two audits of its disk. */
const AUDIT_INTERVAL = 400;

export interface InvariantsOptions extends Partial<CoordinationOptions> {
  /** The initial membership. */
  readonly membership: Membership;
  /** Lists all nodes, including those that are down. */
  readonly nodes: () => Iterable<ObservedNode>;
  /** Opens a copy of a node's disk. Without this option, disks are not audited. */
  readonly openCopy?: OpenCopy | undefined;
  /** Default: the key-value store. */
  readonly newStateMachine?: NewStateMachine | undefined;
  readonly auditInterval?: number | undefined;
}

export class Invariants {
  readonly #options: InvariantsOptions;
  readonly #agreement: Agreement;
  readonly #application: Application;
  readonly #leadership = new Leadership();
  readonly #membership: MembershipCheck;
  readonly #snapshots: SnapshotFold;
  readonly #audit: DiskAudit | undefined;
  /** The number of the last batch of writes that each node was seen to have made durable. */
  readonly #durable = new Map<number, number>();
  #violation: InvariantViolation | undefined;

  constructor(options: InvariantsOptions) {
    this.#options = options;
    this.#agreement = new Agreement(options);
    const { nowUs = () => 0, mark = () => undefined, newStateMachine = newStore } = options;
    this.#application = new Application(
      this.#agreement.decided,
      { ...options, nowUs, mark },
      newStateMachine,
    );
    this.#membership = new MembershipCheck(this.configurations, this.#agreement.decided);
    this.#snapshots = new SnapshotFold(this.#agreement.decided, newStateMachine);
    const { openCopy, auditInterval: interval = AUDIT_INTERVAL } = options;
    if (openCopy !== undefined) {
      this.#audit = new DiskAudit({ openCopy, interval, snapshots: this.#snapshots });
    }
  }

  /** The global decided log: the longest prefix that any node has known to be decided. */
  get decided(): readonly Uint8Array[] {
    return this.#agreement.decided;
  }

  /** The current and past configurations. */
  get configurations(): ConfigurationHistory {
    return this.#agreement.configurations;
  }

  /** The first violation, wherever it was thrown. */
  get violation(): InvariantViolation | undefined {
    return this.#violation;
  }

  get coordination(): CoordinationCheck {
    return this.#application.coordination;
  }

  get redis(): RedisCheck {
    return this.#application.redis;
  }

  /** The sets of survivors to which a node has narrowed this configuration. */
  survivorsOf(configurationId: number): readonly (readonly number[])[] {
    return this.#agreement.survivorsOf(configurationId);
  }

  /** From now on, these survivors count as an accept quorum of the configuration (5, 58). */
  onNarrowed(configurationId: number, survivors: readonly number[]): void {
    this.#agreement.onNarrowed(configurationId, survivors);
  }

  /** A client's write has reached a node. */
  onRequested(command: Command): void {
    this.#application.onRequested(command);
  }

  onChanges(node: ObservedNode, request: RequestOf<'watch'>, answer: AnswerTo<'watch'>): void {
    this.#check(() => this.coordination.checkChanges(node.pid, request, answer));
  }

  afterEvent(node: ObservedNode): void {
    this.#rethrow(node);
    this.#check(() => {
      const hasChanged = this.#agreement.observe(node);
      if (hasChanged) {
        this.#leadership.observe(node);
        this.#checkQueues(node);
      }
      this.#membership.observe(node);
      this.#observeDurable(node);
    });
  }

  onSend(node: ObservedNode, { body }: Pick<Message<Uint8Array>, 'body'>): void {
    this.#check(() => {
      checkDurability(node.shadow, body);
      this.#leadership.checkMessage(node, body);
      this.#membership.checkMessage(node, body);
      this.#agreement.checkMessage(node, body);
      checkMessageSize(node.pid, body);
      if (body.kind === 'proposalForward') checkForwarded(node.pid, body.entries);
    });
  }

  onApplied(node: ObservedNode, index: number, applied: Command, reply: CommandReply): void {
    this.#check(() => {
      // The record for a command of a user's machine is decided after the command.
      const needsRecord = node.stateMachine.machineName !== undefined;
      if (needsRecord || index >= this.decided.length) this.#agreement.observe(node);
      this.#application.onApplied(node, index, applied, reply);
    });
  }

  onLoaded(node: ObservedNode, snapshotIdx: number): void {
    this.#check(() => {
      this.#application.onLoaded(node, snapshotIdx);
      this.#snapshots.checkState(node.pid, snapshotIdx, node.stateMachine.digest());
    });
  }

  /** Checks that the disk still holds the whole state after a file was durably removed (16). */
  onRemoved(node: ObservedNode): void {
    this.#check(() => {
      try {
        this.#audit?.audit(node);
      } catch (error) {
        if (!(error instanceof InvariantViolation) || error.invariant === 15) throw error;
        throw new InvariantViolation(16, error.message, { cause: error });
      }
    });
  }

  /**
   * Checks a response that reports a write as executed or a session as registered, and ignores all
   * others. With `isPassedOn`, the request may have been relayed, so that only another node has
   * applied it (X7).
   */
  onAcknowledged(
    node: ObservedNode,
    command: Command,
    reply: CommandReply,
    { isPassedOn = false } = {},
  ): void {
    this.#check(() => this.#application.onAcknowledged(node, command, reply, isPassedOn));
  }

  /**
   * Checks that a linearizable read saw the `floorIdx` entries that were decided before its
   * request.
   */
  onReadAnswered(node: ObservedNode, floorIdx: number, appliedIdx: number): void {
    if (appliedIdx >= floorIdx) return;
    this.#check(() => {
      const what = `answered a read at ${appliedIdx}, ${floorIdx} were decided before it was asked`;
      throw new InvariantViolation(10, `node ${node.pid} ${what}`);
    });
  }

  /** Called after a kill or just before a power cut. The node may already be down. */
  onCrash(node: ObservedNode): void {
    this.#check(() => this.#audit?.onCrash(node));
  }

  /** Checks that the cluster no longer needs the disk of this removed node (19). */
  onReleased(pid: number): void {
    this.#check(() => this.#membership.checkReleased(pid, this.#options.nodes()));
  }

  /** `isExpected` is true if an injected fault explains the exit. */
  onExit(node: ObservedNode, error: unknown, isExpected: boolean): void {
    if (error instanceof InvariantViolation) this.#violation ??= error;
    this.#rethrow(node);
    this.#check(() => {
      checkExit(node.pid, error, isExpected);
      this.#audit?.audit(node);
    });
  }

  /** Runs the final checks. `verdict` is the result of checking the clients' history. */
  atEnd(options: { readonly verdict?: Verdict | undefined } = {}): void {
    for (const node of this.#options.nodes()) {
      this.#rethrow(node);
      if (node.isAlive) this.afterEvent(node);
    }
    this.#check(() => {
      for (const node of this.#options.nodes()) if (node.isAlive) this.#checkQueues(node);
      this.#application.atEnd(this.#options.nodes());
      this.#checkDisks();
      if (options.verdict !== undefined) checkVerdict(options.verdict);
    });
  }

  #checkDisks(): void {
    const { members, writeQuorumSize: acceptQuorumSize } = this.configurations.inForce;
    const logs: (readonly Uint8Array[])[] = [];
    for (const node of this.#options.nodes()) {
      // A corrupted disk is not audited, but still counts: it held the write when that was
      // acknowledged.
      const log = this.#audit?.audit(node);
      if (!members.includes(node.pid)) continue;
      const { entries } = node.shadow.durable;
      // The snapshot stands in for the compacted entries (15).
      const replaced = entries.slice(0, log?.state.compactedIdx);
      logs.push(log === undefined ? entries : [...replaced, ...log.entries]);
    }
    const { acknowledgedIdx } = this.#application;
    checkAcknowledged({ decided: this.decided, acknowledgedIdx, acceptQuorumSize }, logs);
  }

  #checkQueues(node: ObservedNode): void {
    const undecidedBytes = this.#agreement.undecidedBytes(node);
    checkQueues(node, { undecidedBytes, sessionLimit: this.#application.sessionLimit });
  }

  #observeDurable(node: ObservedNode): void {
    if (this.#audit === undefined) return;
    const { durablePosition } = node.shadow;
    if (this.#durable.get(node.pid) === durablePosition) return;
    this.#durable.set(node.pid, durablePosition);
    this.#audit.onDurable(node);
  }

  /** Rethrows a violation that the node may have caught and turned into an exit. */
  #rethrow(node: ObservedNode): void {
    this.#violation ??= node.shadow.violation;
    if (this.#violation !== undefined) throw this.#violation;
  }

  #check(run: () => void): void {
    try {
      run();
    } catch (error) {
      if (error instanceof InvariantViolation) this.#violation ??= error;
      throw error;
    }
  }
}
