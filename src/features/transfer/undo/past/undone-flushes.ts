/** Tells from the changes after a flush whether it has been undone. */

import type { ArchiveSource, DatabaseChange, Flush } from '../../../backup/archive/index.ts';
import { parsePlan, type ImportData } from '../../import/index.ts';
import { LIVE_HISTORY, type Entry, type PastStates } from './past.ts';

type Origin = NonNullable<ImportData['undo']>;

/** An undo that has exchanged the keys. */
export interface Undo {
  /** The id of its replacement. */
  readonly id: string;
  /** The undo went back to the state before this entry. */
  readonly before: Origin;
  readonly databases: readonly number[];
  readonly exchange: Entry & Pick<Flush, 'timeMs'>;
}

export interface MarkedFlush extends Flush {
  /** The databases in which the flush has been undone. */
  readonly undone: ReadonlyMap<number, Undo>;
}

/** `changes` must have all changes after the flush, oldest first. */
export function markFlush(flush: Flush, changes: readonly DatabaseChange[]): MarkedFlush {
  const undos = flush.databases.map((db) => [db, findUndo(flush, db, changes)] as const);
  return {
    ...flush,
    undone: new Map(undos.filter((each): each is [number, Undo] => each[1] !== undefined)),
  };
}

/** What an undo records about the state to which it goes back, in a form that both the archive and the nodes' records can place in their log (Y57). */
export function originOf({ history, snapshotIdx: index }: ArchiveSource, past: PastStates): Origin {
  return { history, index, isOfEarlierLog: history !== past.histories.at(-1) || undefined };
}

/** The nodes do not know under which numbers an archive has their log, so only the index counts for them (Y57). */
export function isBefore(a: Entry, b: Origin): boolean {
  if (a.history === LIVE_HISTORY && b.isOfEarlierLog === true) return false;
  const isSameLog = a.history === b.history || [a.history, b.history].includes(LIVE_HISTORY);
  return isSameLog ? a.index < b.index : a.history < b.history;
}

/** Returns undefined for a flush, a swap, an import, an undo of only a prefix, and an undo by 0.6.0. */
export function undoOf({ replacement, history, index, timeMs }: DatabaseChange): Undo | undefined {
  if (replacement === undefined) return undefined;
  const { undo, selection } = parsePlan(replacement.plan);
  if (undo === undefined || selection.prefix !== '') return undefined;
  const exchange = { history, index, timeMs };
  return { id: replacement.id, before: undo, databases: selection.databases, exchange };
}

/** Returns the undo through which a database's current keys descend from a state before the flush (Y43). */
function findUndo(flush: Entry, db: number, changes: readonly DatabaseChange[]): Undo | undefined {
  /** A later undo has taken back everything from this entry on. */
  let discardedFrom: Origin | undefined;
  for (const change of changes.toReversed()) {
    if (!hasReplaced(change, db) || !isBefore(flush, change)) continue;
    if (discardedFrom !== undefined && !isBefore(change, discardedFrom)) continue;
    const undo = undoOf(change);
    if (undo !== undefined && !isBefore(flush, undo.before)) return undo;
    // An import of the whole database may have taken an earlier undo back.
    if (undo === undefined && isOfWholeDatabase(change)) return undefined;
    discardedFrom = undo?.before ?? discardedFrom;
  }
  return undefined;
}

/** The log has no exchange for a database that was empty on both sides, but the plan names it. */
function hasReplaced({ change, db: changed, replacement }: DatabaseChange, db: number): boolean {
  if (change !== 'replaced') return false;
  const planned = replacement && parsePlan(replacement.plan).selection.databases;
  return (planned ?? [changed]).includes(db);
}

function isOfWholeDatabase({ replacement }: DatabaseChange): boolean {
  if (replacement === undefined) return true;
  const { prefix, isNativeOnly } = parsePlan(replacement.plan).selection;
  return prefix === '' && !isNativeOnly;
}
