/**
 * Proposals on their way to a leader: taken, refused, forwarded, gathered into batches.
 *
 * Proposals wait here for a leader, or until a leader's batch is full. What waits is bounded (R1,
 * R2). The core forwards a proposal once and never repeats it, so the owner keeps it until it is
 * decided (H12).
 */

import type { ErrorId } from '../../errors.js';
import { MAX_BUFFERED_PROPOSAL_BYTES, MAX_UNDECIDED_BYTES } from '../../limits.js';
import type { Pid } from '../model/ballot.js';
import type { Leader } from './leader.js';
import type { MeasuredEntries } from '../log/replicated-log.js';
import type { ProtocolContext } from './protocol-context.js';

export interface BatchOptions {
  readonly batchSize: number;
  readonly flushBatchTickTimeout: number;
}

/** Where proposals go now. */
interface Destination<T> {
  /** This server, if it leads. */
  readonly leadership: Leader<T> | undefined;
  /** The leader that this server is in step with. */
  readonly forwardTo: Pid | undefined;
}

export class Proposals<T> {
  readonly #context: ProtocolContext<T>;
  readonly #options: BatchOptions;
  readonly #destination: () => Destination<T>;
  #entries: T[] = [];
  #sizes: number[] = [];
  #waitingBytes = 0;
  #ticks = 0;

  constructor(
    context: ProtocolContext<T>,
    options: BatchOptions & { readonly destination: () => Destination<T> },
  ) {
    this.#context = context;
    this.#options = options;
    this.#destination = options.destination;
  }

  /** Why entries of this encoded size would be refused now. */
  refusal(sizeBytes: number): ErrorId | undefined {
    if (sizeBytes > MAX_UNDECIDED_BYTES) return 'OMNIKV_INVALID_ENTRY';
    const { leadership, forwardTo } = this.#destination();
    if (forwardTo !== undefined) return undefined;
    const isAccepting = leadership?.takesEntries === true;
    // Without its quorum, a leader must not accept what it may never decide (H11).
    if (isAccepting && !this.#context.election.hasAcceptQuorum) return 'OMNIKV_NO_QUORUM';
    // Counts what waits here and what is undecided, together (R2, L1).
    const roomBytes = isAccepting ? leadership.roomBytes : MAX_BUFFERED_PROPOSAL_BYTES;
    return this.#waitingBytes + sizeBytes <= roomBytes ? undefined : 'OMNIKV_OVERLOADED';
  }

  get canReplicateMore(): boolean {
    const { leadership } = this.#destination();
    // A leader without its quorum refuses at once, so waiting would gain nothing (H11).
    if (leadership?.takesEntries !== true || !this.#context.election.hasAcceptQuorum) return true;
    return this.#waitingBytes === 0 && leadership.paceBytes > 0;
  }

  /** The caller has asked `refusal`. */
  propose({ entries, sizes }: MeasuredEntries<T>): void {
    const { forwardTo } = this.#destination();
    if (forwardTo !== undefined) {
      this.#context.outbox.send(forwardTo, { kind: 'proposalForward', entries });
      return;
    }
    for (const entry of entries) this.#entries.push(entry);
    for (const sizeBytes of sizes) {
      this.#sizes.push(sizeBytes);
      this.#waitingBytes += sizeBytes;
    }
    if (this.#entries.length >= this.#options.batchSize) this.#dispatch();
  }

  /** See `OmniPaxos.appendNow`. Waiting proposals go first, even if the links are full or their batch is not. */
  appendNow({ entries, sizes }: MeasuredEntries<T>): boolean {
    const { leadership } = this.#destination();
    if (leadership?.takesEntries !== true) return false;
    if (this.refusal(sizes.reduce((sum, size) => sum + size, 0)) !== undefined) return false;
    const waiting = this.#take({ paceBytes: Infinity, roomBytes: Infinity });
    const batch = {
      entries: [...waiting.entries, ...entries],
      sizes: [...waiting.sizes, ...sizes],
    };
    if (batch.entries.length > 0) leadership.append(batch);
    return true;
  }

  /** From another server. One that cannot be taken is dropped: its owner repeats it (H12). */
  proposeForwarded(entries: readonly T[]): void {
    if (this.#destination().leadership === undefined) return;
    for (const entry of entries) {
      if (this.#context.log.isStopSign(entry)) continue;
      const measured = this.#context.log.measure([entry]);
      if (this.refusal(measured.sizes[0] ?? 0) === undefined) this.propose(measured);
    }
  }

  /** There are entries that the next ticks may send. */
  get isWaiting(): boolean {
    return this.#entries.length > 0;
  }

  tick(): void {
    this.#ticks += 1;
    if (this.#ticks >= this.#options.flushBatchTickTimeout) this.#dispatch();
  }

  /** After any input that may have found a leader or made room. */
  afterProgress(): void {
    if (this.#options.batchSize === 1) this.#dispatch();
  }

  /** Gives what waits to the current leader, which takes as much as it has room for (R2). */
  #dispatch(): void {
    this.#ticks = 0;
    if (this.#entries.length === 0) return;
    const { leadership, forwardTo } = this.#destination();
    if (forwardTo !== undefined) {
      const { entries } = this.#take({
        paceBytes: MAX_UNDECIDED_BYTES,
        roomBytes: MAX_UNDECIDED_BYTES,
      });
      this.#context.outbox.send(forwardTo, { kind: 'proposalForward', entries });
    } else if (leadership?.takesEntries === true && this.#context.election.hasAcceptQuorum) {
      const measured = this.#take(leadership);
      if (measured.entries.length > 0) leadership.append(measured);
    }
  }

  /** The oldest entries that fit `roomBytes`, until there are `paceBytes` of them or more. */
  #take({ paceBytes, roomBytes }: Pick<Leader<T>, 'paceBytes' | 'roomBytes'>): MeasuredEntries<T> {
    let count = 0;
    let bytes = 0;
    for (const sizeBytes of this.#sizes) {
      if (bytes >= paceBytes || bytes + sizeBytes > roomBytes) break;
      bytes += sizeBytes;
      count++;
    }
    this.#waitingBytes -= bytes;
    const [entries, sizes] = [this.#entries, this.#sizes];
    this.#entries = entries.splice(count);
    this.#sizes = sizes.splice(count);
    return { entries, sizes };
  }
}
