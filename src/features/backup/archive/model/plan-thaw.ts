/** Says which objects must come back from cold storage before a restore. */

import { formatTime, lastTimeOf, type Contents } from './contents.ts';
import type { ArchiveObject } from './names.ts';
import { inHistory, snapshotFor, type Moment } from './plan-restore.ts';
import { findReplaced, isBelow } from './plan-upkeep.ts';
import { countParts, partsOf } from './runs.ts';

const MAX_NAMED_COUNT = 20;

/** Describes the cold objects with moments after `sinceMs`, if there are any. */
export function describeCold(
  objects: readonly ArchiveObject[],
  sinceMs = -Infinity,
): string | undefined {
  const cold = objects.filter((object) => object.isCold === true && lastTimeOf(object) > sinceMs);
  if (cold.length === 0) return undefined;
  const untilMs = cold.reduce((max, object) => Math.max(max, lastTimeOf(object)), 0);
  const subject = countParts(cold) === 1 ? '1 object is' : `${countParts(cold)} objects are`;
  return `${subject} in cold storage, up to ${formatTime(untilMs)}; a restore that needs one fails until it is thawed`;
}

/** Returns a line of advice for each object, or one for all of them if they are many. */
export function adviseThaw(location: string, coldNames: readonly string[]): string[] {
  const names = coldNames.toSorted();
  if (names.length <= MAX_NAMED_COUNT) return names.map((name) => `thaw ${location}/${name}`);
  return [`thaw the ${names.length} objects in ${location} from ${names[0]} to ${names.at(-1)}`];
}

/** The stored objects that a restore of the moment may read. */
export function namesNeededFor(whole: Contents, moment: Moment): string[] {
  const needed = neededFor(inHistory(whole, moment.history), moment);
  return needed.flatMap((object) => partsOf(object).map(({ name }) => name));
}

/** Only their contents can place a time, so the objects on both sides of it are included. */
function neededFor(contents: Contents, moment: Moment): ArchiveObject[] {
  const logs = findReplaced(contents).rest;
  const at = logs.findLastIndex(({ firstIdx, fromMs }) => {
    if (moment.kind === 'latest') return true;
    return moment.kind === 'at' ? fromMs < moment.timeMs : firstIdx <= moment.idx;
  });
  const log = logs[at];
  if (log === undefined) return [...contents.snapshots];
  const { history } = log;
  const idx = moment.kind === 'before' ? moment.idx : log.endIdx;
  const last = snapshotFor(contents, { history, idx });
  const first =
    snapshotFor(contents, { history, idx: moment.kind === 'at' ? log.firstIdx : idx }) ?? last;
  if (first === undefined || last === undefined) return [];
  const { snapshots } = contents;
  return [
    ...snapshots.slice(snapshots.indexOf(first), snapshots.indexOf(last) + 1),
    ...logs.slice(0, at + 1).filter((each) => !isBelow(each, first)),
    ...(moment.kind === 'at' ? logs.slice(Math.max(0, at - 2), at + 3) : []),
  ];
}
