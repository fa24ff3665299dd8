/** What `omnikv undo` says about the flushes in an archive. */

import { formatDuration } from '../../core/base/text.js';
import { formatTime, type Change, type Flush } from '../../core/tools/archive/index.js';
import { renderTable, type JsonObject, type Output } from '../terminal/output.js';

/** The numbers in the first column are the answers to the question which flush to undo. */
export function noteFlushes(output: Output, flushes: readonly Flush[], nowMs: number): void {
  if (output.isJson) return;
  const rows = flushes.map(({ timeMs, user, credential, databases, index }, at) => [
    String(at + 1),
    formatTime(timeMs),
    `${formatDuration(Math.max(0, nowMs - timeMs))} ago`,
    nameFlusher(user, credential),
    nameDatabases(databases),
    `index ${index}`,
  ]);
  output.note(flushes.length === 1 ? 'the latest flush:' : 'the latest flushes:');
  for (const row of renderTable(rows)) output.note(`  ${row}`, { isCommand: true });
}

export function describeFlush({ databases, timeMs }: Flush): string {
  return `the flush of ${nameDatabases(databases)} at ${formatTime(timeMs)}`;
}

export function flushToJson(flush: Flush): JsonObject {
  const { timeMs, index, history, user = null, credential = null, databases } = flush;
  return { time: formatTime(timeMs), index, history, user, credential, databases };
}

/** A second undo of the same flush would take back the writes since the first one. */
export function warnAboutLater(output: Output, flush: Flush, changes: readonly Change[]): void {
  const later = changes.findLast(({ history, index, db }) => {
    const isLater = history === flush.history ? index > flush.index : history > flush.history;
    return isLater && flush.databases.includes(db);
  });
  if (later === undefined) return;
  const meaning =
    later.change === 'replaced'
      ? 'so this flush may have been undone already'
      : 'and the undo does not swap it back';
  output.warn(
    `database ${later.db} was ${later.change} at ${formatTime(later.timeMs)}, ${meaning}`,
  );
}

function nameFlusher(user: string | undefined, credential: string | undefined): string {
  if (user !== undefined) return `user ${user}`;
  return credential === undefined ? 'unknown user' : `credential ${credential}`;
}

function nameDatabases(databases: readonly number[]): string {
  return `${databases.length === 1 ? 'database' : 'databases'} ${databases.join(', ')}`;
}
