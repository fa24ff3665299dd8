/**
 * A *past* is a source of a cluster's earlier states and flushes: either its archive, or the files that
 * its nodes have kept. An undo reads both through this interface.
 */

import type { OmnikvError } from '../../../../core/base/errors.ts';
import type {
  ArchiveSource,
  DatabaseChange,
  Flush,
  Moment,
  RecentFlushes,
} from '../../../backup/archive/index.ts';

export type Entry = Pick<Flush, 'history' | 'index'>;

/** An entry, and the databases whose later changes matter to the caller. By default, all do. */
export type ScopedEntry = Entry & Partial<Pick<Flush, 'databases'>>;

/** The number of the log that the nodes run on, which is their only history. An archive numbers its histories from 1 (Y57). */
export const LIVE_HISTORY = 0;

export interface PastStates {
  /** The location of the archive, or undefined for the nodes. */
  readonly location: string | undefined;
  /** The numbers of the histories, oldest first. */
  readonly histories: readonly number[];
  /** Resolves when every flush, swap and replacement so far is known (Y33). */
  catchUp(): Promise<void>;
  recentFlushes(search: FlushSearch): Promise<RecentFlushes>;
  /** Returns undefined if the entry is not a flush, and throws if that is not known. */
  flushAt(index: number, history: number | undefined): Promise<Flush | undefined>;
  /** Returns the flushes, swaps and replacements after an entry, oldest first. */
  changesAfter(entry: Entry): Promise<DatabaseChange[]>;
  /** Says why an undo of the flush may be missing from those changes, if the past can tell. */
  doubtAbout(flush: Entry): string | undefined;
  /** Whether a full record may have omitted a flush of this database, or of any, after the entry (Y52). */
  omitsFlushAfter(entry: Entry, db: number | undefined): boolean;
  /** Says why the state before a flush is gone, or returns undefined if it is there. */
  lossOf(flush: Flush): string | undefined;
  /** Says what is missing between a flush and `end` or the present, or returns undefined if nothing is. */
  gapAfter(flush: ScopedEntry, end?: Entry): string | undefined;
  /** Rebuilds a state in memory. */
  stateAt(moment: Moment): Promise<ArchiveSource>;
  /** Passes on the entries below `toIdx` in order, and stops early at the first one that is missing. */
  readEntries(from: Entry, toIdx: number, onEntry: OnEntry): Promise<void>;
  /** The error for a search that has found no flush. */
  noFlush(db: number | undefined): OmnikvError;
}

export interface FlushSearch {
  readonly history?: number | undefined;
  /** Only the flushes of this database count. */
  readonly db?: number | undefined;
}

export type OnEntry = (entry: Uint8Array, index: number) => void;

export function stateBefore(past: PastStates, { history, index }: Entry): Promise<ArchiveSource> {
  return past.stateAt({ kind: 'before', idx: index, history });
}
