/**
 * The invariants that must hold after every event of a test cluster, whatever the faults were.
 *
 * - Each decided position has one value, over all nodes and all time.
 * - The decided log never shrinks or changes.
 * - The promise and the accepted round never go back (ControlledStorage).
 * - A ballot has one leader, and is never used twice.
 * - The disks of an accept quorum hold what is decided, in a round at least as high.
 * - Logs with equal accepted rounds agree on their undecided entries.
 * - What a message claims is durable before it is sent (P1, P2, P3).
 * - A linearizable read covers all that was decided before it.
 */

import {
  compareBallots,
  FIRST_N,
  formatBallot,
  type Ballot,
} from '../../src/core/log/omnipaxos/model/ballot.ts';
import type { Message } from '../../src/core/log/omnipaxos/model/messages.ts';
import type { OmniPaxos } from '../../src/core/log/omnipaxos/omnipaxos.ts';
import type { ControlledStorage, Disk } from './controlled-storage.ts';

/** What the checks need to see of a node. */
export interface ObservedNode<T> {
  readonly pid: number;
  readonly disk: Disk<T>;
  readonly incarnation: number;
  readonly storage: ControlledStorage<T>;
  readonly omniPaxos: OmniPaxos<T>;
}

/** The quorum that decides an entry and the entries after it, up to `endIdx`. */
export interface DecidingQuorum {
  readonly isMember: (pid: number) => boolean;
  readonly acceptQuorumSize: number;
  /** The end of the configuration, as far as it is known. */
  readonly endIdx: number;
}

interface Seen {
  incarnation: number;
  decidedIdx: number;
  batchCount: number;
}

export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation';
}

export class Invariants<T> {
  /** The one decided log, as far as any node has ever known it. */
  readonly decided: T[] = [];
  readonly #quorumAt: (idx: number) => DecidingQuorum;
  readonly #nodes: () => Iterable<ObservedNode<T>>;
  readonly #seen = new Map<number, Seen>();
  readonly #leaders = new Map<string, string>();

  constructor(options: {
    readonly quorumAt: (idx: number) => DecidingQuorum;
    readonly nodes: () => Iterable<ObservedNode<T>>;
  }) {
    this.#quorumAt = options.quorumAt;
    this.#nodes = options.nodes;
  }

  /** After every event that a node took part in. */
  afterEvent(node: ObservedNode<T>): void {
    const seen = this.#seenBy(node);
    const { storage } = node;
    const decidedIdx = node.omniPaxos.getDecidedIdx();
    if (storage.batches.length !== seen.batchCount) {
      seen.batchCount = storage.batches.length;
      check(
        storage.visible.lowestCutIdx >= seen.decidedIdx,
        `node ${node.pid} cut at ${storage.visible.lowestCutIdx}, decided was ${seen.decidedIdx}`,
      );
      storage.visible.lowestCutIdx = Infinity;
      this.#checkAgreement(node, decidedIdx);
    }
    if (decidedIdx !== seen.decidedIdx) {
      check(
        decidedIdx > seen.decidedIdx,
        `node ${node.pid}: decidedIdx fell from ${seen.decidedIdx} to ${decidedIdx}`,
      );
      this.#checkDecided(node, seen.decidedIdx, decidedIdx);
      seen.decidedIdx = decidedIdx;
    }
  }

  /** Checks that the sender's disk holds what the message claims. */
  onSend(node: ObservedNode<T>, message: Message<T>): void {
    const { body } = message;
    const { durable } = node.disk;
    switch (body.kind) {
      case 'promise':
        this.#mustBePromised(node, body.ballot, 'P1: a Promise');
        check(
          compareBallots(durable.acceptedRound, body.acceptedRound) >= 0,
          `P3: node ${node.pid} shows accepted round ${formatBallot(body.acceptedRound)} in a Promise`,
        );
        break;
      case 'accepted':
        this.#mustBeAccepted(node, body.ballot, body.acceptedIdx);
        break;
      case 'prepare':
      case 'acceptSync':
      case 'acceptDecide':
      case 'decide':
        check(
          body.ballot.pid === node.pid,
          `node ${node.pid} leads the ballot of ${body.ballot.pid}`,
        );
        this.#mustBeOwn(node, body.ballot, `P2: ${body.kind}`);
        this.#mustBeOnlyLeader(node, body.ballot);
        break;
      case 'heartbeatReply':
        this.#mustBeOwn(node, body.ballot, 'P2: a heartbeat');
        if (body.followed.pid === node.pid) this.#mustBeOwn(node, body.followed, 'P2: a leader');
        if (body.accepted !== undefined) {
          this.#mustBeAccepted(node, body.accepted.ballot, body.accepted.acceptedIdx);
        }
        break;
      case 'heartbeatRequest':
        if (body.progress !== undefined) {
          this.#mustBeOwn(node, body.progress.ballot, 'P2: progress');
          this.#mustBeOnlyLeader(node, body.progress.ballot);
        }
        break;
      default:
        break;
    }
  }

  /** Checks a read that began when `floorIdx` entries were decided at some node. */
  onRead(node: ObservedNode<T>, floorIdx: number, readIdx: number): void {
    check(
      readIdx >= floorIdx && readIdx <= node.omniPaxos.getDecidedIdx(),
      `node ${node.pid} read at ${readIdx} of ${node.omniPaxos.getDecidedIdx()}, ` +
        `though ${floorIdx} entries were decided before the read`,
    );
  }

  #seenBy(node: ObservedNode<T>): Seen {
    let seen = this.#seen.get(node.pid);
    if (seen?.incarnation !== node.incarnation) {
      seen = { incarnation: node.incarnation, decidedIdx: 0, batchCount: -1 };
      this.#seen.set(node.pid, seen);
    }
    return seen;
  }

  #checkDecided(node: ObservedNode<T>, fromIdx: number, toIdx: number): void {
    const { log } = node.storage.visible;
    check(toIdx <= log.length, `node ${node.pid} decided ${toIdx} of ${log.length}`);
    const known = this.decided.length;
    for (let idx = fromIdx; idx < toIdx; idx++) {
      const entry = log[idx] as T;
      if (idx < known) {
        check(
          Object.is(this.decided[idx], entry),
          `position ${idx}: ${String(this.decided[idx])} was decided, node ${node.pid} says ${String(entry)}`,
        );
      } else {
        this.decided.push(entry);
      }
    }
    if (toIdx > known) this.#checkChosen(node, node.storage.visible.roundAt(known), known);
  }

  /** At the moment of deciding, an accept quorum's disks hold the entries. */
  #checkChosen(decider: ObservedNode<T>, ballot: Ballot, fromIdx: number): void {
    let holders = 0;
    const { isMember, acceptQuorumSize, endIdx } = this.#quorumAt(fromIdx);
    const toIdx = Math.min(endIdx, this.decided.length);
    for (const { pid, disk } of this.#nodes()) {
      if (!isMember(pid)) continue;
      const { acceptedRound, log } = disk.durable;
      let isHeld = compareBallots(acceptedRound, ballot) >= 0;
      for (let idx = fromIdx; isHeld && idx < toIdx; idx++) {
        isHeld = Object.is(log[idx], this.decided[idx]);
      }
      if (isHeld) holders++;
    }
    check(
      holders >= acceptQuorumSize,
      `node ${decider.pid} decided [${fromIdx}, ${this.decided.length}) in ${formatBallot(ballot)} ` +
        `but only ${holders} disks hold it`,
    );
  }

  #checkAgreement(node: ObservedNode<T>, decidedIdx: number): void {
    const own = node.storage.visible;
    for (const other of this.#nodes()) {
      if (other.pid === node.pid) continue;
      const theirs = other.storage.visible;
      if (compareBallots(own.acceptedRound, theirs.acceptedRound) !== 0) continue;
      const from = Math.max(decidedIdx, other.omniPaxos.getDecidedIdx());
      const to = Math.min(own.log.length, theirs.log.length);
      for (let idx = from; idx < to; idx++) {
        check(
          Object.is(own.log[idx], theirs.log[idx]),
          `position ${idx}: nodes ${node.pid} and ${other.pid} differ in accepted round ` +
            formatBallot(own.acceptedRound),
        );
      }
    }
  }

  #mustBePromised(node: ObservedNode<T>, ballot: Ballot, what: string): void {
    const { promise } = node.disk.durable;
    check(
      compareBallots(promise, ballot) >= 0,
      `${what} of ${formatBallot(ballot)} left node ${node.pid}, whose disk has promised ` +
        formatBallot(promise),
    );
  }

  /**
   * The first ballot after a membership change need not be durable, because no server can lead with
   * it twice (M13).
   */
  #mustBeOwn(node: ObservedNode<T>, ballot: Ballot, what: string): void {
    const isFirst = ballot.n === FIRST_N && ballot.configurationId > 1;
    if (ballot.n > 0 && !isFirst) this.#mustBePromised(node, ballot, what);
  }

  #mustBeAccepted(node: ObservedNode<T>, n: Ballot, acceptedIdx: number): void {
    const { acceptedRound, decidedRound, log } = node.disk.durable;
    // Decided entries of a later round may have replaced a suffix that was never chosen (P13).
    const isHeld = log.length >= acceptedIdx || compareBallots(decidedRound, n) > 0;
    const order = compareBallots(acceptedRound, n);
    check(
      order > 0 || (order === 0 && isHeld),
      `P3: node ${node.pid} says accepted(${formatBallot(n)}, ${acceptedIdx}), its disk ` +
        `(${formatBallot(acceptedRound)}, ${log.length})`,
    );
  }

  #mustBeOnlyLeader(node: ObservedNode<T>, ballot: Ballot): void {
    const key = formatBallot(ballot);
    const name = `node ${node.pid}, life ${node.incarnation}`;
    const known = this.#leaders.get(key) ?? name;
    this.#leaders.set(key, name);
    check(known === name, `ballot ${key} is led by ${name} and by ${known}`);
  }
}

function check(condition: boolean, message: string): void {
  if (!condition) throw new InvariantViolation(message);
}
