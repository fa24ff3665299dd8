/** Decides when the program's state is saved and restored, and how far the log is then compacted. */

import { OmnikvError } from '../../../base/errors.ts';
import {
  DEFAULT_SNAPSHOT_ENTRIES,
  logBytesBetweenSnapshots,
  MAX_LIBRARY_SNAPSHOT_BYTES,
} from '../../../base/limits.ts';
import { infoOf } from '../../storage/own-snapshots.ts';
import type { LogIndex } from '../../omnipaxos/model/ballot.ts';
import type { Handshake } from './handshake.ts';
import { LogGrowth } from './log-growth.ts';
import type { ServerContext } from './server-context.ts';
import type { SnapshotSender } from './snapshot-sender.ts';
import type { StoredSnapshot } from './stored-snapshot.ts';
import { isTrim } from './trim-record.ts';

/** How your state becomes bytes, and back. Only `takeDecided` calls these synchronous functions. */
export interface SnapshotOptions {
  /** Returns your state at `appliedIdx`. The library copies the bytes. */
  readonly save: () => Uint8Array;
  /**
   * Returns the `nextIdx` of the last item that you have applied, or 0. You need it if items wait in a
   * queue of yours. By default, your state must cover all items that you have taken.
   */
  readonly appliedIdx?: (() => number) | undefined;
  /** Replaces your whole state with one that any server has saved. You may keep the bytes. */
  readonly restore: (bytes: Uint8Array) => void;
  /**
   * The number of entries between two snapshots. By default, a snapshot waits for 10,000 entries, and
   * until the log has grown by the last snapshot's size. Above 32 MiB, the log must grow only by
   * 32 MiB or by half that size, whichever is more.
   */
  readonly everyEntries?: number | undefined;
}

interface Parts<T> {
  readonly handshake: Handshake<T>;
  readonly stored: StoredSnapshot<T>;
  readonly sender: SnapshotSender<T>;
}

/** The log keeps this share of `everyEntries`, so that a quick restart needs no transfer. */
const KEPT_SHARE = 0.1;

export class AutoSnapshots<T> {
  readonly #context: ServerContext<T>;
  readonly #parts: Parts<T>;
  readonly #options: SnapshotOptions;
  readonly #growth: LogGrowth<T>;
  #isRequested = false;
  /** The log is compacted to `minIdx` at once, and to `maxIdx` as the active peers get there. */
  #compaction = { minIdx: 0, maxIdx: 0 };

  constructor(context: ServerContext<T>, parts: Parts<T>, options: SnapshotOptions) {
    this.#context = context;
    this.#parts = parts;
    this.#options = options;
    this.#growth = new LogGrowth(context);
  }

  request(): void {
    this.#isRequested = true;
  }

  /** Whether a state of `appliedIdx` entries must wait for `restore`. */
  isAheadOf(appliedIdx: LogIndex): boolean {
    const { info, isOpen } = this.#parts.stored;
    return !isOpen || (info !== undefined && info.snapshotIdx > appliedIdx && !isTrim(info));
  }

  /** Returns the index that the program's state covers, once it has taken the items below `takenIdx`. */
  appliedIdx(takenIdx: LogIndex): LogIndex {
    if (this.#options.appliedIdx === undefined) return takenIdx;
    const idx = this.#options.appliedIdx();
    if (Number.isSafeInteger(idx) && idx >= 0 && idx <= takenIdx) return idx;
    const message = `snapshots.appliedIdx returned ${idx}, but must return an integer from 0 to ${takenIdx}, the nextIdx of the last item`;
    throw new OmnikvError('OMNIKV_INVALID_INPUT', message);
  }

  /** Returns the index of the restored state, or undefined while the snapshot is being loaded. */
  restore(): LogIndex | undefined {
    const { stored } = this.#parts;
    const bytes = stored.read();
    if (bytes === undefined) return undefined;
    stored.release();
    const options: { readonly restore: (bytes: Uint8Array) => unknown } = this.#options;
    if (options.restore(bytes) instanceof Promise)
      throw new OmnikvError('OMNIKV_INVALID_INPUT', 'snapshots.restore must be synchronous');
    return stored.idx;
  }

  /** The program's state must be exactly that after `appliedIdx` entries. */
  saveIfDue(appliedIdx: LogIndex): void {
    const { stored, sender } = this.#parts;
    const { everyEntries = DEFAULT_SNAPSHOT_ENTRIES } = this.#options;
    if (!sender.hasReceivers && !this.isAheadOf(appliedIdx)) stored.release();
    // A snapshot without its configuration cannot be served, so it is replaced at once (Z12).
    const isUrgent = stored.configuration === 'unknown';
    const dueIdx = stored.idx + (isUrgent || this.#isRequested ? 1 : everyEntries);
    if (appliedIdx < dueIdx || appliedIdx > this.#context.server.getDecidedIdx()) return;
    if (!stored.canSave || (!isUrgent && sender.isHolding())) return;
    if (!isUrgent && !this.#isRequested && !this.#hasLogGrown(appliedIdx)) return;
    const configuration = stored.configurationAt(appliedIdx);
    if (configuration === 'unknown') return;
    const bytes = this.#callSave();
    const info = infoOf(appliedIdx, bytes);
    const minIdx = this.#isRequested ? appliedIdx : stored.idx;
    const maxIdx = Math.max(minIdx, appliedIdx - Math.floor(everyEntries * KEPT_SHARE));
    this.#isRequested = false;
    stored.save({ info, bytes }, configuration, () => {
      this.#compaction = { minIdx, maxIdx };
      this.#context.compact(info, this.#compactableIdx());
      return true;
    });
  }

  tick(): void {
    const { server, compact } = this.#context;
    const { info } = this.#parts.stored;
    if (info === undefined || server.getCompactedIdx() >= this.#compaction.maxIdx) return;
    const idx = this.#compactableIdx();
    if (idx > server.getCompactedIdx()) compact(info, idx);
  }

  /** By default, the work for snapshots stays in proportion to the writes, however large the state is. */
  #hasLogGrown(appliedIdx: LogIndex): boolean {
    const { info } = this.#parts.stored;
    if (info === undefined || this.#options.everyEntries !== undefined) return true;
    const leastBytes = logBytesBetweenSnapshots(info.sizeBytes);
    return this.#growth.reaches(leastBytes, info.snapshotIdx, appliedIdx);
  }

  /** A running peer that is less than one snapshot behind gets entries, which is much cheaper. */
  #compactableIdx(): LogIndex {
    const { handshake } = this.#parts;
    const { minIdx, maxIdx } = this.#compaction;
    const near = handshake.dependants.filter(
      (peer) => handshake.isActive(peer) && peer.decidedIdx >= minIdx,
    );
    return Math.min(maxIdx, ...near.map((peer) => peer.decidedIdx));
  }

  #callSave(): Uint8Array {
    try {
      const bytes: unknown = this.#options.save();
      if (!ArrayBuffer.isView(bytes)) {
        const message = 'snapshots.save must be synchronous, and return a Uint8Array or a Buffer';
        throw new OmnikvError('OMNIKV_INVALID_INPUT', message);
      }
      if (bytes.byteLength > MAX_LIBRARY_SNAPSHOT_BYTES) {
        const message = `snapshots.save returned ${bytes.byteLength} bytes, and the limit is ${MAX_LIBRARY_SNAPSHOT_BYTES}`;
        const suggestions = [
          'Compress the state, or store it yourself and use trim instead of snapshots.',
        ];
        throw new OmnikvError('OMNIKV_INVALID_INPUT', message, { suggestions });
      }
      return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    } catch (error) {
      // A program that catches the error still gets its entries from the next calls.
      this.#parts.stored.postponeSaving();
      throw error;
    }
  }
}
