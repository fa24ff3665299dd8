/**
 * Decides at which index a time begins (Y7).
 *
 * The leader's stamps give the place, and the archiver's clock confirms it. Without that, every place
 * that either clock suggests is a candidate, and no write may lie between the candidates.
 */

import { advice, again, type Advice } from '../../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import { formatDuration } from '../../../../core/base/text.ts';
import { mayChangeData } from '../model/changes-data.ts';
import {
  AGREEMENT_MS,
  areClose,
  clocksAgree,
  describeLead,
  type Reading,
} from '../model/clocks.ts';
import { formatTime, historiesOf, type Contents } from '../model/contents.ts';
import { numberOf } from '../model/names.ts';
import {
  againBefore,
  inHistory,
  inSeveralHistories,
  logFor,
  outside,
  rangeAt,
  type Moment,
  type Place,
} from '../model/plan-restore.ts';
import type { Task } from '../model/ports.ts';
import type { Catalog } from './catalog.ts';
import {
  erasOf,
  findClockSteps,
  findCrossing,
  findReadings,
  type Candidate,
  type Crossing,
  type Era,
} from './find-time.ts';
import { scanLog } from './read-entries.ts';

type At = Extract<Moment, { kind: 'at' }>;

export interface TimedPlace extends Place {
  /** False if the place rests on the leader's clock alone. */
  readonly isConfirmed: boolean;
}

/** The other places that the time may mean. */
interface Doubt {
  readonly candidates: readonly Candidate[];
  /** Set if the time may also mean a state that the archive lacks. */
  readonly isUnbounded?: boolean;
  /** Set if the doubt comes from the archiver's clock. */
  readonly reason?: string | undefined;
}

/** Throws OMNIKV_NOT_ARCHIVED, OMNIKV_CORRUPT_DATA, or an error of the store. */
export function* placeTime(catalog: Catalog, moment: At): Task<TimedPlace> {
  for (;;) {
    const { contents } = catalog;
    const result = yield* decide(catalog, moment);
    // An object was damaged, or the writer has replaced it by a merged one.
    if (catalog.contents !== contents) yield* catalog.refresh();
    else if (result instanceof OmnikvError) throw result;
    else return result;
  }
}

function* decide(catalog: Catalog, moment: At): Task<TimedPlace | OmnikvError> {
  const { timeMs } = moment;
  const contents = inHistory(catalog.contents, moment.history);
  const eras = erasOf(contents);
  const usesBoth = moment.clock !== 'leader';
  const isAgreed = ({ before, after, isDisputed }: Crossing): boolean =>
    usesBoth && before !== undefined && after !== undefined && !isDisputed;
  const all: Crossing[] = [];
  const doubts: Doubt[] = [];
  for (const at of eras.keys()) {
    const crossing = yield* findCrossing(catalog, eras.slice(at), timeMs);
    if (crossing === 'gap') return outside(contents, moment);
    if (crossing === undefined) continue;
    all.push(crossing);
    if (!usesBoth || crossing.before === undefined) doubts.push(byFalls(eras, at, crossing));
  }
  // If both clocks show the time at one place, a place where only the leader's does is wrong (Y20).
  const agreed = all.filter(isAgreed);
  const crossings = agreed.length > 0 ? agreed : all;
  if (agreed.length > 0) doubts.length = 0;
  else if (usesBoth) doubts.push(yield* byArchiver(catalog, eras, timeMs, crossings));
  if (usesBoth) doubts.push(...(yield* byClockSteps(catalog, eras, timeMs, agreed.length > 0)));
  const candidates = [
    ...crossings,
    ...crossings.flatMap((crossing) => (isAgreed(crossing) ? [] : (crossing.held ?? []))),
    ...doubts.flatMap((doubt) => doubt.candidates),
  ];
  const reason = doubts.find((doubt) => doubt.reason !== undefined)?.reason;
  const [first] = crossings;
  if (first === undefined) {
    if (reason !== undefined) return uncertain(contents, moment, candidates, reason);
    const lone = contents.ranges.find(({ fromMs, toMs }) => fromMs === timeMs && toMs === timeMs);
    if (lone?.isDated !== true) return outside(contents, moment);
    return { history: lone.history, idx: lone.toIdx, isConfirmed: false };
  }
  const { history, idx, before, after } = first;
  const twin = crossings.find((other) => other.idx === idx && other.history !== history);
  // Two writers can leave histories that overlap although the clock was right.
  if (twin !== undefined) return inSeveralHistories(contents, formatTime(timeMs), [first, twin]);
  // A jump of a clock also passes times that were pruned, or that the archive never had.
  const isCovered = contents.ranges.some(({ fromMs, toMs }) => fromMs <= timeMs && timeMs <= toMs);
  const wasPassedBefore = timeMs + AGREEMENT_MS < first.peakMs;
  const isSuspect = agreed.length === 0 && (wasPassedBefore || (first.isDisputed && !isCovered));
  const isUnbounded = doubts.some((doubt) => doubt.isUnbounded) || isSuspect;
  if (isUnbounded || (yield* mayDiffer(catalog, candidates)))
    return uncertain(contents, moment, candidates, reason);
  if (rangeAt(contents, first) === undefined) return outside(contents, moment);
  const isConfirmed =
    agreed.length > 0 && (areClose(before!, after!) || before!.idx === after!.idx);
  return { history, idx, isConfirmed };
}

/** With one clock, a rise may be a jump if the time falls over any part of it, earlier or later. */
function byFalls(eras: readonly Era[], crossingAt: number, crossing: Crossing): Doubt {
  const starts = eras.filter((era, at) => {
    const peakMs = at === crossingAt ? crossing.peakMs : (eras[at - 1]?.at(-1)!.toMs ?? 0);
    const { fromMs } = era[0]!;
    return peakMs - fromMs > AGREEMENT_MS && fromMs < crossing.toMs && crossing.leaderMs < peakMs;
  });
  const falls = starts.map(([log]) => ({
    history: log!.history,
    idx: log!.firstIdx,
    leaderMs: log!.fromMs,
  }));
  return { candidates: crossing.fall === undefined ? falls : [crossing.fall, ...falls] };
}

/** The places of the time by the archiver's clock, if the clocks do not agree on one (Y21). */
function* byArchiver(
  catalog: Catalog,
  eras: readonly Era[],
  timeMs: number,
  crossings: readonly Crossing[],
): Task<Doubt> {
  const { candidates, readings } = yield* findByArchiver(catalog, eras, timeMs);
  const apart = [...readings, ...crossings.flatMap(({ before, after }) => [before, after])].find(
    (reading) => reading !== undefined && !clocksAgree(reading),
  );
  // The archive may end before the reading that would confirm a place.
  const isUndisputed = crossings.every((each) => each.before !== undefined && !each.isDisputed);
  if (isUndisputed && apart === undefined) return { candidates: [] };
  const isDisputed = crossings.some((each) => each.before !== undefined && each.isDisputed);
  return {
    candidates,
    isUnbounded: isDisputed && candidates.length === 0,
    reason: apart && `the leader's clock was ${describeLead(apart)}`,
  };
}

/**
 * The places of the time if the archiver's clock was wrong until it was set (Y22). A step that has
 * skipped the time does not matter if `isShown` says that both clocks showed it elsewhere.
 */
function* byClockSteps(
  catalog: Catalog,
  eras: readonly Era[],
  timeMs: number,
  isShown: boolean,
): Task<Doubt[]> {
  const doubts: Doubt[] = [];
  for (const { fromMs, toMs, newMs } of yield* findClockSteps(catalog, timeMs)) {
    const shownMs = timeMs - (newMs - toMs);
    const isSkipped = !isShown && toMs < timeMs && timeMs <= newMs;
    if (!isSkipped && ![timeMs, shownMs].some((each) => fromMs <= each && each <= toMs)) continue;
    const { candidates } = yield* findByArchiver(catalog, eras, shownMs);
    const change = `${newMs > toMs ? 'forward' : 'back'} by ${formatDuration(Math.abs(newMs - toMs))}`;
    const reason = `the archiver's clock was set ${change}, to ${formatTime(newMs)}`;
    doubts.push({ candidates, isUnbounded: candidates.length === 0, reason });
  }
  return doubts;
}

function* findByArchiver(catalog: Catalog, eras: readonly Era[], timeMs: number) {
  const [candidates, readings]: [Candidate[], Reading[]] = [[], []];
  for (const era of eras) {
    const around = yield* findReadings(catalog, era, timeMs);
    if (around === undefined) continue;
    readings.push(...around);
    for (const [at, { idx, leaderMs, answeredMs: archiverMs }] of around.entries()) {
      const isMinor = at === 1 && areClose(...around);
      candidates.push({ history: era[0]!.history, idx, leaderMs, archiverMs, isMinor });
    }
  }
  return { candidates, readings };
}

/** False only if the archive shows that no write lies between the places (Y23). */
function* mayDiffer(catalog: Catalog, places: readonly Place[]): Task<boolean> {
  const { history } = places[0]!;
  if (places.some((place) => place.history !== history)) return true;
  const indices = places.map(({ idx }) => idx);
  const toIdx = Math.max(...indices);
  for (let idx = Math.min(...indices); idx < toIdx;) {
    const log = logFor(catalog.contents, { history, idx });
    if (log === undefined) return true;
    const fromIdx = idx;
    const end = yield* scanLog(catalog, log, (position, entry) => {
      if (position.idx >= toIdx) return true;
      return entry !== undefined && position.idx >= fromIdx && mayChangeData(entry);
    });
    if (end === undefined || end.idx < Math.min(toIdx, log.endIdx)) return true;
    idx = end.idx;
  }
  return false;
}

function uncertain(
  contents: Contents,
  moment: At,
  candidates: readonly Candidate[],
  reason: string | undefined,
): OmnikvError {
  const namesHistory = moment.history !== undefined || historiesOf(contents).length > 1;
  const lines = new Map<string, Advice>();
  const ordered = candidates
    .filter((candidate) => candidate.isMinor !== true && rangeAt(contents, candidate) !== undefined)
    .sort((a, b) => numberOf(a.history) - numberOf(b.history) || a.idx - b.idx);
  for (const { history, idx, leaderMs, archiverMs } of ordered) {
    const place = `${history} ${idx}`;
    const command = againBefore(idx, namesHistory ? numberOf(history) : undefined);
    const other = archiverMs === undefined ? '' : `, ${formatTime(archiverMs)} by the archiver's`;
    const times = `${formatTime(leaderMs)} by the leader's clock${other}`;
    if (!lines.has(place)) lines.set(place, advice`${times}: ${command}`);
  }
  const suggestions = [
    ...lines.values(),
    advice`To find the index of a flush, or with --key that of a write: ${again({ flushes: true }, { name: 'entries', args: [contents.location], keep: ['key-file', 'cluster'] })}`,
    ...(reason === undefined
      ? []
      : [advice`If the archiver's clock was the wrong one: ${again({ clock: 'leader' })}`]),
  ];
  const message = `${formatTime(moment.timeMs)} cannot be placed: ${reason ?? "the leader's clock was changed"}`;
  return new OmnikvError('OMNIKV_NOT_ARCHIVED', message, { suggestions });
}
