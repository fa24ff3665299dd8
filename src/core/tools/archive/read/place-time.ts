/**
 * Finds the index at which a time begins (Y7).
 *
 * The times in a log rise in steps, and fall when a clock is set back. A time belongs to the step that
 * passes it. If a later fall lands within a step, or an earlier one began there, that step is taken
 * for the jump of a wrong clock, and places nothing. Exactly one other step must pass the time.
 */

import { OmnikvError } from '../../../base/errors.js';
import { wallTimeOf } from '../../../logic/kv/operations/command-codec.js';
import { byEnd, formatTime, type Contents } from '../model/contents.js';
import { isFormat1, numberOf, type LogObject } from '../model/names.js';
import {
  inHistory,
  inSeveralHistories,
  outside,
  rangeAt,
  type Moment,
  type Place,
} from '../model/plan-restore.js';
import { findReplaced } from '../model/plan-upkeep.js';
import type { Task } from '../model/ports.js';
import { CLOCK_TOLERANCE_MS, fallOf, isHeldStamp, type Position } from '../model/position.js';
import type { Catalog } from './catalog.js';
import { scanLog } from './read-entries.js';

/** A shorter step is never taken for a jump. */
const MIN_JUMP_MS = 2_000;

/** The objects between two falls of the time, within one history. */
type Era = readonly LogObject[];

interface Step extends Place {
  readonly fromMs: number;
  readonly toMs: number;
  /** The time from which the log last fell before the step, or 0. */
  readonly peakMs: number;
  /** If set, the time may begin anywhere between the step and this place. */
  doubt?: Place | undefined;
  /** Whether the doubt is a fall that shows the step to be a jump, so that another step may count. */
  readonly isJump: boolean;
}

export function* placeTime(catalog: Catalog, moment: Extract<Moment, { kind: 'at' }>): Task<Place> {
  const { timeMs } = moment;
  const contents = inHistory(catalog.contents, moment.history);
  const eras = erasOf(contents);
  const steps: Step[] = [];
  for (const [at, era] of eras.entries()) {
    if (timeMs <= era[0]!.fromMs || era.every(({ toMs }) => toMs < timeMs)) continue;
    const step = yield* findStep(catalog, era, timeMs);
    if (step === undefined) {
      yield* catalog.refresh();
      return yield* placeTime(catalog, moment);
    }
    if (step === 'gap') throw outside(contents, moment);
    // The log has passed the time before. Even if that was a jump, this step may be another one.
    if (timeMs <= step.peakMs && mayCorrectFall(era, step))
      step.doubt ??= { history: step.history, idx: era[0]!.firstIdx };
    steps.push(withFalls(eras, at, step));
  }
  const [first, ...others] = steps.filter(({ isJump }) => !isJump);
  const other = others.find(({ history, idx }) => history !== first!.history || idx !== first!.idx);
  // Two writers can leave histories that overlap although the clock was right.
  if (other !== undefined && other.idx === first!.idx)
    throw inSeveralHistories(contents, formatTime(timeMs), [first!, other]);
  if (other !== undefined) throw uncertain(timeMs, first!, other);
  const best = first ?? steps.at(-1);
  if (best?.doubt !== undefined) throw uncertain(timeMs, best, best.doubt);
  if (best !== undefined && rangeAt(contents, best) !== undefined) return best;
  const lone = contents.ranges.find(({ fromMs, toMs }) => fromMs === timeMs && toMs === timeMs);
  if (lone?.isDated !== true) throw outside(contents, moment);
  return { history: lone.history, idx: lone.toIdx };
}

function erasOf(contents: Contents): Era[] {
  const eras = new Map<string, LogObject[]>();
  for (const log of findReplaced(contents).rest) {
    const key = `${log.history} ${log.era}`;
    if (!eras.has(key)) eras.set(key, []);
    eras.get(key)!.push(log);
  }
  // If two objects have the same start, the contents list the longer one first.
  return [...eras.values()].map((logs) =>
    logs.sort((a, b) => a.firstIdx - b.firstIdx || a.fromMs - b.fromMs || byEnd(a, b)),
  );
}

/** Returns undefined if an object turns out to be missing or damaged. */
function* findStep(catalog: Catalog, era: Era, timeMs: number): Task<Step | 'gap' | undefined> {
  const at = era.findIndex(({ toMs }) => toMs >= timeMs);
  const [previous, log] = [era[at - 1], era[at]!];
  if (timeMs <= log.fromMs && previous?.endIdx !== log.firstIdx) return 'gap';
  // Every held stamp since the time last rose concerns the step too.
  const riseAt = era.slice(0, at).findLastIndex(({ fromMs }) => fromMs < log.fromMs);
  const logs = era.slice(Math.max(0, riseAt));
  const startMs = timeMs <= log.fromMs ? previous!.toMs : logs[0]!.fromMs;
  const search = new StepSearch(log.history, timeMs, startMs);
  let position: Position | undefined;
  for (const next of logs) {
    search.isCutOff = search.step === undefined && followsLostEntries(catalog.contents, next);
    // No name shows where the time falls in a file of format 1, so all of it is read.
    const visit = (here: Position, entry: Uint8Array | undefined): boolean =>
      search.visit(here, entry) && !isFormat1(next.name);
    position = yield* scanLog(catalog, next, visit, position);
    if (position === undefined || search.isOver(position)) break;
  }
  return search.step;
}

/** Whether the entry before the object was pruned or lost. */
function followsLostEntries({ logs }: Contents, { history, firstIdx }: LogObject): boolean {
  const precedes = (log: LogObject): boolean =>
    log.firstIdx === firstIdx
      ? beginsHistory(log) || isFormat1(log.name)
      : log.firstIdx < firstIdx && firstIdx <= log.endIdx;
  return !logs.some((log) => log.history === history && precedes(log));
}

/** The first object of a history has neither entries nor a duration. */
function beginsHistory({ form, firstIdx, endIdx, fromMs, toMs }: LogObject): boolean {
  return form === 'early' && firstIdx === endIdx && fromMs === toMs;
}

/** Finds the step, and reads on for as long as a clock could have been wrong by its length. */
class StepSearch {
  step: Step | undefined;
  /** Set if the entries before the next position are unknown, and so may include a held stamp. */
  isCutOff = false;
  readonly #history: string;
  readonly #timeMs: number;
  #lastMs: number;
  /** The first held stamp since the time last rose. Its writes may be of any time in the step. */
  #held: Place | undefined;

  constructor(history: string, timeMs: number, lastMs: number) {
    this.#history = history;
    this.#timeMs = timeMs;
    this.#lastMs = lastMs;
  }

  /** Returns true if the search is over. */
  visit(position: Position, entry: Uint8Array | undefined): boolean {
    const here = { history: this.#history, idx: position.idx };
    const isHeld = entry !== undefined && isHeldStamp(position, entry);
    const { step } = this;
    if (step !== undefined) {
      const landingMs = (entry && fallOf(position, entry)) ?? Infinity;
      const mayBeJump = !this.isOver(position) && (isHeld || landingMs < step.toMs);
      if (mayBeJump || landingMs < this.#timeMs) step.doubt ??= here;
      return this.isOver(position);
    }
    if (this.isCutOff && position.stampMs >= this.#lastMs) this.#held ??= here;
    this.isCutOff = false;
    const entryMs = entry === undefined || isHeld ? 0 : wallTimeOf(entry);
    for (const toMs of [position.timeMs, entryMs]) {
      const fromMs = this.#lastMs;
      const isCorrection = position.peakMs > 0 && isJumpOver({ fromMs, toMs }, position.peakMs);
      const doubt = this.#held ?? (isCorrection ? { ...here, idx: position.anchorIdx } : undefined);
      if (toMs >= this.#timeMs)
        this.step ??= {
          ...here,
          fromMs,
          toMs,
          peakMs: position.peakMs,
          doubt,
          isJump: isCorrection,
        };
      else if (toMs > this.#lastMs) [this.#lastMs, this.#held] = [toMs, undefined];
    }
    if (isHeld) this.#held ??= here;
    return this.isOver(position);
  }

  isOver({ timeMs }: Position): boolean {
    if (this.step === undefined) return false;
    const { fromMs, toMs, doubt } = this.step;
    return doubt !== undefined || toMs - fromMs < MIN_JUMP_MS || timeMs - toMs > toMs - fromMs;
  }
}

/** Adds what the falls between the eras show about a step in the era `stepAt`. */
function withFalls(eras: readonly Era[], stepAt: number, step: Step): Step {
  let { doubt } = step;
  const lengthMs = step.toMs - step.fromMs;
  for (let at = 1; at < eras.length; at++) {
    const [peakMs, { history, firstIdx, fromMs }] = [eras[at - 1]!.at(-1)!.toMs, eras[at]![0]!];
    if (fromMs >= peakMs - CLOCK_TOLERANCE_MS) continue;
    const fall = { history, idx: firstIdx };
    if (isJumpOver(step, at > stepAt ? fromMs : peakMs))
      return { ...step, doubt: fall, isJump: true };
    // The correction of a jump may have gone too far.
    const isSoon = at > stepAt && lengthMs >= MIN_JUMP_MS && peakMs - step.toMs < lengthMs;
    if (isSoon && fromMs < step.fromMs) doubt ??= fall;
  }
  return { ...step, doubt };
}

/** Whether the step comes soon enough to be the correction of a fall that went too far. */
function mayCorrectFall(era: Era, { fromMs, toMs }: Step): boolean {
  return toMs - fromMs >= Math.max(MIN_JUMP_MS, fromMs - era[0]!.fromMs);
}

function isJumpOver({ fromMs, toMs }: Pick<Step, 'fromMs' | 'toMs'>, trueMs: number): boolean {
  return toMs - fromMs >= MIN_JUMP_MS && fromMs <= trueMs && trueMs < toMs;
}

function uncertain(timeMs: number, ...places: [Place, Place]): OmnikvError {
  const isOneHistory = places[0].history === places[1].history;
  const [one, other] = places
    .sort((a, b) => numberOf(a.history) - numberOf(b.history) || a.idx - b.idx)
    .map(
      ({ history, idx }) => `index ${idx}${isOneHistory ? '' : ` of history ${numberOf(history)}`}`,
    );
  const reason = `the leader's clock was changed between ${one} and ${other}`;
  return new OmnikvError(
    'OMNIKV_NOT_ARCHIVED',
    `${formatTime(timeMs)} cannot be placed: ${reason}`,
    {
      suggestions: ['Use --before INDEX. omnikv entries finds an index with --flushes or --key.'],
    },
  );
}
