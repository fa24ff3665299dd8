/** Decides which flush an undo takes back, and in which databases. */

import { advice, again } from '../../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import { lastOfEachDatabase } from '../../../../core/store/wire/kept-flushes.ts';
import {
  formatTime,
  importBackup,
  type DatabaseChange,
  type Flush,
  type RecentFlushes,
} from '../../../backup/archive/index.ts';
import type { UndoRequirements } from './archive-past.ts';
import { cannotCarry } from './interval.ts';
import type { PastStates } from './past.ts';
import { isBefore, markFlush, type MarkedFlush, type Undo } from './undone-flushes.ts';

/** What the user has chosen to undo. */
export interface UndoTarget {
  readonly past: PastStates;
  /** Undefined for a moment that is not just before a flush. */
  readonly flush: MarkedFlush | undefined;
  /** The databases that go back to before the flush. */
  readonly databases: readonly number[];
  /** The changes after the flush. Undefined if they could not be read. */
  readonly changes: readonly DatabaseChange[] | undefined;
}

export interface Proposal extends Pick<RecentFlushes, 'changes' | 'hasGap'> {
  /** The flushes to show, oldest first. The list ends with the last flush. */
  readonly listed: readonly MarkedFlush[];
  /** Whether the last flush may only repeat an earlier mistake, so that the user must choose. */
  readonly isRepeated: boolean;
}

const LISTED_COUNT = 10;

/** Throws if there is no flush. */
export async function proposeFlushes(
  past: PastStates,
  { moment, db }: UndoRequirements,
): Promise<Proposal> {
  const { flushes, nearby, changes, hasGap } = await past.recentFlushes({
    history: moment.history,
    db,
  });
  if (flushes.length === 0) throw past.noFlush(db);
  // Routine flushes must not push the one that did the harm out of the list.
  const notable = new Set([
    ...lastOfEachDatabase(flushes, (flush) => selectedOf(flush, db)),
    ...largestOf(flushes, db),
    ...largestOf(nearby, db),
  ]);
  const shown = flushes.filter(
    (flush, at) => notable.has(flush) || at >= flushes.length - LISTED_COUNT,
  );
  const listed = shown.map((flush) => markFlush(flush, changes));
  const isRepeated = listed
    .slice(0, -1)
    .some((flush, at) => nearby.includes(shown[at]!) && isOpen(flush, db));
  return { listed, isRepeated, changes, hasGap };
}

/** Returns each database's largest flush, and of equal ones the first. An archive knows no sizes. */
function largestOf(flushes: readonly Flush[], db: number | undefined): Set<Flush> {
  const ascending = flushes
    .filter(({ sizeBytes }) => sizeBytes !== undefined)
    .sort((a, b) => a.sizeBytes! - b.sizeBytes! || b.index - a.index);
  return lastOfEachDatabase(ascending, (flush) => selectedOf(flush, db));
}

/** Returns an error if the last listed flush may not be the latest one, which a node of 0.8.0 can omit (Y58). */
export function objectionToList(
  { listed }: Proposal,
  past: PastStates,
  { db }: UndoRequirements,
): OmnikvError | undefined {
  const last = listed.at(-1)!;
  if (!past.omitsFlushAfter(last, db)) return undefined;
  const message = `${describeFlush(last)} may not be the latest one, because the nodes have dropped some of many later flushes; nothing was replaced`;
  const anyway = again({ before: last.index, 'keep-jobs': false, yes: false });
  return new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: [
      advice`If you mean that flush, go back to before it, and lose every write since: ${anyway}`,
      advice`To go back to a backup file: ${importBackup('FILE')}`,
    ],
  });
}

/**
 * Returns why a flush must not be proposed, or undefined if it may be. One that has been undone is
 * proposed only to finish carrying its jobs (Y43).
 */
export function objectionTo(
  flush: MarkedFlush,
  past: PastStates,
  { db, keepsJobs }: UndoRequirements,
): OmnikvError | undefined {
  if (!isOpen(flush, db) && !keepsJobs) {
    const { exchange } = flush.undone.get(selectedOf(flush, db)[0]!)!;
    const message = `${describeFlush(flush)} was undone at ${formatTime(exchange.timeMs)}; nothing was replaced`;
    const carry = advice`If that undo has taken newer jobs out of their queues, this puts them back: ${again({ 'keep-jobs': true, 'no-keep-jobs': false })}`;
    const once =
      'To go back once more, and lose every write since that undo, name the moment with --before, and add --no-keep-jobs.';
    const suggestions = past.gapAfter(flush, exchange) === undefined ? [carry, once] : [once];
    return new OmnikvError('OMNIKV_USAGE', message, { suggestions });
  }
  const [loss, doubt] = [lossError(flush, past), past.doubtAbout(flush)];
  if (loss !== undefined || doubt === undefined) return loss;
  const message = `${describeFlush(flush)} may have been undone already, because ${doubt}; nothing was replaced`;
  const anyway = again({ before: flush.index, 'keep-jobs': false, yes: false });
  return new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: [
      advice`If its keys are still missing, go back to before it, and lose every write since: ${anyway}`,
    ],
  });
}

/** The target for a flush of a proposal. It leaves out the databases in which the flush has been undone. */
export function targetOf(
  flush: MarkedFlush,
  past: PastStates,
  { changes }: Proposal,
  db: number | undefined,
): UndoTarget {
  const databases = isOpen(flush, db) ? remainingOf(flush, db) : selectedOf(flush, db);
  return { past, flush, databases, changes };
}

/** The target for a moment that the user has named. */
export async function targetAt(
  past: PastStates,
  { moment, db, keepsJobs }: UndoRequirements,
  warn: (text: string) => void,
): Promise<UndoTarget> {
  const flush =
    moment.kind === 'before' ? await past.flushAt(moment.idx, moment.history) : undefined;
  if (flush === undefined) return { past, flush, databases: [], changes: undefined };
  const loss = lossError(flush, past);
  if (loss !== undefined) throw loss;
  let doubt = past.doubtAbout(flush);
  // The undo itself needs nothing that follows the flush, so a damaged object there must not prevent it.
  const changes = await past.changesAfter(flush).catch((error: unknown) => {
    if (keepsJobs || !(error instanceof OmnikvError)) throw error;
    doubt = error.message;
    return undefined;
  });
  if (doubt !== undefined) warn(`it is not known whether this flush was undone: ${doubt}`);
  return {
    past,
    flush: markFlush(flush, changes ?? []),
    databases: selectedOf(flush, db),
    changes,
  };
}

/** Returns the undo that has already taken the flush back in all selected databases. */
export function earlierUndoOf({ flush, databases }: UndoTarget): Undo | undefined {
  if (flush === undefined) throw cannotCarry('that entry is not a flush', '; nothing was replaced');
  const undos = databases.map((db) => flush.undone.get(db));
  if (undos.every((undo) => undo?.id === undos[0]?.id)) return undos[0];
  const message = 'the databases of this flush were not undone together; nothing was replaced';
  throw new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: databases.map((db) => advice`For database ${db}: ${again({ db })}`),
  });
}

/** Returns the undo that went back to just this moment, unless the databases were flushed or replaced since. */
export function standingUndoOf({ flush, databases, changes = [] }: UndoTarget): Undo | undefined {
  const [undo, ...others] = databases.map((db) => flush?.undone.get(db));
  if (undo === undefined || undo.before.index !== flush!.index) return undefined;
  const isChanged = changes.some(
    (change) => databases.includes(change.db) && isBefore(undo.exchange, change),
  );
  return isChanged || others.some((other) => other?.id !== undo.id) ? undefined : undo;
}

/** The selected databases in which the flush has not been undone. */
export function remainingOf(flush: MarkedFlush, db: number | undefined): number[] {
  return selectedOf(flush, db).filter((each) => !flush.undone.has(each));
}

export function describeFlush({ databases, timeMs }: Flush): string {
  return `the flush of ${nameDatabases(databases)} at ${formatTime(timeMs)}`;
}

export function nameDatabases(databases: readonly number[]): string {
  return `${databases.length === 1 ? 'database' : 'databases'} ${databases.join(', ')}`;
}

function isOpen(flush: MarkedFlush, db: number | undefined): boolean {
  return remainingOf(flush, db).length > 0;
}

function selectedOf(flush: Flush, db: number | undefined): readonly number[] {
  return db === undefined ? flush.databases : [db];
}

function lossError(flush: Flush, past: PastStates): OmnikvError | undefined {
  const loss = past.lossOf(flush);
  if (loss === undefined) return undefined;
  const message = `${describeFlush(flush)} cannot be undone, because ${loss}; nothing was replaced`;
  return new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: [advice`To go back to a backup file: ${importBackup('FILE')}`],
  });
}
