/**
 * Admits, batches and forwards proposals.
 *
 * Proposals are buffered here until there is a leader, or until the leader's batch is full. The
 * buffer is bounded (R1, R2). Without a `Forwarder`, a proposal is forwarded once and never resent,
 * so the application must keep it until it is decided (H12).
 */

import type { ErrorId } from '../../../base/errors.ts';
import { Fifo } from '../../../base/fifo.ts';
import { MAX_BUFFERED_PROPOSAL_BYTES, MAX_UNDECIDED_BYTES } from '../../../base/limits.ts';
import type { Pid } from '../model/ballot.ts';
import type { Leader } from './leader.ts';
import type { MeasuredEntries } from '../log/replicated-log.ts';
import type { ProtocolContext } from './protocol-context.ts';

export interface BatchOptions {
  readonly batchSize: number;
  readonly flushBatchTickTimeout: number;
}

/** The current destination of proposals. */
interface Destination<T> {
  /** The leader role, if this server leads. */
  readonly leadership: Leader<T> | undefined;
  /** The leader that this server is synchronised with, if any. */
  readonly forwardTo: Pid | undefined;
}

export class Proposals<T> {
  readonly #context: ProtocolContext<T>;
  readonly #options: BatchOptions;
  readonly #destination: () => Destination<T>;
  readonly #entries = new Fifo<T>();
  readonly #sizes = new Fifo<number>();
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

  /** Returns the error for proposing entries of this encoded size now, or undefined if none. */
  refusal(sizeBytes: number): ErrorId | undefined {
    if (sizeBytes > MAX_UNDECIDED_BYTES) return 'OMNIKV_INVALID_ENTRY';
    const { leadership, forwardTo } = this.#destination();
    if (forwardTo !== undefined) {
      const freeBytes = this.#context.library?.forwarder?.capacityBytes(forwardTo) ?? Infinity;
      return this.#waitingBytes + sizeBytes <= freeBytes ? undefined : 'OMNIKV_OVERLOADED';
    }
    const isAccepting = leadership?.takesEntries === true;
    // A leader without a quorum must not accept entries that it may never decide (H11).
    if (isAccepting && !this.#context.election.hasAcceptQuorum) return 'OMNIKV_NO_QUORUM';
    // Buffered and undecided entries count against the same limit. The undecided log must fit one
    // message and one record, so that the next leader can adopt it atomically (R2, L1).
    const capacityBytes = isAccepting ? leadership.capacityBytes : MAX_BUFFERED_PROPOSAL_BYTES;
    return this.#waitingBytes + sizeBytes <= capacityBytes ? undefined : 'OMNIKV_OVERLOADED';
  }

  get canReplicateMore(): boolean {
    const { leadership } = this.#destination();
    // A leader without a quorum rejects proposals immediately, so there is no reason to wait (H11).
    if (leadership?.takesEntries !== true || !this.#context.election.hasAcceptQuorum) return true;
    return this.#waitingBytes === 0 && leadership.paceBytes > 0;
  }

  get paceBytes(): number {
    return this.#destination().leadership?.paceBytes ?? 0;
  }

  /** Buffers or forwards the entries. The caller must have checked `refusal()` first. */
  propose({ entries, sizes }: MeasuredEntries<T>): void {
    const { forwardTo } = this.#destination();
    if (forwardTo !== undefined) {
      this.#forward(forwardTo, { entries, sizes });
      return;
    }
    this.#entries.pushAll(entries);
    this.#sizes.pushAll(sizes);
    for (const sizeBytes of sizes) this.#waitingBytes += sizeBytes;
    if (this.#entries.length >= this.#options.batchSize) this.#dispatch();
  }

  /**
   * Appends the entries to this leader's own log during the call, or returns false if it cannot.
   * Buffered proposals are appended first, regardless of flow control and batch size.
   */
  appendNow({ entries, sizes }: MeasuredEntries<T>): boolean {
    const { leadership } = this.#destination();
    if (leadership?.takesEntries !== true) return false;
    if (this.refusal(sizes.reduce((sum, size) => sum + size, 0)) !== undefined) return false;
    const waiting = this.takeWaiting();
    const batch = {
      entries: [...waiting.entries, ...entries],
      sizes: [...waiting.sizes, ...sizes],
    };
    if (batch.entries.length > 0) leadership.append(batch);
    return true;
  }

  /**
   * Proposes entries that a follower forwarded. An entry is dropped silently if this server does
   * not lead or cannot admit it, and the application that proposed it retries (H12). A stop sign is
   * always dropped, because only the leader can check that the next members can make progress.
   */
  proposeForwarded(entries: readonly T[]): void {
    if (this.#destination().leadership === undefined) return;
    for (const entry of entries) {
      if (this.#context.log.isStopSign(entry)) continue;
      const measured = this.#context.log.measure([entry]);
      if (this.refusal(measured.sizes[0] ?? 0) === undefined) this.propose(measured);
    }
  }

  /** Removes and returns all buffered entries. */
  takeWaiting(): MeasuredEntries<T> {
    return this.#take({ paceBytes: Infinity, capacityBytes: Infinity });
  }

  /** Whether there are buffered entries that a later tick may send. */
  get isWaiting(): boolean {
    return this.#entries.length > 0;
  }

  tick(): void {
    this.#ticks += 1;
    if (this.#ticks >= this.#options.flushBatchTickTimeout) this.#dispatch();
  }

  /** Called after any input that may have established a leader or freed capacity. */
  afterProgress(): void {
    if (this.#options.batchSize === 1) this.#dispatch();
  }

  /** Passes buffered proposals to the current leader, as far as its capacity allows (R2). */
  #dispatch(): void {
    this.#ticks = 0;
    if (this.#entries.length === 0) return;
    const { leadership, forwardTo } = this.#destination();
    if (forwardTo !== undefined) {
      const limits = { paceBytes: MAX_UNDECIDED_BYTES, capacityBytes: MAX_UNDECIDED_BYTES };
      this.#forward(forwardTo, this.#take(limits));
    } else if (leadership?.takesEntries === true && this.#context.election.hasAcceptQuorum) {
      const measured = this.#take(leadership);
      if (measured.entries.length > 0) leadership.append(measured);
    }
  }

  #forward(to: Pid, { entries, sizes }: MeasuredEntries<T>): void {
    const { library, outbox } = this.#context;
    if (library?.forwarder === undefined) outbox.send(to, { kind: 'proposalForward', entries });
    else library.forwarder.forward(to, entries, sizes);
  }

  /**
   * Removes and returns the oldest entries. It stops once their size reaches `paceBytes`, and never
   * exceeds `capacityBytes`.
   */
  #take({
    paceBytes,
    capacityBytes,
  }: Pick<Leader<T>, 'paceBytes' | 'capacityBytes'>): MeasuredEntries<T> {
    let count = 0;
    let bytes = 0;
    while (count < this.#sizes.length) {
      const sizeBytes = this.#sizes.at(count)!;
      if (bytes >= paceBytes || bytes + sizeBytes > capacityBytes) break;
      bytes += sizeBytes;
      count++;
    }
    this.#waitingBytes -= bytes;
    return { entries: this.#entries.take(count), sizes: this.#sizes.take(count) };
  }
}
