/**
 * Keeps the snapshot before a flush and the log from there, so that `omnikv undo` needs no archive (Y50).
 *
 * Nothing is copied: the trimmer offers each file that it would remove. A kept snapshot stays under its
 * name, so an earlier release removes it after a rollback (D34). The record is written in the
 * background, and a failure to write it costs only the undo (Y51).
 */

import { assert } from '../../base/assert.ts';
import { reasonOf } from '../../base/errors.ts';
import { DEFAULT_KEEP_FOR_UNDO_MS, KEPT_LOG_SHARE } from '../../base/limits.ts';
import type {
  FlushDropReason,
  KeptFlush,
  KeptFlushes,
  RecordedChange,
} from '../wire/kept-flushes.ts';
import type { UndoableFlush } from '../wire/node-status.ts';
import { removing, type DiskCall } from '../../log/storage/directory/background-calls.ts';
import {
  FLUSHES_FILE,
  replaceDataFile,
  snapshotFile,
} from '../../log/storage/directory/data-directory.ts';
import type {
  FoundRecord,
  KeptLog,
  RecoverRetention,
  RetainedLog,
  Retention,
} from '../../log/storage/kept/kept-log.ts';
import { FlushRecord, type FlushBase, type RecordRow } from './flush-record.ts';
import { segmentAt, seqOf, type KeptSegment } from '../../log/storage/kept/kept-segments.ts';
import { planUndoFiles } from './plan-undo-files.ts';

export interface UndoBounds {
  /** How long to keep the state before a flush. Default: `DEFAULT_KEEP_FOR_UNDO_MS`. */
  readonly keepForUndoMs?: number | undefined;
  /** If set, this bound replaces the archive's, and exempts each database's latest flush instead of the largest ones (Y51). */
  readonly keepForUndoBytes?: number | undefined;
}

interface UndoFilesOptions extends RetainedLog {
  readonly keepMs: number;
  readonly keepBytes: number | undefined;
  readonly record: FlushRecord;
}

/** What the files depend on outside the storage. */
export interface FlushOwner {
  readonly appliedIdx: () => number;
  readonly forgottenIdx: () => number;
  readonly wallMs: () => number;
}

/** Every status asks about the files, so the disk is checked at most this often. */
const CHECK_INTERVAL_MS = 1_000;

/** Returns the `retention` option for the storage of a node. */
export function keepForUndo(bounds: UndoBounds = {}): RecoverRetention {
  const { keepForUndoMs: keepMs = DEFAULT_KEEP_FOR_UNDO_MS, keepForUndoBytes: keepBytes } = bounds;
  return (found) => {
    const record = readRecord(found);
    return {
      snapshotIndices: record.snapshotsBelow(found.state.snapshotIdx),
      start: (log) => new UndoFiles({ ...log, keepMs, keepBytes, record }),
    };
  };
}

/** The storage must have been opened with `keepForUndo`. */
export function undoFilesOf({ retention }: KeptLog): UndoFiles {
  assert(retention instanceof UndoFiles, 'the storage keeps files for an undo');
  return retention;
}

/** A node starts without a record that it cannot read, which costs only the undo (Y51). */
function readRecord({ fileSystem, logger, file, seed, state }: FoundRecord): FlushRecord {
  if (file === undefined) return new FlushRecord();
  try {
    const record = FlushRecord.decode(fileSystem.readFile(file), seed, state.acceptedIdx);
    if (record?.isEmpty === false) return record;
    fileSystem.remove(file);
    if (record === undefined) logger?.warn('storage.flushRecordFailed', { reason: 'damaged' });
  } catch (error) {
    logger?.warn('storage.flushRecordFailed', { reason: reasonOf(error) });
  }
  return new FlushRecord();
}

export class UndoFiles implements Retention {
  readonly #options: UndoFilesOptions;
  readonly #record: FlushRecord;
  /** The sizes of the snapshots that only a flush needs, by index. */
  readonly #snapshots = new Map<number, number>();
  #leavingBytes = 0;
  /** The compacted segments that a flush needs. */
  #seqs: ReadonlySet<number> = new Set();
  #owner: FlushOwner = { appliedIdx: () => 0, forgottenIdx: () => 0, wallMs: () => -Infinity };
  /** The decided index of the last sync, and the segment that has it. */
  #decidedIdx: number;
  #decidedSeq: number;
  /** Whether a flush may lack its `lastSeq`. */
  #awaitsSync = true;
  #begunSnapshotIdx = 0;
  #checkedAtMs = Infinity;
  #isDirty = false;
  #saving: 'idle' | 'busy' | 'again' = 'idle';
  #hasWarned = false;

  constructor(options: UndoFilesOptions) {
    this.#options = options;
    this.#record = options.record;
    const { snapshotIdx, decidedIdx } = options.state();
    [this.#decidedIdx, this.#decidedSeq] = [decidedIdx, Math.max(...options.live.keys())];
    this.#useCurrentSnapshot();
    for (const flush of this.#flushes) {
      const idx = flush.base!.snapshotIdx;
      if (idx > 0 && idx !== snapshotIdx && !this.adoptSnapshot(idx)) this.#drop(flush, 'missing');
    }
    this.synced(this.#decidedIdx, this.#decidedSeq);
  }

  /** The disk space of the kept snapshots, which counts as free because a full disk removes them (D46). */
  get sizeBytes(): number {
    return this.#snapshots.values().reduce((sum, each) => sum + each, this.#leavingBytes);
  }

  get isActive(): boolean {
    return !this.#record.isEmpty;
  }

  get #flushes(): RecordRow[] {
    return this.#record.rows.filter(({ base }) => base !== undefined);
  }

  attach(owner: FlushOwner): void {
    this.#owner = owner;
  }

  /** Must be called for each flush, swap and replacement, directly after its entry was applied. */
  add(change: RecordedChange): void {
    const sinceMs = Math.min(change.timeMs, this.#owner.wallMs());
    const row: RecordRow = { change, sinceMs, base: undefined };
    if ((this.#record.isEmpty && !this.#isWanted(row)) || !this.#record.add(row)) return;
    if (change.change === 'flushed' && change.dropped === undefined) {
      row.base = this.#currentBase(undefined);
      this.#awaitsSync = true;
      this.synced(this.#decidedIdx, this.#decidedSeq);
    }
    this.#isDirty = true;
    // Otherwise the next poll saves it, and until then a restart finds the same flush in the log.
    if (change.change !== 'flushed' || change.index < this.#begunSnapshotIdx) this.#save();
  }

  /** A restart applies no entry below a snapshot, so the stored record must reach it (Y52). */
  snapshotBegins(snapshotIdx: number): void {
    this.#begunSnapshotIdx = snapshotIdx;
    this.#useCurrentSnapshot();
    if (!this.#record.isEmpty) this.#save();
  }

  snapshotLoaded(snapshotIdx: number): void {
    this.#record.skipTo(snapshotIdx);
  }

  synced(decidedIdx: number, seq: number): void {
    this.#decidedIdx = decidedIdx;
    this.#decidedSeq = seq;
    if (!this.#awaitsSync) return;
    this.#awaitsSync = false;
    for (const { base, change } of this.#record.rows) {
      if (base === undefined || base.lastSeq !== undefined) continue;
      if (change.index >= decidedIdx) this.#awaitsSync = true;
      else [base.lastSeq, this.#isDirty] = [seq, true];
    }
  }

  adoptSnapshot(snapshotIdx: number): boolean {
    this.#useCurrentSnapshot();
    if (!this.#needsSnapshot(snapshotIdx)) return false;
    const sizeBytes = this.#sizeOfSnapshot(snapshotIdx);
    if (sizeBytes !== undefined) this.#snapshots.set(snapshotIdx, sizeBytes);
    return sizeBytes !== undefined;
  }

  /** Returns the segments that must stay, and gives up the flushes and snapshots that do not fit. */
  choose(kept: readonly KeptSegment[]): ReadonlySet<number> {
    if (this.#record.isEmpty && this.#seqs.size + this.#snapshots.size === 0) return this.#seqs;
    const { keepBytes, maxBytes, spareBytes } = this.#options;
    this.#useCurrentSnapshot();
    const { seqs, dropped } = planUndoFiles(this.#record.rows, {
      segments: new Map(kept.map(({ seq, sizeBytes }) => [seq, sizeBytes])),
      firstLiveSeq: this.#firstLiveSeq(),
      snapshots: this.#snapshots,
      diskBytes: Math.max(0, KEPT_LOG_SHARE * (spareBytes() ?? Infinity)),
      maxBytes: keepBytes ?? maxBytes,
      exempt: keepBytes === undefined ? 'largest' : 'latest',
    });
    for (const [flush, reason] of dropped) this.#drop(flush, reason);
    for (const [idx, sizeBytes] of this.#snapshots)
      if (!this.#needsSnapshot(idx)) this.#removeSnapshot(idx, sizeBytes);
    return (this.#seqs = seqs);
  }

  /** Removes what has expired, was forgotten or exceeds a bound, and stores the record if it has changed. */
  poll(): void {
    this.#record.advanceTo(this.#owner.appliedIdx());
    if (this.#record.trim((flush) => this.#isWanted(flush))) this.#isDirty = true;
    this.#options.segments.release();
    if (this.#isDirty) this.#save();
  }

  describe(): KeptFlushes {
    const { keepMs, state } = this.#options;
    const record = this.#record;
    if (!record.isEmpty) {
      this.#forgetDeleted();
      this.poll();
    }
    return {
      keepMs,
      appliedIdx: this.#owner.appliedIdx(),
      forgottenIdx: this.#owner.forgottenIdx(),
      changes: record.rows.map(({ change }) => change),
      known: record.known.map((range) => ({ ...range })),
      omittedIdx: record.omittedIdx,
      spared: record.spared,
      kept: this.#flushes.map((flush) => this.#describeFlush(flush)),
      snapshotIdx: state().snapshotIdx,
    };
  }

  /** Returns the last kept flush, unless one of its databases may have been replaced since. */
  undoable(): UndoableFlush | undefined {
    if (this.#record.isEmpty) return undefined;
    const { changes, kept } = this.describe();
    const last = kept.at(-1);
    if (last === undefined || !this.#record.isCompleteFrom(last.index)) return undefined;
    const { index, timeMs, keyCount, databases } = this.#flushes.at(-1)!.change;
    const replaced = changes
      .filter((each) => each.change === 'replaced' && each.index > index)
      .flatMap((each) => each.databases);
    if (databases.some((db) => replaced.includes(db))) return undefined;
    return { index, timeMs, untilMs: last.untilMs, keyCount };
  }

  #describeFlush({ change: { index }, sinceMs, base }: RecordRow): KeptFlush {
    let seq = (base!.lastSeq ?? Infinity) + 1;
    while (this.#seqs.has(seq)) seq++;
    return {
      index,
      snapshotIdx: base!.snapshotIdx,
      untilMs: sinceMs + this.#options.keepMs,
      hasLaterLog: seq >= this.#firstLiveSeq() && this.#record.isCompleteFrom(index),
    };
  }

  #isWanted({ change, sinceMs }: RecordRow): boolean {
    const { keepMs } = this.#options;
    const { wallMs, forgottenIdx } = this.#owner;
    return keepMs > 0 && wallMs() < sinceMs + keepMs && change.index >= forgottenIdx();
  }

  /**
   * A snapshot that was in progress at a flush needs less log than its predecessor. After a crash, the
   * log may also refer to an older snapshot than the record does.
   */
  #useCurrentSnapshot(): void {
    const { snapshotIdx } = this.#options.state();
    for (const flush of this.#flushes) {
      if (flush.change.index < snapshotIdx || flush.base!.snapshotIdx === snapshotIdx) continue;
      flush.base = this.#currentBase(flush.base!.lastSeq);
      this.#isDirty = true;
    }
  }

  #currentBase(lastSeq: number | undefined): FlushBase {
    const { snapshotIdx } = this.#options.state();
    const live = Array.from(this.#options.live.values(), (path) => segmentAt(path)!);
    return { snapshotIdx, firstSeq: Math.max(seqOf(snapshotIdx, live), live[0]!.seq), lastSeq };
  }

  #firstLiveSeq(): number {
    return this.#options.live.keys().next().value!;
  }

  #needsSnapshot(snapshotIdx: number): boolean {
    return this.#record.rows.some(({ base }) => base?.snapshotIdx === snapshotIdx);
  }

  #sizeOfSnapshot(snapshotIdx: number): number | undefined {
    const { fileSystem, path } = this.#options;
    try {
      return fileSystem.status(snapshotFile(path, snapshotIdx))?.sizeBytes;
    } catch (error) {
      this.#warn(error);
      return undefined;
    }
  }

  /** No repair covers these files (D50), so a claim that they exist must be checked. */
  #forgetDeleted(): void {
    const { segments, state } = this.#options;
    const nowMs = this.#owner.wallMs();
    if (Math.abs(nowMs - this.#checkedAtMs) < CHECK_INTERVAL_MS) return;
    this.#checkedAtMs = nowMs;
    try {
      segments.forgetDeleted();
      const indices = new Set(this.#flushes.map(({ base }) => base!.snapshotIdx));
      const deleted = [...indices].filter(
        (idx) => idx > 0 && idx < state().snapshotIdx && this.#sizeOfSnapshot(idx) === undefined,
      );
      for (const flush of this.#flushes)
        if (deleted.includes(flush.base!.snapshotIdx)) this.#drop(flush, 'missing');
    } catch (error) {
      this.#warn(error);
    }
  }

  #drop(flush: RecordRow, reason: FlushDropReason): void {
    flush.base = undefined;
    flush.change = { ...flush.change, dropped: reason };
    this.#isDirty = true;
    this.#options.logger?.info('storage.flushDropped', { index: flush.change.index, reason });
  }

  #removeSnapshot(snapshotIdx: number, sizeBytes: number): void {
    const { calls, failed, fileSystem, path } = this.#options;
    this.#snapshots.delete(snapshotIdx);
    this.#leavingBytes += sizeBytes;
    calls.run(only(removing(fileSystem, snapshotFile(path, snapshotIdx))), (error) => {
      this.#leavingBytes -= sizeBytes;
      if (error !== undefined && !calls.hasEnded) failed(error);
    });
  }

  #save(): void {
    const { calls } = this.#options;
    if (this.#saving !== 'idle') {
      this.#saving = 'again';
      return;
    }
    this.#saving = 'busy';
    calls.run(this.#writing(), (error) => {
      this.#saving = 'idle';
      if (error === undefined || calls.hasEnded) return;
      this.#isDirty = true;
      this.#warn(error);
    });
  }

  *#writing(): Generator<DiskCall, void> {
    const { fileSystem, asyncFiles, path, seed } = this.#options;
    const file = `${path}/${FLUSHES_FILE}`;
    do {
      [this.#saving, this.#isDirty] = ['busy' as 'busy' | 'again', false];
      this.#record.advanceTo(this.#owner.appliedIdx());
      const bytes = this.#record.encode(seed);
      if (this.#record.isEmpty) yield removing(fileSystem, file);
      else if (asyncFiles === undefined) replaceDataFile(fileSystem, file, bytes);
      else yield (done) => asyncFiles.replace(file, bytes, done);
    } while (this.#saving === 'again');
    this.#hasWarned = false;
  }

  #warn(error: unknown): void {
    if (!this.#hasWarned)
      this.#options.logger?.warn('storage.flushRecordFailed', { reason: reasonOf(error) });
    this.#hasWarned = true;
  }
}

function* only(call: DiskCall): Generator<DiskCall, void> {
  yield call;
}
