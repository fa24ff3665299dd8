/** Reads the entries of a history across its objects. */

import { advice } from '../../../../core/base/advice/index.ts';
import { assertRule } from '../../../../core/base/assert.ts';
import type { Reading } from '../model/clocks.ts';
import { isFormat1, type LogObject } from '../model/names.ts';
import { againBefore, damaged, logFor, outside, type Place } from '../model/plan-restore.ts';
import type { Task } from '../model/ports.ts';
import { isSameLog, pass, passReading, type Position } from '../model/position.ts';
import { partsOf } from '../model/runs.ts';
import type { Catalog } from './catalog.ts';

/**
 * Sees the position before each entry, and without an entry at the end of each block, before that
 * block's reading. True ends the scan.
 */
export type Visitor = (
  position: Position,
  entry: Uint8Array | undefined,
  reading?: Reading,
) => boolean;

/**
 * Returns the position at which the scan ended, or undefined if the object is missing or damaged.
 * A file of format 1 does not record its first position, which `previous` then supplies.
 */
export function* scanLog(
  catalog: Catalog,
  log: LogObject,
  visit: Visitor,
  previous?: Position,
): Task<Position | undefined> {
  if (log.run !== undefined) return yield* scanRun(catalog, log, visit);
  let position!: Position;
  const isIntact = yield* catalog.read(log, function* (reader) {
    position = yield* reader.logHead(log);
    if (isFormat1(log.name) && previous?.idx === log.firstIdx) position = { ...previous };
    for (let block; (block = yield* reader.block(log)) !== undefined;) {
      for (const entry of block.unpacked) {
        if (visit(position, entry)) return;
        pass(position, entry);
      }
      position.timeMs = Math.max(position.timeMs, block.untilMs);
      if (visit(position, undefined, block.reading)) return;
      if (block.reading !== undefined) passReading(position, block.reading);
    }
    position.timeMs = Math.max(position.timeMs, log.toMs);
    visit(position, undefined);
  });
  return isIntact ? position : undefined;
}

function* scanRun(catalog: Catalog, run: LogObject, visit: Visitor): Task<Position | undefined> {
  let position: Position | undefined;
  const scan = { isOver: false };
  for (const part of partsOf(run)) {
    position = yield* scanLog(catalog, part, (...visited) => (scan.isOver = visit(...visited)));
    if (position === undefined || scan.isOver) break;
  }
  return position;
}

/** Passes every entry from the place up to `toIdx` to `onEntry`, or throws (Y4). */
export function* readEntries(
  catalog: Catalog,
  from: Place,
  toIdx: number,
  onEntry: (entry: Uint8Array, position: Readonly<Position>) => void,
): Task {
  let { idx } = from;
  let end: Position | undefined;
  while (idx < toIdx) {
    const log = logFor(catalog.contents, { history: from.history, idx });
    if (log === undefined) throw lacking(catalog, idx, toIdx);
    const previous = end;
    const visit: Visitor = (position, entry) => {
      if (entry === undefined || position.idx < idx) return idx === toIdx;
      if (idx === toIdx) return true;
      const isComparable =
        previous?.idx === idx && previous.anchorIdx > 0 && position.anchorIdx > 0;
      if (isComparable && !isSameLog(previous, position))
        throw damaged(`${catalog.store.location}/${log.name} continues another log`);
      assertRule(position.idx === idx, 'Y4', 'a restore skips an entry');
      onEntry(entry, position);
      idx += 1;
      return false;
    };
    end = (yield* scanLog(catalog, log, visit, previous)) ?? previous;
    // The writer may have replaced the object by a merged one.
    if (end === previous) yield* catalog.refresh();
  }
}

function lacking({ contents }: Catalog, idx: number, toIdx: number): Error {
  const lost = contents.unusable.findLast((object) => {
    return object.kind === 'log' && object.firstIdx <= idx && idx < object.endIdx;
  });
  if (lost === undefined) return outside(contents, { kind: 'before', idx: toIdx });
  return damaged(lost.problem, [advice`For the last state before it: ${againBefore(idx)}`]);
}
