/** Decides from a listing which state a moment means, and which objects rebuild it. */

import { advice, again, type Advice } from '../../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import {
  describeRange,
  formatTime,
  historiesOf,
  lossAtEnd,
  lossesOf,
  type Contents,
  type Range,
} from './contents.ts';
import { numberOf, type LogObject, type SnapshotObject } from './names.ts';
import { partsOf } from './runs.ts';

export type Moment = { readonly history?: number | undefined } & (
  | { readonly kind: 'latest' }
  /** The state with the writes that the leader began before this Unix time. */
  | {
      readonly kind: 'at';
      readonly timeMs: number;
      /** `leader` ignores the archiver's clock. */
      readonly clock?: 'both' | 'leader' | undefined;
    }
  | { readonly kind: 'before'; readonly idx: number }
);

/** The state before the entry at `idx`. */
export interface Place {
  readonly history: string;
  readonly idx: number;
}

/** Narrows the contents to one history, if a number is given. */
export function inHistory(contents: Contents, number: number | undefined): Contents {
  if (number === undefined) return contents;
  if (!historiesOf(contents).map(numberOf).includes(number))
    throw notArchived(contents, `the archive has no timeline ${number}`);
  const isOwn = ({ history }: { history: string }): boolean => numberOf(history) === number;
  return {
    location: contents.location,
    snapshots: contents.snapshots.filter(isOwn),
    logs: contents.logs.filter(isOwn),
    unusable: contents.unusable.filter(isOwn),
    ranges: contents.ranges.filter(isOwn),
  };
}

/** Advises repeating the user's command with `--before idx`, in place of the moment that it named. */
export function againBefore(idx: number, history?: number): Advice {
  return again({ at: false, clock: false, before: idx, history });
}

export function latestPlace(contents: Contents): Place {
  const range = contents.ranges.at(-1);
  if (range === undefined || lossAtEnd(contents) !== undefined)
    throw outside(contents, { kind: 'latest' });
  return { history: range.history, idx: range.toIdx };
}

export function placeOfIndex(contents: Contents, idx: number): Place {
  const ranges = contents.ranges.filter(({ fromIdx, toIdx }) => fromIdx <= idx && idx <= toIdx);
  if (ranges.length === 0) throw outside(contents, { kind: 'before', idx });
  if (ranges.length === 1) return { history: ranges[0]!.history, idx };
  throw inSeveralHistories(contents, `index ${idx}`, ranges);
}

export function inSeveralHistories(
  contents: Contents,
  moment: string,
  places: readonly { readonly history: string }[],
): OmnikvError {
  const numbers = places.map(({ history }) => numberOf(history)).join(' and ');
  return notArchived(contents, `${moment} is in the timelines ${numbers}: add --history N`);
}

export function rangeAt({ ranges }: Contents, { history, idx }: Place): Range | undefined {
  return ranges.find(
    (each) => each.history === history && each.fromIdx <= idx && idx <= each.toIdx,
  );
}

/** The newest snapshot from which the log leads to the place. */
export function snapshotFor(contents: Contents, place: Place): SnapshotObject | undefined {
  if (rangeAt(contents, place) === undefined) return undefined;
  return contents.snapshots.findLast(
    ({ history, idx }) => history === place.history && idx <= place.idx,
  );
}

/** An object with the entry at the place. It is a merged one if possible, which outlives its parts. */
export function logFor({ logs }: Contents, { history, idx }: Place): LogObject | undefined {
  const hasEntry = (log: LogObject): boolean =>
    log.history === history && log.firstIdx <= idx && idx < log.endIdx;
  const found = logs.find(hasEntry);
  return found && partsOf(found).find(hasEntry);
}

/** The error for a moment that no range has. */
export function outside(contents: Contents, moment: Moment): OmnikvError {
  const losses = lossesOf(contents);
  if (losses.length === 0) return notArchived(contents, describeOutside(contents, moment));
  const ranges = listRanges(contents);
  const last = contents.ranges.at(-1);
  const history = last && historiesOf(contents).length > 1 ? numberOf(last.history) : undefined;
  const intact =
    last === undefined
      ? []
      : [
          advice`--at or --before selects a state that is intact. For the last one: ${againBefore(last.toIdx, history)}`,
        ];
  return damaged(`the archive lacks that state: ${losses.join('; ')}`, [...ranges, ...intact]);
}

function describeOutside({ location, ranges }: Contents, moment: Moment): string {
  if (moment.kind === 'latest' || ranges.length === 0)
    return `${location} has no complete snapshot yet`;
  const [name, value, from, to] =
    moment.kind === 'at'
      ? ([formatTime(moment.timeMs), moment.timeMs, 'fromMs', 'toMs'] as const)
      : ([`index ${moment.idx}`, moment.idx, 'fromIdx', 'toIdx'] as const);
  if (ranges.every((range) => value > range[to]))
    return `${name} is after the end of the archive; without --at or --before, its latest state is used`;
  const isEarly = ranges.every((range) => value < range[from]);
  return `${name} is ${isEarly ? 'before the start' : 'in a gap'} of the archive`;
}

function listRanges(contents: Contents): string[] {
  return contents.ranges.map((range) => `the archive has ${describeRange(range, contents)}`);
}

function notArchived(contents: Contents, message: string): OmnikvError {
  return new OmnikvError('OMNIKV_NOT_ARCHIVED', message, { suggestions: listRanges(contents) });
}

export function damaged(message: string, more: readonly Advice[] = []): OmnikvError {
  return new OmnikvError('OMNIKV_CORRUPT_DATA', message, {
    suggestions: ['Fetch the file from another copy of the archive.', ...more],
  });
}
