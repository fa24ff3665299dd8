/**
 * Invariant 55: a leader that has asked only some peers to confirm a read asks the others at its next
 * tick, unless a quorum has answered (Q7). The check sees only the messages.
 */

import { ballotsEqual, type Ballot } from '../../core/log/omnipaxos/model/ballot.ts';
import type { Message } from '../../core/log/omnipaxos/model/messages.ts';
import type { EventQueue } from './base/event-queue.ts';
import type { SimulatedNode } from './node/simulated-node.ts';
import { InvariantViolation } from './invariants/invariant-violation.ts';

/** One tick, with an allowance for a slow clock. */
const MAX_TICKS = 1.5;

interface ObservedReadRound {
  readonly ballot: Ballot;
  readonly readRound: number;
  readonly asked: Set<number>;
  readonly confirmed: Set<number>;
}

export class ReadRoundCheck {
  readonly queue: EventQueue;
  readonly tickMs: number;
  /** The latest round of each node, which covers its earlier ones. */
  readonly #rounds = new Map<number, ObservedReadRound>();

  constructor(queue: EventQueue, tickMs: number) {
    this.queue = queue;
    this.tickMs = tickMs;
  }

  onSend(node: SimulatedNode, { to, body }: Message<Uint8Array>): void {
    if (body.kind !== 'readRequest') return;
    const round = this.#find(node.pid, body) ?? this.#begin(node, body);
    round.asked.add(to);
  }

  onReceive({ from, to, body }: Message<Uint8Array>): void {
    if (body.kind === 'readConfirmation') this.#find(to, body)?.confirmed.add(from);
  }

  /** A process that is stopped has no ticks. */
  onStopped(pid: number): void {
    this.#rounds.delete(pid);
  }

  #find(
    pid: number,
    { ballot, readRound }: Pick<ObservedReadRound, 'ballot' | 'readRound'>,
  ): ObservedReadRound | undefined {
    const round = this.#rounds.get(pid);
    return round?.readRound === readRound && ballotsEqual(round.ballot, ballot) ? round : undefined;
  }

  #begin(
    node: SimulatedNode,
    { ballot, readRound }: Pick<ObservedReadRound, 'ballot' | 'readRound'>,
  ): ObservedReadRound {
    const round: ObservedReadRound = { ballot, readRound, asked: new Set(), confirmed: new Set() };
    this.#rounds.set(node.pid, round);
    this.queue.after(MAX_TICKS * this.tickMs * 1_000, () => {
      if (this.#rounds.get(node.pid) === round && node.isAlive) checkRound(node, round);
    });
    return round;
  }
}

function checkRound({ pid, consensus, replica }: SimulatedNode, round: ObservedReadRound): void {
  const { ballot, readRound, asked, confirmed } = round;
  const leader = consensus.getCurrentLeader();
  const { configuration } = replica;
  if (leader === undefined || !ballotsEqual(leader.ballot, ballot)) return;
  if (configuration?.configurationId !== ballot.configurationId) return;
  const { members, writeQuorumSize } = configuration;
  if (1 + confirmed.size >= writeQuorumSize || 1 + asked.size >= members.length) return;
  const what = `still waits for the nodes ${[...asked].join(', ')} alone in read round ${readRound}`;
  throw new InvariantViolation(55, `node ${pid} ${what}`);
}
