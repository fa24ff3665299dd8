/** Tells from an archive's changes which flushes have been undone. */

import type { DatabaseChange, Flush } from '../archive/index.js';
import { parsePlan } from '../import/index.js';

export type Entry = Pick<Flush, 'history' | 'index'>;

/** An undo that has exchanged the keys. */
export interface Undo {
  /** The id of its replacement. */
  readonly id: string;
  /** The undo went back to the state before this entry. */
  readonly before: Entry;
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

export function isBefore(a: Entry, b: Entry): boolean {
  return a.history === b.history ? a.index < b.index : a.history < b.history;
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
  let discardedFrom: Entry | undefined;
  for (const change of changes.toReversed()) {
    if (change.db !== db || change.change !== 'replaced' || !isBefore(flush, change)) continue;
    if (discardedFrom !== undefined && !isBefore(change, discardedFrom)) continue;
    const undo = undoOf(change);
    if (undo !== undefined && !isBefore(flush, undo.before)) return undo;
    // An import of the whole database may have taken an earlier undo back.
    if (undo === undefined && isOfWholeDatabase(change)) return undefined;
    discardedFrom = undo?.before ?? discardedFrom;
  }
  return undefined;
}

function isOfWholeDatabase({ replacement }: DatabaseChange): boolean {
  if (replacement === undefined) return true;
  const { prefix, isNativeOnly } = parsePlan(replacement.plan).selection;
  return prefix === '' && !isNativeOnly;
}
