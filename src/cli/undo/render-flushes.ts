/** What `omnikv undo` says about the flushes in an archive. */

import { formatDuration } from '../../core/base/text.js';
import { formatTime, type Change, type Flush } from '../../core/tools/archive/index.js';
import { isBefore, type MarkedFlush } from '../../core/tools/undo/index.js';
import { renderTable, type JsonObject, type Output } from '../terminal/output.js';

/** The numbers in the first column are the answers to the question which flush to undo. */
export function noteFlushes(output: Output, flushes: readonly MarkedFlush[], nowMs: number): void {
  if (output.isJson) return;
  const rows = flushes.map(({ timeMs, user, credential, databases, index, undone }, at) => [
    String(at + 1),
    formatTime(timeMs),
    `${formatDuration(Math.max(0, nowMs - timeMs))} ago`,
    nameFlusher(user, credential),
    nameDatabases(databases),
    `index ${index}`,
    ...(undone.size === 0
      ? []
      : [
          undone.size < databases.length
            ? `undone in ${nameDatabases([...undone.keys()])}`
            : 'undone',
        ]),
  ]);
  output.note(flushes.length === 1 ? 'the latest flush:' : 'the latest flushes:');
  for (const row of renderTable(rows)) output.note(`  ${row}`, { isCommand: true });
}

export function describeFlush({ databases, timeMs }: Flush): string {
  return `the flush of ${nameDatabases(databases)} at ${formatTime(timeMs)}`;
}

export function flushToJson(flush: MarkedFlush): JsonObject {
  const { timeMs, index, history, user = null, credential = null, databases } = flush;
  const undoneDatabases = [...flush.undone.keys()];
  return { time: formatTime(timeMs), index, history, user, credential, databases, undoneDatabases };
}

/** A second undo of the same flush would take back the writes since the first one. */
export function warnAboutLater(
  output: Output,
  flush: MarkedFlush,
  databases: readonly number[],
  changes: readonly Change[],
): void {
  const undo = databases.map((db) => flush.undone.get(db)).find((each) => each !== undefined);
  if (undo !== undefined) {
    caution(
      output,
      `this flush was undone at ${formatTime(undo.exchange.timeMs)}; undoing it again takes back every write since then`,
    );
    return;
  }
  const later = changes.findLast(
    (each) => each.change !== 'flushed' && isBefore(flush, each) && databases.includes(each.db),
  );
  if (later === undefined) return;
  const meaning =
    later.change === 'replaced'
      ? 'so this flush may have been undone already'
      : 'and the undo does not swap it back';
  caution(
    output,
    `database ${later.db} was ${later.change} at ${formatTime(later.timeMs)}, ${meaning}`,
  );
}

/** A warning about what the undo would do. Under --json it is a note, because the result has the facts too. */
export function caution(output: Output, text: string): void {
  if (output.isJson) output.note(text);
  else output.warn(text);
}

function nameFlusher(user: string | undefined, credential: string | undefined): string {
  if (user !== undefined) return `user ${user}`;
  return credential === undefined ? 'unknown user' : `credential ${credential}`;
}

function nameDatabases(databases: readonly number[]): string {
  return `${databases.length === 1 ? 'database' : 'databases'} ${databases.join(', ')}`;
}
