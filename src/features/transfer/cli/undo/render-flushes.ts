/** What `omnikv undo` says about flushes. */

import { LOCAL } from '../../../../core/base/audit.ts';
import { formatDuration } from '../../../../core/base/text.ts';
import { formatTime, type Change, type Flush } from '../../../backup/archive/index.ts';
import {
  isBefore,
  nameDatabases,
  type MarkedFlush,
  type PastStates,
  type UndoTarget,
} from '../../undo/index.ts';
import { counted } from '../../../../cli/terminal/counted.ts';
import { renderTable, type JsonObject, type Output } from '../../../../cli/terminal/output.ts';

/** The numbers in the first column are the answers to the question which flush to undo. */
export function noteFlushes(
  output: Output,
  flushes: readonly MarkedFlush[],
  past: PastStates,
  nowMs: number,
): void {
  if (output.isJson) return;
  const rows = flushes.map((flush, at) => {
    const { timeMs, databases, keyCount, index } = flush;
    const keys = keyCount === undefined ? '' : `${counted(keyCount, 'key')} in `;
    const facts = [
      formatTime(timeMs),
      ageOf(flush, nowMs),
      nameFlusher(flush),
      keys + nameDatabases(databases),
    ];
    return [String(at + 1), ...facts, `--before ${index}`, ...marksOf(flush, past)];
  });
  output.note(flushes.length === 1 ? 'the latest flush:' : 'the latest flushes:');
  for (const row of renderTable(rows)) output.note(`  ${row}`, { isCommand: true });
}

export function noteTarget(
  output: Output,
  { past, flush, databases, changes }: UndoTarget,
  nowMs: number,
): void {
  if (flush === undefined) return;
  const flusher = flush.credential === LOCAL ? 'a local client' : nameFlusher(flush);
  output.note(
    `${flusher} flushed ${nameDatabases(flush.databases)} at ${formatTime(flush.timeMs)}, ${ageOf(flush, nowMs)}`,
  );
  warnAboutLater(output, flush, databases, changes ?? []);
  const gap = past.gapAfter({ ...flush, databases });
  if (gap !== undefined) output.note(`${gap}, so no newer job can be kept`);
}

export function flushToJson(flush: MarkedFlush, past: PastStates): JsonObject {
  const { timeMs, index, history, user = null, credential = null, databases } = flush;
  const facts = { time: formatTime(timeMs), index, history, user, credential, databases };
  return {
    ...facts,
    undoneDatabases: [...flush.undone.keys()],
    dropped: past.lossOf(flush) ?? null,
  };
}

function marksOf(flush: MarkedFlush, past: PastStates): string[] {
  const { undone, databases } = flush;
  if (undone.size === databases.length) return ['undone'];
  if (past.lossOf(flush) !== undefined) return ['dropped'];
  if (undone.size > 0) return [`undone in ${nameDatabases([...undone.keys()])}`];
  return past.doubtAbout(flush) === undefined ? [] : ['perhaps undone'];
}

function ageOf({ timeMs }: Flush, nowMs: number): string {
  return `${formatDuration(Math.max(0, nowMs - timeMs))} ago`;
}

/** A second undo of the same flush would take back the writes since the first one. */
function warnAboutLater(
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

function nameFlusher({ user, credential }: Flush): string {
  if (user !== undefined) return `user ${user}`;
  return credential === undefined ? 'unknown user' : `credential ${credential}`;
}
