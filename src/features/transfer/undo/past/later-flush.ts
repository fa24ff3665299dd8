/** Finds out whether another flush has followed an undo that was interrupted after its exchange. */

import { errorIdOf, reasonOf } from '../../../../core/base/errors.ts';
import type { Flush } from '../../../backup/archive/index.ts';
import type { UndoRequirements } from './archive-past.ts';
import { tryArchive, type Sources } from './choose-past.ts';
import type { PastStates } from './past.ts';
import { isBefore } from './undone-flushes.ts';

export type LaterFlush =
  | { readonly kind: 'none' }
  | { readonly kind: 'found'; readonly flush: Flush }
  | { readonly kind: 'unknown'; readonly reason: string };

/** Decides whether the last flush follows the exchange of the replacement with this id. */
export async function flushAfterExchange(
  past: PastStates,
  id: string,
  db: number | undefined,
): Promise<LaterFlush> {
  const { flushes, changes } = await past.recentFlushes({ db });
  const flush = flushes.at(-1);
  const exchange = changes.find(({ replacement }) => replacement?.id === id);
  if (exchange !== undefined && flush !== undefined && isBefore(exchange, flush))
    return { kind: 'found', flush };
  const last = exchange ?? flush;
  if (last === undefined) return { kind: 'unknown', reason: 'there is no record of that time' };
  // A gap in the record may hide the exchange, or a flush after it.
  const reason = past.location === undefined ? past.doubtAbout(last) : past.gapAfter(last);
  if (reason !== undefined) return { kind: 'unknown', reason };
  // The changes after the flush are complete, so an exchange that they lack came before it.
  if (last === flush) return { kind: 'found', flush };
  return past.omitsFlushAfter(last, db)
    ? { kind: 'unknown', reason: 'the nodes have dropped some of many later flushes' }
    : { kind: 'none' };
}

/** Asks the nodes, and the archive if they do not know. A source that fails counts as not knowing. */
export async function findLaterFlush(
  id: string,
  need: UndoRequirements,
  sources: Sources,
): Promise<LaterFlush> {
  const { nodes, step } = sources;
  const later = await step('asking the nodes', () => nodes.catchUp())
    .then(() => flushAfterExchange(nodes, id, need.db))
    .catch(asUnknown);
  // The search of an archive can take long, and a user who named a moment has asked for no flush.
  if (later.kind !== 'unknown' || need.moment.kind !== 'latest') return later;
  try {
    const found = await sources.openArchive(true);
    if (found === undefined) return later;
    const archive = await tryArchive(
      need,
      { ...sources, openArchive: () => Promise.resolve(found) },
      true,
    );
    if (found.past.histories.length === 0) return later;
    return archive === undefined
      ? { kind: 'unknown', reason: `${later.reason}, and the archive is behind` }
      : await step('searching for flushes', () => flushAfterExchange(archive, id, need.db));
  } catch (error) {
    return asUnknown(error);
  }
}

function asUnknown(error: unknown): LaterFlush {
  if (errorIdOf(error) === undefined) throw error;
  return { kind: 'unknown', reason: reasonOf(error) };
}
