/**
 * Takes each entry that is appended at a follower to its leader exactly once (Z21).
 *
 * The follower numbers its entries, and keeps them until a receipt covers them. The leader proposes
 * them in the order of their numbers. The entries belong to one run of one leader, which alone knows
 * which of them it has proposed, so the follower drops them when another run leads.
 *
 * The entries of `appendNotify` also name a ballot, and the receipt says where they are in its log (Z25).
 */

import { errorIdOf } from '../../base/errors.ts';
import { Fifo } from '../../base/fifo.ts';
import { MAX_BUFFERED_PROPOSAL_BYTES, MAX_CHUNK_BYTES } from '../../base/limits.ts';
import {
  ballotsEqual,
  compareBallots,
  type Ballot,
  type LogIndex,
  type Pid,
} from '../omnipaxos/model/ballot.ts';
import type { Message } from '../omnipaxos/model/messages.ts';
import type { Forwarder } from '../omnipaxos/model/options.ts';
import { copyLeadership, type RunLeadership } from './log-lineage.ts';
import {
  acceptingBallot,
  headerOf,
  type Forward,
  type Header,
  type Place,
  type Receipt,
} from './message-header.ts';
import type { ServerContext } from './named/server-context.ts';

/** One try to append an entry of `appendNotify` in one ballot. The queue records what becomes of it. */
export interface Attempt {
  readonly ballot: Ballot;
  /**
   * A `late` entry reached the leader after its ballot had ended, and an `unstorable` one was rejected by
   * the leader's storage. An `abandoned` one gets no receipt, because another run leads.
   */
  state: 'sent' | 'appended' | 'late' | 'unstorable' | 'abandoned';
  /** The entry's index once it is appended, and until then the lowest one that it can get. */
  idx: LogIndex;
}

/** The highest ballot that a server is known to have led. */
interface LedBallot {
  readonly ballot: Ballot;
  readonly runId: number;
  /** Undefined until a message of the Accept phase has arrived. */
  leadership?: RunLeadership | 'oldRelease';
}

/** The sending side. The protocol holds it from its own construction on, so it has no context. */
export class ForwardQueue<T> implements Forwarder<T> {
  readonly #ballots = new Map<Pid, LedBallot>();
  #leader: { readonly pid: Pid; readonly runId: number } | undefined;
  readonly #entries = new Fifo<T>();
  readonly #sizes = new Fifo<number>();
  /** The attempts among the entries, by their numbers. */
  readonly #awaited = new Map<number, Attempt>();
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

  /** Describes the highest ballot that this server has led, if its leader has done so. */
  leadershipOf(pid: Pid): RunLeadership | undefined {
    const leadership = this.#ballots.get(pid)?.leadership;
    return leadership === 'oldRelease' ? undefined : leadership;
  }

  isLedByOldRelease(ballot: Ballot): boolean {
    const led = this.#ballots.get(ballot.pid);
    return led?.leadership === 'oldRelease' && ballotsEqual(led.ballot, ballot);
  }

  /** The attempt's ballot must be the one of `leadershipOf`. Returns false if the queue is full. */
  forwardAttempt(attempt: Attempt, entry: T, sizeBytes: number): boolean {
    const { pid } = attempt.ballot;
    if (this.capacityBytes(pid) < sizeBytes) return false;
    this.#awaited.set(this.#oldestNumber + this.#entries.length, attempt);
    this.forward(pid, [entry], [sizeBytes]);
    return true;
  }

  /** Drops all entries unless they are meant for the current run of this leader. */
  follow(pid: Pid): void {
    const runId = this.#ballots.get(pid)?.runId;
    if (this.#leader?.pid === pid && this.#leader.runId === runId) return;
    this.#leader = runId === undefined ? undefined : { pid, runId };
    for (const attempt of this.#awaited.values()) attempt.state = 'abandoned';
    this.#awaited.clear();
    this.#release(this.#entries.length);
  }

  /**
   * A late message of an earlier ballot changes nothing here. Two runs have the same ballot only if their
   * server was emptied before the founding. The one that was last heard in the Accept phase then counts.
   */
  noteLeader(message: Message<T>): void {
    const { from, body } = message;
    const ballot = body.kind === 'prepare' ? body.ballot : acceptingBallot(message);
    if (ballot === undefined) return;
    const { runId, leadership } = headerOf(message);
    let led = this.#ballots.get(from);
    const order = led === undefined ? 1 : compareBallots(ballot, led.ballot);
    const isOtherRun = order === 0 && body.kind !== 'prepare' && runId !== led?.runId;
    if (led === undefined || order > 0 || isOtherRun) {
      led = { ballot, runId };
      this.#ballots.set(from, led);
    }
    if (body.kind === 'prepare' || !ballotsEqual(ballot, led.ballot)) return;
    if (leadership === undefined) led.leadership ??= 'oldRelease';
    else if (ballotsEqual(leadership.ballot, ballot))
      led.leadership = { ...copyLeadership(leadership), runId };
  }

  handleReceipt(runId: number, { nextNumber, failedAttempt, places = [] }: Receipt): void {
    if (runId !== this.#leader?.runId) return;
    const count = Math.min(nextNumber - this.#oldestNumber, this.#entries.length);
    if (this.#awaited.size > 0) this.#notePlaces(this.#oldestNumber + count, places);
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
      const ballot = this.#awaited.get(firstNumber)?.ballot;
      const numbers = { firstNumber, oldestNumber, attempt: this.#attempt };
      const forward = ballot === undefined ? numbers : { ...numbers, ballot: { ...ballot } };
      send(leader.pid, leader.runId, forward, this.#nextChunk(ballot));
    }
  }

  #notePlaces(endNumber: number, places: readonly Place[]): void {
    let at = 0;
    for (let number = this.#oldestNumber; number < endNumber; number++) {
      const attempt = this.#awaited.get(number);
      if (attempt === undefined) continue;
      this.#awaited.delete(number);
      while (at < places.length && places[at]!.endNumber <= number) at++;
      const place = places[at];
      if (place === undefined || number < place.firstNumber) attempt.state = 'late';
      else if (place.firstIdx === undefined) attempt.state = 'unstorable';
      else {
        attempt.state = 'appended';
        attempt.idx = place.firstIdx + number - place.firstNumber;
      }
    }
  }

  /** All entries of a message name the same ballot, or none. */
  #nextChunk(ballot: Ballot | undefined): T[] {
    const entries: T[] = [];
    for (let bytes = 0; this.#sentCount < this.#entries.length; this.#sentCount++) {
      const next = this.#awaited.get(this.#oldestNumber + this.#sentCount)?.ballot;
      if (next && ballot ? !ballotsEqual(next, ballot) : next !== ballot) break;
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

/** What a leader remembers of one run that has forwarded entries to it. */
interface Sender {
  nextNumber: number;
  places: Place[];
}

/** Connects a server's queue to its messages, and proposes the entries of its followers. */
export class Forwarding<T> {
  readonly #context: ServerContext<T>;
  readonly #queue: ForwardQueue<T>;
  readonly #propose: (entry: T) => void;
  readonly #senders = new Map<number, Sender>();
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
    const { firstNumber, oldestNumber, attempt, ballot } = forward;
    const endNumber = firstNumber + entries.length;
    const sender = this.#senders.getOrInsert(runId, { nextNumber: 0, places: [] });
    sender.nextNumber = Math.max(sender.nextNumber, oldestNumber);
    sender.places = sender.places.filter((place) => place.endNumber > oldestNumber);
    const leader = server.getCurrentLeader();
    try {
      if (sender.nextNumber < firstNumber) return;
      // A ballot that has ended never begins again, so its entries count as done.
      if (ballot !== undefined && (leader === undefined || !ballotsEqual(ballot, leader.ballot)))
        sender.nextNumber = Math.max(sender.nextNumber, endNumber);
      while (leader?.pid === pid && sender.nextNumber < endNumber) {
        const entry = entries[sender.nextNumber - firstNumber] as T;
        if (!this.#take(sender, entry, ballot !== undefined)) return;
      }
    } finally {
      const { nextNumber } = sender;
      const failedAttempt = nextNumber < endNumber ? attempt : undefined;
      const places = sender.places.map((place) => ({ ...place }));
      const receipt = { nextNumber, failedAttempt, ...(places.length > 0 && { places }) };
      this.#dueReceipts.set(runId, { to: from, receipt });
    }
  }

  /** Proposes the sender's next entry, or returns false if that has to wait. */
  #take(sender: Sender, entry: T, isAwaited: boolean): boolean {
    const { server } = this.#context;
    try {
      if (!isAwaited) this.#propose(entry);
      else if (server.appendNow([entry])) addPlace(sender, server.getAcceptedIdx() - 1);
      else return false;
    } catch (error) {
      const code = errorIdOf(error);
      if (code === 'OMNIKV_OVERLOADED' || code === 'OMNIKV_NO_QUORUM') return false;
      // An entry that this server can never store counts as done, or it would block all later ones.
      if (isAwaited) addPlace(sender, undefined);
      sender.nextNumber += 1;
      throw error;
    }
    sender.nextNumber += 1;
    return true;
  }
}

/** Records the index of the sender's next entry, or that it cannot be stored. */
function addPlace({ nextNumber, places }: Sender, idx: LogIndex | undefined): void {
  const last = places.at(-1);
  const endNumber = nextNumber + 1;
  const isAdjacent =
    last?.endNumber === nextNumber &&
    last.firstIdx !== undefined &&
    last.firstIdx + nextNumber - last.firstNumber === idx;
  if (isAdjacent) places[places.length - 1] = { ...last, endNumber };
  else places.push({ firstNumber: nextNumber, endNumber, firstIdx: idx });
}
