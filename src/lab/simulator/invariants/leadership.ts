/**
 * Checks that a ballot is led only by the node that it names, and by only one run of that node's
 * process (invariant 4).
 *
 * A process claims a ballot permanently by sending as its leader, by naming it as its own in a
 * heartbeat, or by reporting that it leads once the promise is durable, so a restarted process must
 * not reuse it. A ballot that was never exposed may be reused, because its promise was lost with
 * the process (P2).
 */

import {
  ballotsEqual,
  compareBallots,
  formatBallot,
  type Ballot,
} from '../../../core/log/omnipaxos/model/ballot.ts';
import type { MessageBody } from '../../../core/log/omnipaxos/model/messages.ts';
import { InvariantViolation } from './invariant-violation.ts';
import type { ObservedNode } from './observed-node.ts';

interface Claim {
  readonly life: number;
  readonly ballot: Ballot;
}

export class Leadership {
  readonly #owners = new Map<string, string>();
  /** Caches each node's last claim, because the next one is nearly always the same. */
  readonly #lastClaims = new Map<number, Claim>();

  /** Checks the node's own view of the leader, because a node without peers sends no messages. */
  observe(node: ObservedNode): void {
    const leader = node.consensus.getCurrentLeader();
    if (leader?.pid !== node.pid) return;
    const isDurable = compareBallots(node.shadow.durable.promise, leader.ballot) >= 0;
    if (isDurable) this.#claim(node, leader.ballot);
  }

  checkMessage(node: ObservedNode, body: MessageBody<Uint8Array>): void {
    switch (body.kind) {
      case 'prepare':
      case 'acceptSync':
      case 'acceptDecide':
      case 'decide':
      case 'readRequest':
      case 'handOver':
        this.#claim(node, body.ballot);
        break;
      case 'heartbeatRequest':
        if (body.progress !== undefined) this.#claim(node, body.progress.ballot);
        break;
      case 'heartbeatReply':
        // Use `ballot`, not `followed`, which after a restart is the ballot promised before it.
        if (body.ballot.n > 0) this.#claim(node, body.ballot);
        break;
      default:
        break;
    }
  }

  #claim(node: ObservedNode, ballot: Ballot): void {
    const { pid, life } = node;
    const last = this.#lastClaims.get(pid);
    if (last?.life === life && ballotsEqual(last.ballot, ballot)) return;
    this.#lastClaims.set(pid, { life, ballot });
    const key = formatBallot(ballot);
    if (ballot.pid !== pid) {
      throw new InvariantViolation(4, `node ${pid} leads ballot ${key} of node ${ballot.pid}`);
    }
    const owner = `node ${pid}, life ${life}`;
    const known = this.#owners.get(key) ?? owner;
    this.#owners.set(key, known);
    if (known === owner) return;
    throw new InvariantViolation(4, `ballot ${key} is led by ${owner} and by ${known}`);
  }
}
