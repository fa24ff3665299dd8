/**
 * Takes each entry that is appended at a follower to its leader exactly once (Z21).
 *
 * The follower numbers its entries, and keeps them until a receipt covers them. The leader proposes
 * them in the order of their numbers. The entries belong to one run of one leader, which alone knows
 * which of them it has proposed, so the follower drops them when another run leads.
 */

import { errorIdOf } from '../../base/errors.js';
import { Fifo } from '../../base/fifo.js';
import { MAX_BUFFERED_PROPOSAL_BYTES, MAX_CHUNK_BYTES } from '../../base/limits.js';
import { compareBallots, type Ballot, type Pid } from '../../logic/omnipaxos/model/ballot.js';
import type { Message, MessageBody } from '../../logic/omnipaxos/model/messages.js';
import type { Forwarder } from '../../logic/omnipaxos/model/options.js';
import { headerOf, type Forward, type Header, type Receipt } from './message-header.js';
import type { ServerContext } from './named/server-context.js';

/** The sending side. The protocol holds it from its own construction on, so it has no context. */
export class ForwardQueue<T> implements Forwarder<T> {
  /** Each server's highest ballot, with the run that led it. */
  readonly #ballots = new Map<Pid, { readonly ballot: Ballot; readonly runId: number }>();
  #leader: { readonly pid: Pid; readonly runId: number } | undefined;
  readonly #entries = new Fifo<T>();
  readonly #sizes = new Fifo<number>();
  #bytes = 0;
  #oldestNumber = 0;
  #sentCount = 0;
  #attempt = 0;
  #hasAttemptFailed = false;
  #attemptTicks = 0;
  #silentTicks = 0;
  #isProbeDue = false;

  get isWaiting(): boolean {
    return this.#entries.length > 0;
  }

  /** After a restart, a server follows the leader of its stored promise before it has seen that ballot. */
  knows(leader: Pid): boolean {
    return this.#ballots.has(leader);
  }

  capacityBytes(leader: Pid): number {
    this.follow(leader);
    return MAX_BUFFERED_PROPOSAL_BYTES - this.#bytes;
  }

  forward(leader: Pid, entries: readonly T[], sizes: readonly number[]): void {
    this.follow(leader);
    this.#entries.pushAll(entries);
    this.#sizes.pushAll(sizes);
    for (const sizeBytes of sizes) this.#bytes += sizeBytes;
  }

  /** Drops all entries unless they are meant for the current run of this leader. */
  follow(pid: Pid): void {
    const runId = this.#ballots.get(pid)?.runId;
    if (this.#leader?.pid === pid && this.#leader.runId === runId) return;
    this.#leader = runId === undefined ? undefined : { pid, runId };
    this.#release(this.#entries.length);
  }

  /** No two runs lead one ballot, so a late message of an earlier run changes nothing here. */
  noteLeader(message: Message<T>): void {
    const ballot = ledBallot(message.body);
    const known = this.#ballots.get(message.from)?.ballot;
    if (ballot === undefined || (known !== undefined && compareBallots(ballot, known) <= 0)) return;
    this.#ballots.set(message.from, { ballot, runId: headerOf(message).runId });
  }

  handleReceipt(runId: number, { nextNumber, failedAttempt }: Receipt): void {
    if (runId !== this.#leader?.runId) return;
    const count = Math.min(nextNumber - this.#oldestNumber, this.#entries.length);
    if (count > 0) this.#release(count);
    this.#hasAttemptFailed ||= failedAttempt === this.#attempt;
  }

  /** A slow link must not carry entries twice, so silence causes only a probe without entries (L8). */
  tick(timeoutTicks: number): void {
    this.#attemptTicks += 1;
    if (!this.isWaiting) return;
    this.#silentTicks += 1;
    if (this.#hasAttemptFailed && this.#attemptTicks >= timeoutTicks) {
      this.#attempt += 1;
      this.#hasAttemptFailed = false;
      this.#attemptTicks = 0;
      this.#silentTicks = 0;
      this.#sentCount = 0;
    } else if (this.#silentTicks >= timeoutTicks) {
      this.#silentTicks = 0;
      this.#isProbeDue = true;
    }
  }

  sendAll(send: (to: Pid, toRunId: number, forward: Forward, entries: T[]) => void): void {
    const leader = this.#leader;
    if (leader === undefined) return;
    while (this.#sentCount < this.#entries.length || this.#isProbeDue) {
      this.#isProbeDue = false;
      const oldestNumber = this.#oldestNumber;
      const firstNumber = oldestNumber + this.#sentCount;
      const forward = { firstNumber, oldestNumber, attempt: this.#attempt };
      send(leader.pid, leader.runId, forward, this.#nextChunk());
    }
  }

  #nextChunk(): T[] {
    const entries: T[] = [];
    for (let bytes = 0; this.#sentCount < this.#entries.length; this.#sentCount++) {
      bytes += this.#sizes.at(this.#sentCount)!;
      if (bytes > MAX_CHUNK_BYTES && entries.length > 0) break;
      entries.push(this.#entries.at(this.#sentCount) as T);
    }
    return entries;
  }

  #release(count: number): void {
    this.#entries.take(count);
    for (const sizeBytes of this.#sizes.take(count)) this.#bytes -= sizeBytes;
    this.#oldestNumber += count;
    this.#sentCount = Math.max(0, this.#sentCount - count);
    this.#silentTicks = 0;
    this.#hasAttemptFailed &&= this.isWaiting;
  }
}

/** The ballot that the sender of this message leads, for the kinds from which a follower learns it. */
function ledBallot<T>(body: MessageBody<T>): Ballot | undefined {
  if (body.kind === 'heartbeatRequest') return body.progress?.ballot;
  return body.kind === 'prepare' || body.kind === 'acceptSync' ? body.ballot : undefined;
}

/** Connects a server's queue to its messages, and proposes the entries of its followers. */
export class Forwarding<T> {
  readonly #context: ServerContext<T>;
  readonly #queue: ForwardQueue<T>;
  readonly #propose: (entry: T) => void;
  /** The next number of each run that has forwarded entries to this one. */
  readonly #nextNumbers = new Map<number, number>();
  readonly #dueReceipts = new Map<number, { readonly to: Pid; readonly receipt: Receipt }>();

  constructor(context: ServerContext<T>, queue: ForwardQueue<T>, propose: (entry: T) => void) {
    this.#context = context;
    this.#queue = queue;
    this.#propose = propose;
  }

  get isWaiting(): boolean {
    return this.#queue.isWaiting || this.#dueReceipts.size > 0;
  }

  /** Returns false if the message is one for the protocol. */
  handle(message: Message<T>): boolean {
    const { from, body } = message;
    this.#queue.noteLeader(message);
    if (body.kind !== 'proposalForward') return false;
    const { runId, toRunId, forward, receipt } = headerOf(message);
    if (toRunId !== this.#context.runId) return true;
    if (receipt !== undefined) this.#queue.handleReceipt(runId, receipt);
    if (forward !== undefined) this.#handleForward(from, runId, forward, body.entries);
    return true;
  }

  tick(): void {
    const { server, pid, timeoutTicks } = this.#context;
    const leader = this.#queue.isWaiting ? server.getCurrentLeader() : undefined;
    // A candidate may still lose, and the leader then stays.
    if (leader !== undefined && (leader.pid !== pid || leader.isReady))
      this.#queue.follow(leader.pid);
    this.#queue.tick(timeoutTicks + server.roundTripTicks);
  }

  takeMessages(): Message<T>[] {
    const { server, pid, runId } = this.#context;
    const configurationId = server.getConfiguration()?.configurationId ?? 0;
    const messages: Message<T>[] = [];
    const send = (to: Pid, header: Header, entries: T[]): void => {
      const body = { kind: 'proposalForward', entries } as const;
      messages.push({ configurationId, from: pid, to, body, header });
    };
    for (const [toRunId, { to, receipt }] of this.#dueReceipts)
      send(to, { runId, toRunId, receipt }, []);
    this.#dueReceipts.clear();
    this.#queue.sendAll((to, toRunId, forward, entries) =>
      send(to, { runId, toRunId, forward }, entries),
    );
    return messages;
  }

  #handleForward(from: Pid, runId: number, forward: Forward, entries: readonly T[]): void {
    const { server, pid } = this.#context;
    const { firstNumber, oldestNumber, attempt } = forward;
    const endNumber = firstNumber + entries.length;
    let nextNumber = Math.max(this.#nextNumbers.get(runId) ?? 0, oldestNumber);
    const isLeading = server.getCurrentLeader()?.pid === pid;
    try {
      if (!isLeading || nextNumber < firstNumber) return;
      while (nextNumber < endNumber) this.#propose(entries[nextNumber++ - firstNumber] as T);
    } catch (error) {
      // An entry that this server can never store counts as done, or it would block all later ones.
      const code = errorIdOf(error);
      if (code !== 'OMNIKV_OVERLOADED' && code !== 'OMNIKV_NO_QUORUM') throw error;
      nextNumber -= 1;
    } finally {
      this.#nextNumbers.set(runId, nextNumber);
      const failedAttempt = nextNumber < endNumber ? attempt : undefined;
      this.#dueReceipts.set(runId, { to: from, receipt: { nextNumber, failedAttempt } });
    }
  }
}
