/** A storage that keeps one version of its contents for each batch that a power cut can lose. */

import type { Configuration } from '../../../src/core/base/membership.ts';
import { applyBatch, EMPTY_STATE } from '../../../src/core/log/storage/format/stored-state.ts';
import type { SnapshotInfo } from '../../../src/core/log/omnipaxos/model/messages.ts';
import type {
  Storage,
  StorageBatch,
  StoredState,
} from '../../../src/core/log/omnipaxos/model/storage-port.ts';
import type { Entry } from './inputs.ts';

/** The protocol passes a snapshot's description on unchanged, so it can carry the contents too. */
export interface Snapshot extends SnapshotInfo {
  readonly entries: readonly Entry[];
  readonly configuration: Configuration | undefined;
}

export interface Contents {
  readonly state: StoredState;
  /** The whole log, including the entries in the snapshot. */
  readonly entries: readonly Entry[];
  readonly snapshot: Snapshot | undefined;
}

export const EMPTY_DISK: Contents = { state: EMPTY_STATE, entries: [], snapshot: undefined };

export class Disk implements Omit<Storage<Entry>, 'isUsed' | 'startFlush' | 'flush' | 'close'> {
  readonly failure = undefined;
  durablePosition = 0;
  /** The durable contents first, and then the contents after each unflushed batch. */
  readonly versions: Contents[];
  /** The snapshot that the next `setSnapshot` refers to. */
  savedSnapshot: Snapshot | undefined;
  /** Unless the disk is slow, a batch is durable as soon as it is submitted. */
  isSlow: boolean;
  readonly #hasLargeEntries: boolean;

  constructor(contents: Contents, options: { isSlow: boolean; hasLargeEntries: boolean }) {
    this.versions = [contents];
    this.isSlow = options.isSlow;
    this.#hasLargeEntries = options.hasLargeEntries;
  }

  get durable(): Contents {
    return this.versions[0]!;
  }

  get latest(): Contents {
    return this.versions[this.versions.length - 1]!;
  }

  state(): StoredState {
    return this.latest.state;
  }

  sizeOf(): number {
    return 1;
  }

  entries(fromIdx: number, toIdx: number, maxBytes?: number): readonly Entry[] {
    const { state, entries } = this.latest;
    if (fromIdx < state.compactedIdx || toIdx > state.acceptedIdx) {
      throw new RangeError(`the entries [${fromIdx}, ${toIdx}) are not in the log`);
    }
    const isLimited = this.#hasLargeEntries && maxBytes !== undefined;
    return entries.slice(fromIdx, isLimited ? Math.min(toIdx, fromIdx + 1) : toIdx);
  }

  submit(batch: StorageBatch<Entry>): number {
    let { entries, snapshot } = this.latest;
    const state = applyBatch(this.latest.state, batch);
    for (const operation of batch) {
      if (operation.kind === 'appendOnPrefix') {
        entries = [...entries.slice(0, operation.fromIdx), ...operation.entries];
      } else if (operation.kind === 'setSnapshot') {
        snapshot = this.savedSnapshot!;
        entries = [...snapshot.entries, ...entries.slice(snapshot.snapshotIdx)];
      }
    }
    this.versions.push({ state, entries, snapshot });
    if (!this.isSlow) this.flushOne();
    return this.durablePosition + this.versions.length - 1;
  }

  /** Returns false if all batches are durable already. */
  flushOne(): boolean {
    if (this.versions.length === 1) return false;
    this.versions.shift();
    this.durablePosition += 1;
    return true;
  }
}
