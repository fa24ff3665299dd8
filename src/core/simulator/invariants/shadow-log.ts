/**
 * One copy of a node's persistent state, kept by plain array operations: what a log must be.
 *
 * Entries that a snapshot has replaced stay here, as the one decided log has them: the disk must
 * still know what they did (15, 16).
 *
 * Batches are applied whole. What a batch must never do is a violation: a promise or a round that
 * falls (3), a cut below what is decided or a decided length beyond the log (2), or a configuration
 * without the stop sign before it (17).
 */

import {
  ballotsEqual,
  compareBallots,
  formatBallot,
  ZERO_BALLOT,
  type Ballot,
} from '../../omnipaxos/model/ballot.js';
import type { Configuration } from '../../membership.js';
import { areEntriesEqual } from '../../omnipaxos/model/entry-equality.js';
import type { StorageBatch, StoredState } from '../../omnipaxos/model/storage-port.js';
import { InvariantViolation, type InvariantNumber } from './invariant-violation.js';

export class ShadowLog {
  promise: Ballot = ZERO_BALLOT;
  acceptedRound: Ballot = ZERO_BALLOT;
  decidedRound: Ballot = ZERO_BALLOT;
  decidedIdx = 0;
  /** A snapshot on the disk stands for all entries below; 0: none. */
  snapshotIdx = 0;
  /** The log itself begins here. */
  compactedIdx = 0;
  /** Undefined until the members have changed. */
  configuration: Configuration | undefined;
  #roundBefore: Ballot = ZERO_BALLOT;
  readonly entries: Uint8Array[] = [];
  /** Encoded bytes of all entries. */
  totalBytes = 0;
  readonly #pid: number;
  readonly #decided: readonly Uint8Array[];

  /** `decided`: the one decided log, as far as it is known. */
  constructor(pid: number, decided: readonly Uint8Array[] = []) {
    this.#pid = pid;
    this.#decided = decided;
  }

  copy(): ShadowLog {
    const copy = new ShadowLog(this.#pid, this.#decided);
    copy.promise = this.promise;
    copy.acceptedRound = this.acceptedRound;
    copy.decidedRound = this.decidedRound;
    copy.decidedIdx = this.decidedIdx;
    copy.snapshotIdx = this.snapshotIdx;
    copy.compactedIdx = this.compactedIdx;
    copy.configuration = this.configuration;
    copy.totalBytes = this.totalBytes;
    copy.#roundBefore = this.#roundBefore;
    for (const entry of this.entries) copy.entries.push(entry);
    return copy;
  }

  apply(batch: StorageBatch<Uint8Array>): void {
    const decidedBefore = this.decidedIdx;
    for (const operation of batch) {
      switch (operation.kind) {
        case 'appendOnPrefix':
          this.#appendOnPrefix(operation.fromIdx, operation.entries, decidedBefore);
          break;
        case 'setPromise':
          this.#mustNotFall('promise', this.promise, operation.ballot);
          this.promise = operation.ballot;
          break;
        case 'setAcceptedRound':
          this.#mustNotFall('accepted round', this.acceptedRound, operation.ballot);
          this.acceptedRound = operation.ballot;
          break;
        case 'setDecidedRound':
          this.#mustNotFall('decided round', this.decidedRound, operation.ballot);
          this.decidedRound = operation.ballot;
          break;
        case 'setDecidedIdx':
          if (operation.idx < this.decidedIdx) {
            this.#fail(2, `decidedIdx falls from ${this.decidedIdx} to ${operation.idx}`);
          }
          this.decidedIdx = operation.idx;
          break;
        case 'setSnapshot':
          this.#setSnapshot(operation.snapshotIdx, operation.compactedIdx);
          break;
        case 'setConfiguration':
          this.#enter(operation.configuration);
          break;
      }
    }
    // What is decided is in the log (P6).
    if (this.decidedIdx > this.entries.length) {
      this.#fail(2, `decidedIdx ${this.decidedIdx} is beyond the log of ${this.entries.length}`);
    }
    if (compareBallots(this.acceptedRound, this.promise) > 0) {
      this.#fail(3, `accepted round ${formatBallot(this.acceptedRound)} is above the promise`);
    }
  }

  /** The accepted round in which an entry was chosen: whoever ends a configuration accepts in the next at once (M13). */
  roundAt(idx: number): Ballot {
    return idx < (this.configuration?.sinceIdx ?? 0) ? this.#roundBefore : this.acceptedRound;
  }

  /** The small state is the same; says nothing about the entries. */
  hasState(state: StoredState): boolean {
    return (
      state.acceptedIdx === this.entries.length &&
      state.decidedIdx === this.decidedIdx &&
      state.snapshotIdx === this.snapshotIdx &&
      state.compactedIdx === this.compactedIdx &&
      areEntriesEqual(state.configuration, this.configuration) &&
      ballotsEqual(state.promise, this.promise) &&
      ballotsEqual(state.acceptedRound, this.acceptedRound) &&
      ballotsEqual(state.decidedRound, this.decidedRound)
    );
  }

  toString(): string {
    const { promise, acceptedRound, decidedIdx, entries, snapshotIdx, compactedIdx } = this;
    const { configuration } = this;
    const acceptedIdx = entries.length;
    return describeState({
      ...{ promise, acceptedRound, decidedIdx, acceptedIdx, snapshotIdx, compactedIdx },
      configuration,
    });
  }

  #appendOnPrefix(fromIdx: number, entries: readonly Uint8Array[], decidedIdx: number): void {
    const { length } = this.entries;
    if (!(fromIdx >= 0 && fromIdx <= length)) this.#fail(2, `append at ${fromIdx} of ${length}`);
    if (fromIdx < decidedIdx) {
      this.#fail(2, `a cut at ${fromIdx}, below the decided length ${decidedIdx}`);
    }
    for (let idx = fromIdx; idx < length; idx++) this.totalBytes -= this.entries[idx]!.length;
    this.entries.length = fromIdx;
    for (const entry of entries) {
      this.entries.push(entry);
      this.totalBytes += entry.length;
    }
  }

  /** What was accepted at and above `snapshotIdx` stays (X4). */
  #setSnapshot(snapshotIdx: number, compactedIdx: number): void {
    if (snapshotIdx < this.snapshotIdx || compactedIdx > snapshotIdx) {
      this.#fail(2, `snapshot ${snapshotIdx}, log from ${compactedIdx} on, after ${String(this)}`);
    }
    if (snapshotIdx > this.#decided.length) {
      this.#fail(2, `snapshot ${snapshotIdx}, ${this.#decided.length} are decided`);
    }
    for (let idx = this.decidedIdx; idx < snapshotIdx; idx++) {
      const entry = this.#decided[idx]!;
      this.totalBytes += entry.length - (this.entries[idx]?.length ?? 0);
      this.entries[idx] = entry;
    }
    this.decidedIdx = Math.max(this.decidedIdx, snapshotIdx);
    this.snapshotIdx = snapshotIdx;
    this.compactedIdx = Math.max(this.compactedIdx, compactedIdx);
  }

  #enter(configuration: Configuration): void {
    const { configurationId, sinceIdx } = configuration;
    const isNewer = configurationId > (this.configuration?.configurationId ?? 0);
    if (!isNewer || sinceIdx > this.decidedIdx) {
      this.#fail(
        17,
        `enters configuration ${configurationId} of ${sinceIdx} after ${String(this)}`,
      );
    }
    this.configuration = configuration;
    this.#roundBefore = this.acceptedRound;
  }

  #mustNotFall(name: string, before: Ballot, after: Ballot): void {
    if (compareBallots(after, before) >= 0) return;
    this.#fail(3, `${name} falls from ${formatBallot(before)} to ${formatBallot(after)}`);
  }

  #fail(invariant: InvariantNumber, what: string): never {
    throw new InvariantViolation(invariant, `node ${this.#pid}: ${what}`);
  }
}

export function describeState(state: Omit<StoredState, 'decidedRound'>): string {
  const { promise, acceptedRound, decidedIdx, acceptedIdx, snapshotIdx, compactedIdx } = state;
  return (
    `promise ${formatBallot(promise)}, accepted round ${formatBallot(acceptedRound)}, ` +
    `${decidedIdx} decided of ${acceptedIdx}, snapshot ${snapshotIdx}, log from ${compactedIdx} on, ` +
    `configuration ${state.configuration?.configurationId ?? 'of the beginning'}`
  );
}
