/** What a node knows about recent flushes, and which of their files it has kept for an undo (Y50). */

import {
  bool,
  list,
  oneOf,
  optional,
  record,
  text,
  uint,
  type Field,
} from '../../base/codec/fields.ts';
import { MAX_RECORDED_CHANGES, MAX_RECORDED_TEXT_LENGTH } from '../../base/limits.ts';
import { REDIS_DATABASES } from '../kv/model/format-constants.ts';

/**
 * Why a node lacks the state before a flush. `disk`: it exceeded a tenth of the spare disk space.
 * `limit`: it exceeded `keep_for_archive_bytes` or `keep_for_undo_bytes`. `missing`: a file was deleted.
 * `olderLeader`: a release before 0.8.0 ran the flush, and did not record its time.
 */
export type FlushDropReason = 'disk' | 'limit' | 'missing' | 'olderLeader';

/** An entry that has flushed, swapped or replaced whole databases. */
export interface RecordedChange {
  readonly index: number;
  /** The leader's time for a flush, and otherwise the time at which this node applied the entry. */
  readonly timeMs: number;
  readonly change: 'flushed' | 'swapped' | 'replaced';
  readonly databases: readonly number[];
  /** The Redis user of a flush, or else the credential of its gateway. */
  readonly user: string | undefined;
  readonly credential: string | undefined;
  /** What a flush has removed. */
  readonly keyCount: number;
  readonly sizeBytes: number;
  /** The id of a replacement, and the description that its command has stored. */
  readonly replacement: { readonly id: string; readonly plan: string } | undefined;
  /** Set for a flush whose files are gone. */
  readonly dropped: FlushDropReason | undefined;
}

/** The node has this snapshot, and the entries from there up to and including the flush. */
export interface KeptFlush {
  readonly index: number;
  /** 0 stands for the empty state, which has no file. */
  readonly snapshotIdx: number;
  readonly untilMs: number;
  /** Whether the node also has every entry after the flush. */
  readonly hasLaterLog: boolean;
}

export interface KnownRange {
  readonly fromIdx: number;
  readonly toIdx: number;
}

/** Where a node's record is complete (Y52). */
export interface Coverage {
  /** In these ranges of entries, the record has every swap and replacement, and each flush that it has not omitted. */
  readonly known: readonly KnownRange[];
  /** A full record omits flushes. It has omitted none from this index on. */
  readonly omittedIdx: number;
  /** The databases for which a lower index holds. 0.8.0 names none. */
  readonly spared?: readonly { readonly db: number; readonly omittedIdx: number }[] | undefined;
}

/** One node's answer to `keptFlushes`. All lists are in the order of the log. */
export interface KeptFlushes extends Coverage {
  /** The node's `keep_for_undo_ms`. With 0, it records nothing. */
  readonly keepMs: number;
  readonly appliedIdx: number;
  /** An admin has made the nodes forget the flushes below this index. */
  readonly forgottenIdx: number;
  /** The record begins with the oldest flush that has neither expired nor been forgotten. */
  readonly changes: readonly RecordedChange[];
  readonly kept: readonly KeptFlush[];
  /** The index of the node's current snapshot, which it may replace at any time. */
  readonly snapshotIdx: number;
}

/** Returns the index from which a record has omitted no flush of this database. */
export function omittedIdxOf({ omittedIdx, spared }: Coverage, db: number): number {
  return spared?.find((each) => each.db === db)?.omittedIdx ?? omittedIdx;
}

/** Returns the flushes that are the last one of some database in this list. */
export function lastOfEachDatabase<Flush>(
  flushes: readonly Flush[],
  databasesOf: (flush: Flush) => readonly number[],
): Set<Flush> {
  const last = new Map<number, Flush>();
  for (const flush of flushes) for (const db of databasesOf(flush)) last.set(db, flush);
  return new Set(last.values());
}

// A UTF-16 code unit takes up to three bytes.
const shortText = text(3 * MAX_RECORDED_TEXT_LENGTH, 'text');

export const recordedChangeField = record<RecordedChange>({
  index: uint,
  timeMs: uint,
  change: oneOf<RecordedChange['change']>({ flushed: 1, swapped: 2, replaced: 3 }, 'change'),
  databases: list(uint, REDIS_DATABASES),
  user: optional(shortText),
  credential: optional(shortText),
  keyCount: uint,
  sizeBytes: uint,
  replacement: optional(
    record<NonNullable<RecordedChange['replacement']>>({ id: shortText, plan: shortText }),
  ),
  dropped: optional(
    oneOf<FlushDropReason>({ disk: 1, limit: 2, missing: 3, olderLeader: 4 }, 'reason'),
  ),
});

/** The spared databases share the encoded list with the known ranges. */
export const MAX_KNOWN_RANGES = MAX_RECORDED_CHANGES - REDIS_DATABASES;

export const knownRangesField = list(
  record<KnownRange>({ fromIdx: uint, toIdx: uint }),
  MAX_RECORDED_CHANGES,
);

/**
 * Adds `spared` to a layout of 0.8.0, which rejects further fields. Each spared database is encoded as a
 * range that ends before it begins. Such a range covers nothing for 0.8.0, and a node of that release
 * discards it when it loads its record, so the range cannot outlive an omission that it does not reflect.
 */
export function withSpared<T extends Omit<Coverage, 'spared'>>(
  field: Field<T>,
): Field<T & Coverage> {
  return {
    write(writer, value) {
      const empty = (value.spared ?? []).map(({ db, omittedIdx }) => ({
        fromIdx: REDIS_DATABASES + omittedIdx,
        toIdx: db,
      }));
      field.write(writer, { ...value, known: [...empty, ...value.known] });
    },
    read(reader) {
      const value = field.read(reader);
      const { known } = value;
      const at = known.findIndex(
        ({ fromIdx, toIdx }) => fromIdx < REDIS_DATABASES || toIdx >= REDIS_DATABASES,
      );
      const spared = (at < 0 ? known : known.slice(0, at)).map(({ fromIdx, toIdx }) => ({
        db: toIdx,
        omittedIdx: fromIdx - REDIS_DATABASES,
      }));
      return { ...value, known: known.slice(spared.length), spared };
    },
  };
}

export const keptFlushesField: Field<KeptFlushes> = withSpared(
  record<Omit<KeptFlushes, 'spared'>>({
    keepMs: uint,
    appliedIdx: uint,
    forgottenIdx: uint,
    changes: list(recordedChangeField, MAX_RECORDED_CHANGES),
    known: knownRangesField,
    omittedIdx: uint,
    kept: list(
      record<KeptFlush>({ index: uint, snapshotIdx: uint, untilMs: uint, hasLaterLog: bool }),
      MAX_RECORDED_CHANGES,
    ),
    snapshotIdx: uint,
  }),
);
