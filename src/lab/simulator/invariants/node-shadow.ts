/**
 * A model of one node's storage, which persists across restarts: everything that the node submitted
 * (`visible`), and the part that the storage has reported as durable (`durable`).
 *
 * A batch is an atomic group of writes, and its position is its sequence number. At every batch,
 * the model checks that nothing decided changes and no ballot falls (invariants 2 and 3). At every
 * start it checks that recovery found all durable batches, followed only by whole submitted batches
 * in order (2, 3, 11).
 */

import { compareBallots } from '../../../core/log/omnipaxos/model/ballot.ts';
import type { StorageBatch, StoredState } from '../../../core/log/omnipaxos/model/storage-port.ts';
import { areBytesEqual, describeEntry } from './entry-bytes.ts';
import { InvariantViolation, type InvariantNumber } from './invariant-violation.ts';
import { describeState, ShadowLog } from './shadow-log.ts';

/** Describes data that is missing from a log, or that is present without having been written. */
export interface Loss {
  readonly invariant: InvariantNumber;
  readonly what: string;
}

interface Pending {
  readonly position: number;
  readonly batch: StorageBatch<Uint8Array>;
}

export class NodeShadow {
  readonly pid: number;
  /** The state that reads must return. */
  visible: ShadowLog;
  /** The state that the storage has reported as durable. */
  durable: ShadowLog;
  /** These three fields track the changes since the last call of `takeChange`. */
  #hasChanged = false;
  #changedFromIdx = Infinity;
  #cutAtIdx = Infinity;
  /** The batches that were submitted but not yet reported as durable. */
  #pending: Pending[] = [];
  #durablePosition = 0;
  #lastPosition = 0;
  #violation: InvariantViolation | undefined;

  /** `decided` is the global decided log, which supplies the entries of an installed snapshot. */
  constructor(pid: number, decided: readonly Uint8Array[] = []) {
    this.pid = pid;
    this.visible = new ShadowLog(pid, decided);
    this.durable = new ShadowLog(pid, decided);
  }

  get durablePosition(): number {
    return this.#durablePosition;
  }

  /**
   * The first violation found here. It is kept because the node may have swallowed the exception.
   */
  get violation(): InvariantViolation | undefined {
    return this.#violation;
  }

  /** The number of batches that a crash may or may not preserve. */
  get pendingCount(): number {
    return this.#pending.length;
  }

  /**
   * Checks what a new process has recovered; `entries` begin at `compactedIdx`. Throws an
   * `InvariantViolation` unless it is the state after a whole batch, no older than the last durable
   * one.
   */
  newLife(state: StoredState, entries: readonly Uint8Array[]): void {
    const found = this.#find(state, entries);
    if (found === undefined) {
      const { invariant, what } = this.#explain(state, entries);
      throw this.#remember(new InvariantViolation(invariant, `node ${this.pid}: ${what}`));
    }
    this.durable = found;
    this.visible = found.copy();
    this.#pending = [];
    this.#durablePosition = 0;
    this.#lastPosition = 0;
    this.#hasChanged = true;
    this.#changedFromIdx = 0;
    this.#cutAtIdx = Infinity;
  }

  /** Returns what is wrong with a log that was opened from this node's disk, or undefined. */
  lossIn(state: StoredState, entries: readonly Uint8Array[]): Loss | undefined {
    return this.#find(state, entries) === undefined ? this.#explain(state, entries) : undefined;
  }

  submitted(batch: StorageBatch<Uint8Array>, position: number): void {
    const { visible } = this;
    const roundBefore = visible.acceptedRound;
    const lengthBefore = visible.entries.length;
    const decidedBefore = visible.decidedIdx;
    this.#guard(() => {
      visible.apply(batch);
      if (position !== this.#lastPosition + 1) {
        const what = `batch ${position} follows batch ${this.#lastPosition}`;
        throw new InvariantViolation(8, `node ${this.pid}: ${what}`);
      }
    });
    this.#lastPosition = position;
    this.#hasChanged = true;
    for (const operation of batch) {
      if (operation.kind === 'setSnapshot' && operation.snapshotIdx > decidedBefore) {
        this.#changedFromIdx = Math.min(this.#changedFromIdx, decidedBefore);
      }
      if (operation.kind !== 'appendOnPrefix') continue;
      this.#changedFromIdx = Math.min(this.#changedFromIdx, operation.fromIdx);
      if (operation.fromIdx < lengthBefore) {
        this.#cutAtIdx = Math.min(this.#cutAtIdx, operation.fromIdx);
      }
    }
    if (compareBallots(roundBefore, visible.acceptedRound) !== 0) this.#changedFromIdx = 0;
    this.#pending.push({ position, batch });
  }

  /** Records that the storage reported everything up to `position` as durable. */
  toldDurable(position: number): void {
    if (position === this.#durablePosition) return;
    this.#guard(() => {
      if (position > this.#lastPosition || position < this.#durablePosition) {
        throw new InvariantViolation(
          8,
          `node ${this.pid}: position ${position} was told durable, of ${this.#lastPosition} ` +
            `that were submitted and ${this.#durablePosition} that were durable before`,
        );
      }
      let count = 0;
      for (const pending of this.#pending) {
        if (pending.position > position) break;
        this.durable.apply(pending.batch);
        count += 1;
      }
      this.#pending.splice(0, count);
    });
    this.#durablePosition = position;
  }

  /** Checks that a read from the storage returns the entries that were submitted. */
  checkRead(fromIdx: number, entries: readonly Uint8Array[]): void {
    for (let at = 0; at < entries.length; at++) {
      const expected = this.visible.entries[fromIdx + at];
      if (areBytesEqual(entries[at], expected)) continue;
      const what =
        `the storage reads ${describeEntry(entries[at])} at ${fromIdx + at}, ` +
        `${describeEntry(expected)} was written`;
      throw this.#remember(new InvariantViolation(2, `node ${this.pid}: ${what}`));
    }
  }

  /**
   * Returns and resets the changes since the last call: the lowest index whose entry or round
   * changed, and the lowest index at which the log was truncated. Each is Infinity if there is
   * none. Returns undefined if there has been no batch and no start since the last call.
   */
  takeChange(): { readonly fromIdx: number; readonly cutAtIdx: number } | undefined {
    if (!this.#hasChanged) return undefined;
    const change = { fromIdx: this.#changedFromIdx, cutAtIdx: this.#cutAtIdx };
    this.#hasChanged = false;
    this.#changedFromIdx = Infinity;
    this.#cutAtIdx = Infinity;
    return change;
  }

  /** Returns the durable log, or the log after some pending batch, that matches the arguments. */
  #find(state: StoredState, entries: readonly Uint8Array[]): ShadowLog | undefined {
    if (isSame(this.durable, state, entries)) return this.durable;
    if (this.#pending.length === 0) return undefined;
    const candidate = this.durable.copy();
    for (const { batch } of this.#pending) {
      candidate.apply(batch);
      if (isSame(candidate, state, entries)) return candidate;
    }
    return undefined;
  }

  /** Determines which invariant a log breaks, given that it matches no possible state. */
  #explain(state: StoredState, entries: readonly Uint8Array[]): Loss {
    const { durable } = this;
    const found = `found ${describeState(state)}; durable was ${String(durable)}`;
    const hasFallen =
      compareBallots(state.promise, durable.promise) < 0 ||
      compareBallots(state.acceptedRound, durable.acceptedRound) < 0;
    if (hasFallen) return { invariant: 3, what: found };
    if (state.decidedIdx < durable.decidedIdx) return { invariant: 2, what: found };
    const { compactedIdx } = state;
    for (let idx = compactedIdx; idx < durable.decidedIdx; idx++) {
      if (areBytesEqual(entries[idx - compactedIdx], durable.entries[idx])) continue;
      const was = describeEntry(durable.entries[idx]);
      const what = `decided entry ${idx} was ${was}, is ${describeEntry(entries[idx - compactedIdx])}`;
      return { invariant: 2, what };
    }
    const what = `the log is none of the ${this.#pending.length + 1} that may be left: ${found}`;
    return { invariant: 11, what };
  }

  #guard(run: () => void): void {
    try {
      run();
    } catch (error) {
      if (error instanceof InvariantViolation) this.#remember(error);
      throw error;
    }
  }

  #remember(violation: InvariantViolation): InvariantViolation {
    this.#violation ??= violation;
    return violation;
  }
}

function isSame(log: ShadowLog, state: StoredState, entries: readonly Uint8Array[]): boolean {
  const { compactedIdx } = log;
  if (!log.hasState(state) || entries.length !== log.entries.length - compactedIdx) return false;
  return entries.every((entry, at) => areBytesEqual(entry, log.entries[compactedIdx + at]));
}
