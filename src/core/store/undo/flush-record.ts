/**
 * A node's record of recent flushes, and of the swaps and replacements after them. It is stored apart
 * from the kept log, which may have a gap, so that an undone flush never looks fresh (Y52).
 *
 * The file FLUSHES is `checksum (u32) | version | body`. The checksum also covers the directory's id.
 */

import { ByteWriter } from '../../base/codec/byte-writer.ts';
import { crc32 } from '../../base/codec/checksum.ts';
import { decodeAll } from '../../base/codec/decoded.ts';
import { list, optional, record, uint } from '../../base/codec/fields.ts';
import { MAX_RECORDED_CHANGES } from '../../base/limits.ts';
import { REDIS_DATABASES } from '../kv/model/format-constants.ts';
import {
  knownRangesField,
  MAX_KNOWN_RANGES,
  omittedIdxOf,
  recordedChangeField,
  withSpared,
  type Coverage,
  type RecordedChange,
} from '../wire/kept-flushes.ts';
import { hasFiles, largestFirst, lastOfEach, rankFlushes } from './rank-flushes.ts';

/** The files from which the state before a flush can be replayed. */
export interface FlushBase {
  readonly snapshotIdx: number;
  readonly firstSeq: number;
  /** The segment that says that the flush is decided (D45), or undefined until that is written. */
  lastSeq: number | undefined;
}

export interface RecordRow {
  change: RecordedChange;
  /** The time of the change, unless the leader's clock was ahead of this node's. */
  readonly sinceMs: number;
  /** Undefined unless the change is a flush whose files are kept. */
  base: FlushBase | undefined;
}

interface Stored extends Omit<Coverage, 'spared'> {
  readonly version: number;
  readonly rows: readonly RecordRow[];
}

/** A release deletes a record of any other version, and with it the kept files. See `test/fixtures/flushes-1.txt`. */
const VERSION = 1;
const CHECKSUM_BYTES = 4;

const storedField = withSpared(
  record<Stored>({
    version: uint,
    rows: list(
      record<RecordRow>({
        change: recordedChangeField,
        sinceMs: uint,
        base: optional(
          record<FlushBase>({ snapshotIdx: uint, firstSeq: uint, lastSeq: optional(uint) }),
        ),
      }),
      MAX_RECORDED_CHANGES,
    ),
    known: knownRangesField,
    omittedIdx: uint,
  }),
);

export class FlushRecord implements Coverage {
  rows: RecordRow[] = [];
  /** The last range grows as entries are applied. */
  known: { fromIdx: number; toIdx: number }[] = [];
  omittedIdx = 0;
  spared: Coverage['spared'] = [];
  /** A restarted node applies the entries below this index again. */
  #restoredIdx = 0;

  /** Returns undefined for a file that is damaged, of another version or of another directory. */
  static decode(bytes: Uint8Array, seed: number, logEndIdx: number): FlushRecord | undefined {
    const body = bytes.subarray(CHECKSUM_BYTES);
    if (body.length === 0 || viewOf(bytes).getUint32(0, true) !== crc32(body, seed))
      return undefined;
    const decoded = decodeAll(body, (reader) => storedField.read(reader));
    if (!decoded.ok || decoded.value.version !== VERSION) return undefined;
    const { rows, known, omittedIdx, spared } = decoded.value;
    const result = new FlushRecord();
    // The record can be ahead of the log, whose entries are applied before their sync.
    result.known = known
      .map(({ fromIdx, toIdx }) => ({ fromIdx, toIdx: Math.min(toIdx, logEndIdx) }))
      .filter(({ fromIdx, toIdx }) => fromIdx <= toIdx)
      .slice(-MAX_KNOWN_RANGES);
    result.#restoredIdx = result.known.at(-1)?.toIdx ?? 0;
    result.rows = rows.filter(({ change }) => change.index < result.#restoredIdx);
    result.omittedIdx = omittedIdx;
    result.spared = spared;
    return result;
  }

  encode(seed: number): Uint8Array {
    const { rows, known, omittedIdx, spared } = this;
    const writer = new ByteWriter(new Uint8Array(256));
    storedField.write(writer, { version: VERSION, rows, known, omittedIdx, spared });
    const body = writer.finish();
    const bytes = new Uint8Array(CHECKSUM_BYTES + body.length);
    bytes.set(body, CHECKSUM_BYTES);
    viewOf(bytes).setUint32(0, crc32(body, seed), true);
    return bytes;
  }

  get isEmpty(): boolean {
    return this.rows.length === 0;
  }

  /** Returns false for a change that is already recorded, or that follows no recorded flush. */
  add(row: RecordRow): boolean {
    const { index } = row.change;
    if (index < this.#restoredIdx || (this.isEmpty && !beginsRecord(row))) return false;
    if (this.isEmpty) this.known = [{ fromIdx: index, toIdx: index }];
    this.rows.push(row);
    this.advanceTo(index + 1);
    if (this.rows.length > MAX_RECORDED_CHANGES) this.#omitOne();
    return true;
  }

  /** Notes that every change below `appliedIdx` has been passed to `add`, or skipped. */
  advanceTo(appliedIdx: number): void {
    const last = this.known.at(-1);
    if (last !== undefined) last.toIdx = Math.max(last.toIdx, appliedIdx);
  }

  /** Notes that a snapshot has taken the place of the entries below its index. */
  skipTo(snapshotIdx: number): void {
    if (snapshotIdx <= (this.known.at(-1)?.toIdx ?? Infinity)) return;
    this.known.push({ fromIdx: snapshotIdx, toIdx: snapshotIdx });
    if (this.known.length > MAX_KNOWN_RANGES) this.known.shift();
  }

  /** Returns the snapshots that the flushes below this index need. */
  snapshotsBelow(index: number): number[] {
    return this.rows.flatMap(({ change, base }) =>
      base && change.index < index ? base.snapshotIdx : [],
    );
  }

  isCompleteFrom(index: number): boolean {
    return (this.known.at(-1)?.fromIdx ?? Infinity) <= index;
  }

  /** Removes the rows before the first flush that is still wanted. Returns true if there were any. */
  trim(isWanted: (flush: RecordRow) => boolean): boolean {
    const at = this.rows.findIndex((row) => beginsRecord(row) && isWanted(row));
    if (at === 0 || this.isEmpty) return false;
    this.rows = at < 0 ? [] : this.rows.slice(at);
    this.#forgetBefore(this.rows[0]?.change.index ?? Infinity);
    return true;
  }

  /** Omits a flush if most rows are flushes, and otherwise the oldest other change. */
  #omitOne(): void {
    const flushes = this.rows.filter(({ change }) => change.change === 'flushed');
    const omitted =
      2 * flushes.length > this.rows.length
        ? leastNeeded(flushes)
        : this.rows.find(({ change }) => change.change !== 'flushed')!;
    this.rows = this.rows.filter((row) => row !== omitted);
    if (omitted.change.change === 'flushed') this.#noteOmission(omitted.change);
    else this.#forgetBefore(omitted.change.index + 1);
  }

  #noteOmission({ index, databases }: RecordedChange): void {
    const all = Array.from({ length: REDIS_DATABASES }, (_, db) => ({
      db,
      omittedIdx: Math.max(omittedIdxOf(this, db), databases.includes(db) ? index + 1 : 0),
    }));
    this.omittedIdx = Math.max(this.omittedIdx, index + 1);
    this.spared = all.filter(({ omittedIdx }) => omittedIdx < this.omittedIdx);
  }

  #forgetBefore(index: number): void {
    this.known = this.known
      .filter(({ toIdx }) => toIdx >= index)
      .map(({ fromIdx, toIdx }) => ({ fromIdx: Math.max(fromIdx, index), toIdx }));
  }
}

/**
 * Flushes without files go first. A database's latest flush stays even without files, or an older one
 * would pass for it.
 */
function leastNeeded(flushes: readonly RecordRow[]): RecordRow {
  const latest = lastOfEach(flushes);
  const dropped = flushes.filter((flush) => !hasFiles(flush) && !latest.has(flush));
  return (dropped.length > 0 ? largestFirst(dropped) : rankFlushes(flushes)).at(-1)!;
}

/** A flush without a time may be of any age, as in the log that an upgraded node replays. */
function beginsRecord({ change }: RecordRow): boolean {
  return change.change === 'flushed' && change.dropped !== 'olderLeader';
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}
