/**
 * A reference model of a node's persistent state, kept in a plain array.
 *
 * Entries that a snapshot has replaced are kept here, as they are in the decided log, because the
 * disk must still reflect their effects (invariants 15 and 16).
 *
 * Batches of storage writes are applied atomically. It is a violation if a batch lowers a promise
 * or a round (3), truncates decided entries or decides beyond the end of the log (2), or enters a
 * configuration before its stop sign is decided (17). The numbers are those of
 * invariant-violation.ts.
 */

import {
  ballotsEqual,
  compareBallots,
  formatBallot,
  ZERO_BALLOT,
  type Ballot,
} from '../../../core/log/omnipaxos/model/ballot.ts';
import type { Configuration } from '../../../core/base/membership.ts';
import { areEntriesEqual } from '../../../core/log/omnipaxos/model/entry-equality.ts';
import type { StorageBatch, StoredState } from '../../../core/log/omnipaxos/model/storage-port.ts';
import { InvariantViolation, type InvariantNumber } from './invariant-violation.ts';

export class ShadowLog {
  promise: Ballot = ZERO_BALLOT;
  acceptedRound: Ballot = ZERO_BALLOT;
  decidedRound: Ballot = ZERO_BALLOT;
  decidedIdx = 0;
  /** The snapshot on disk covers all entries below this index. 0 means that there is none. */
  snapshotIdx = 0;
  /** The index of the first entry that the real log still holds. */
  compactedIdx = 0;
  /** Undefined until the members have changed. */
  configuration: Configuration | undefined;
  #roundBefore: Ballot = ZERO_BALLOT;
  readonly entries: Uint8Array[] = [];
  /** The encoded size of all entries. */
  totalBytes = 0;
  readonly #pid: number;
  readonly #decided: readonly Uint8Array[];

  /** `decided` is the global decided log, as far as it is known. */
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
    // Every decided entry must be in the log (P6).
    if (this.decidedIdx > this.entries.length) {
      this.#fail(2, `decidedIdx ${this.decidedIdx} is beyond the log of ${this.entries.length}`);
    }
    if (compareBallots(this.acceptedRound, this.promise) > 0) {
      this.#fail(3, `accepted round ${formatBallot(this.acceptedRound)} is above the promise`);
    }
  }

  /**
   * Returns the round in which an entry was chosen. A node that ends a configuration accepts in the
   * next one at once (M13), so earlier entries use the previous round.
   */
  roundAt(idx: number): Ballot {
    return idx < (this.configuration?.sinceIdx ?? 0) ? this.#roundBefore : this.acceptedRound;
  }

  /** Compares the metadata, but not the contents of the entries. */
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
      promise,
      acceptedRound,
      decidedIdx,
      acceptedIdx,
      snapshotIdx,
      compactedIdx,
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

  /** Accepted entries from `snapshotIdx` onwards are kept (X4). */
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
