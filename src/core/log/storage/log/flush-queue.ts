/**
 * Group commit: submitted batches wait here, and one write and one fdatasync flush all that fit the
 * current segment. The position of a batch is its number in the order of submission.
 *
 * Invariants:
 * - Only one flush is in flight at a time.
 * - A batch is durable only when an fdatasync that began after its last byte was written has
 *   returned. With `sync: 'never'`, the write alone counts.
 * - After a failure nothing is written, and every waiter gets the error.
 *
 * A durable batch becomes "proven" once a later record on disk says that it was synced (D10).
 * Recovery needs that proof to tell damage from a torn write. Under load the next flush provides
 * it; an idle log instead writes a Mark, which is a record without data.
 */

import { MARK_DELAY_MS } from '../../../base/limits.ts';
import type { FlushOutcome, StoredState } from '../../omnipaxos/model/storage-port.ts';
import type { Scheduler, Timer } from '../../../base/platform/ports/index.ts';
import { stateDraft, writeBatchBody, type EncodedOperation } from '../format/batch-codec.ts';
import type { RecordPlace } from './entry-index.ts';
import {
  CLEAN_FLAG,
  markDraft,
  proofDrafts,
  recordBytes,
  RECORD_HEADER_BYTES,
  type PlacedRecord,
  type RecordDraft,
} from '../format/record.ts';
import type { SegmentWriter } from './segment-writer.ts';

/** Receives the location of an append's entries once their record is encoded. */
export type Placed = (place: RecordPlace, record: PlacedRecord) => void;

export interface QueuedBatch {
  readonly position: number;
  readonly operations: readonly EncodedOperation[];
  readonly bodyBytes: number;
  /** The lowest index that the batch touches. */
  readonly firstIdx: number;
  /** The state after the batch. */
  readonly state: StoredState;
  /** One callback for each append in `operations`, in order. Undefined for an empty append. */
  readonly placed: readonly (Placed | undefined)[];
}

interface Waiter {
  readonly position: number;
  readonly done: (outcome: FlushOutcome) => void;
}

export interface FlushQueueOptions {
  readonly writer: SegmentWriter;
  readonly scheduler: Scheduler;
  /** The state after the last record that is already in the log. */
  readonly state: StoredState;
  /** Handles a disk error for the whole storage, and must call `fail` on this queue (D17). */
  readonly failed: (error: Error) => void;
  /** Called after every successful write or segment switch, before the waiters are notified. */
  readonly synced: (state: StoredState) => void;
  /** Called after every switch to a new segment. */
  readonly switched: () => void;
}

export class FlushQueue {
  readonly #options: FlushQueueOptions;
  readonly #batches: QueuedBatch[] = [];
  #waiters: Waiter[] = [];
  #isBusy = false;
  #failure: Error | undefined;
  #durablePosition = 0;
  #lastPosition = 0;
  #provenPosition = 0;
  /** The value of `provenPosition` once the write in flight is durable. */
  #provingPosition = 0;
  #writtenState: StoredState;
  /** Whether a Mark has been issued since the last batch was written (D10). */
  #isProven = true;
  /** Triggers the Mark of an idle log. To save work under load, a flush does not restart it. */
  #markTimer: Timer | undefined;
  #hasFlushedSinceTimer = false;
  #idle: (() => void) | undefined;
  #suspension: ((resume: () => void) => void) | undefined;

  constructor(options: FlushQueueOptions) {
    this.#options = options;
    this.#writtenState = options.state;
  }

  get durablePosition(): number {
    return this.#durablePosition;
  }

  /** The position of the last batch whose sync is confirmed by a later record on disk (D10). */
  get provenPosition(): number {
    return this.#provenPosition;
  }

  push(batch: QueuedBatch): void {
    this.#batches.push(batch);
    this.#lastPosition = batch.position;
  }

  start(done: (outcome: FlushOutcome) => void): void {
    const waiter = { position: this.#lastPosition, done };
    if (this.#failure !== undefined || waiter.position <= this.#durablePosition) {
      this.#options.scheduler.defer(() => done(this.#outcome()));
      return;
    }
    this.#waiters.push(waiter);
    this.#run();
  }

  /**
   * Runs `task` once no write is in flight. Until it calls `resume`, nothing is written, and the
   * write that was in flight does not count as durable (D50).
   */
  suspend(task: (resume: () => void) => void): void {
    this.#suspension = task;
    if (!this.#isBusy) this.#ended(undefined, this.#durablePosition);
  }

  /** Stops all further writes, and fails every waiter (D17). */
  fail(error: Error): void {
    this.#failure ??= error;
    this.#stopMarkTimer();
    const waiters = this.#waiters;
    this.#waiters = [];
    this.#options.scheduler.defer(() => {
      for (const { done } of waiters) done(this.#outcome());
    });
    this.#whenIdle();
  }

  /**
   * Writes the Mark of a clean shutdown once the write in flight has finished (D20). If the disk
   * has failed or the Mark does not fit the segment, `done` is called without writing it.
   */
  sealCleanly(done: () => void): void {
    this.#stopMarkTimer();
    // Write the proof first, so that everything before the clean Mark is known to be synced.
    this.#idle = () => this.#appendProof(() => this.#appendMarks([this.#mark(CLEAN_FLAG)], done));
    if (!this.#isBusy) this.#whenIdle();
  }

  /** Calls `done` when no write is in flight. */
  settle(done: () => void): void {
    this.#stopMarkTimer();
    this.#idle = done;
    if (!this.#isBusy) this.#whenIdle();
  }

  #outcome(): FlushOutcome {
    if (this.#failure !== undefined) return { kind: 'failed', error: this.#failure };
    return { kind: 'durable', position: this.#durablePosition };
  }

  #run(): void {
    if (this.#isBusy || this.#failure !== undefined || this.#waiters.length === 0) return;
    this.#isBusy = true;
    const drafts: RecordDraft[] = [];
    const group = this.#takeFitting(drafts);
    const last = group.at(-1);
    if (last === undefined) {
      this.#switchSegment();
      return;
    }
    this.#writtenState = last.state;
    this.#isProven = false;
    this.#provingPosition = this.#durablePosition;
    this.#options.writer.append(drafts, (error) => this.#ended(error, last.position));
  }

  /** Dequeues as many batches as fit the current segment, and adds their records to `drafts`. */
  #takeFitting(drafts: RecordDraft[]): readonly QueuedBatch[] {
    const { writer } = this.#options;
    let freeBytes = writer.freeBytes;
    const opening = this.#openingDrafts();
    for (const draft of opening) freeBytes -= recordBytes(draft);
    let count = 0;
    for (const batch of this.#batches) {
      const draft = batchDraft(batch);
      freeBytes -= recordBytes(draft);
      if (freeBytes < 0) break;
      if (count === 0) drafts.push(...opening);
      drafts.push(draft);
      count += 1;
    }
    return this.#batches.splice(0, count);
  }

  #openingDrafts(): readonly RecordDraft[] {
    return this.#options.writer.isAtStart ? [stateDraft(this.#writtenState)] : [];
  }

  #switchSegment(): void {
    const state = this.#writtenState;
    const first = this.#batches[0]!;
    const requiredBytes = recordBytes(stateDraft(state)) + recordBytes(batchDraft(first));
    this.#options.writer.switchSegment(requiredBytes, state.acceptedIdx, (error) => {
      if (error === undefined && this.#failure === undefined) this.#options.switched();
      this.#ended(error, this.#durablePosition);
    });
  }

  #ended(error: Error | undefined, position: number): void {
    const suspension = this.#suspension;
    if (suspension !== undefined) {
      this.#suspension = undefined;
      this.#isBusy = true;
      if (error) this.#options.failed(error);
      suspension(() => this.#ended(error, position));
      return;
    }
    this.#isBusy = false;
    if (error !== undefined) this.#options.failed(error);
    if (this.#failure !== undefined) {
      this.#whenIdle();
      return;
    }
    this.#durablePosition = position;
    this.#provenPosition = this.#provingPosition;
    this.#options.synced(this.#writtenState);
    const isDone = (waiter: Waiter): boolean => waiter.position <= position;
    const ready = this.#waiters.filter(isDone);
    this.#waiters = this.#waiters.filter((waiter) => !isDone(waiter));
    for (const { done } of ready) done(this.#outcome());
    this.#run();
    this.#whenIdle();
    this.#armMark();
  }

  #whenIdle(): void {
    if (this.#isBusy || this.#idle === undefined) return;
    const idle = this.#idle;
    this.#idle = undefined;
    idle();
  }

  #armMark(): void {
    if (this.#isProven || this.#isBusy || this.#failure !== undefined) return;
    this.#hasFlushedSinceTimer = this.#markTimer !== undefined;
    this.#markTimer ??= this.#options.scheduler.after(MARK_DELAY_MS / 2, () => {
      this.#markTimer = undefined;
      // If a flush ended during this half of the delay, the log is not idle yet: wait another half.
      if (this.#hasFlushedSinceTimer) this.#armMark();
      else if (!this.#isProven && !this.#isBusy) this.#appendProof(() => undefined);
    });
  }

  #stopMarkTimer(): void {
    this.#markTimer?.cancel();
    this.#markTimer = undefined;
  }

  #appendProof(done: () => void): void {
    const { writer } = this.#options;
    // A new segment needs no Mark, because its header proves that the previous one was synced (D6).
    if (this.#isProven || writer.isAtStart) done();
    else this.#appendMarks(proofDrafts(writer.offset, this.#mark()), done);
  }

  #mark(flags = 0): RecordDraft {
    return markDraft(this.#writtenState.acceptedIdx, { flags });
  }

  #appendMarks(marks: readonly RecordDraft[], done: () => void): void {
    const drafts = [...this.#openingDrafts(), ...marks];
    if (this.#failure !== undefined || !this.#options.writer.fits(drafts)) {
      done();
      return;
    }
    this.#isBusy = true;
    this.#isProven = true;
    this.#provingPosition = this.#durablePosition;
    this.#options.writer.append(drafts, (error) => {
      this.#ended(error, this.#durablePosition);
      done();
    });
  }
}

function batchDraft(batch: QueuedBatch): RecordDraft {
  const entriesOffsets: number[] = [];
  return {
    type: 'batch',
    flags: 0,
    firstIdx: batch.firstIdx,
    count: batch.state.acceptedIdx - batch.firstIdx,
    bodyBytes: batch.bodyBytes,
    writeBody: (bytes, offset) => {
      const recordOffset = offset - RECORD_HEADER_BYTES;
      writeBatchBody(bytes, offset, batch.operations, (entriesOffset) => {
        entriesOffsets.push(entriesOffset - recordOffset);
      });
    },
    placed: (record) => {
      const { seq, offset, sizeBytes } = record;
      entriesOffsets.forEach((entriesOffset, i) => {
        batch.placed[i]?.({ seq, offset, sizeBytes, entriesOffset }, record);
      });
    },
  };
}
