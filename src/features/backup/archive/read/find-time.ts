/**
 * Finds where the leader's clock, and where the archiver's, passes a time. An object that turns out
 * to be damaged ends a search early, so the caller must search again if the catalog has changed.
 */

import { wallTimeOf } from '../../../../core/store/kv/operations/command-codec.ts';
import { AGREEMENT_MS, type ClockStep, type Reading } from '../model/clocks.ts';
import { byEnd, type Contents } from '../model/contents.ts';
import { isFormat1, type LogObject } from '../model/names.ts';
import type { Place } from '../model/plan-restore.ts';
import { findReplaced } from '../model/plan-upkeep.ts';
import type { Task } from '../model/ports.ts';
import { disputes, fallOf, isHeldStamp, type Position } from '../model/position.ts';
import type { Catalog } from './catalog.ts';
import { scanLog } from './read-entries.ts';

/** The objects of one history between two changes of a clock. Neither clock falls within them. */
export type Era = readonly LogObject[];

/** A place with what the clocks showed there. */
export interface Candidate extends Place {
  readonly leaderMs: number;
  readonly archiverMs?: number | undefined;
  /** Set if the place follows another candidate within 2 s, so that an error need not list it. */
  readonly isMinor?: boolean;
}

/** A place at which the log's time rises from `leaderMs` to `toMs`, and so passes the time. */
export interface Crossing extends Candidate {
  readonly toMs: number;
  /** The time from which the log last fell before the place, or 0. */
  readonly peakMs: number;
  /** The first held stamp since the time last rose. Its writes may be of any time in the rise. */
  readonly held: Candidate | undefined;
  /** The readings on both sides, and whether a clock was wrong or has changed between them. */
  readonly before: Reading | undefined;
  after?: Reading;
  isDisputed: boolean;
  /** In format 1, which has no eras, an entry soon after the place that shows a fall. */
  fall?: Candidate;
}

export function erasOf(contents: Contents): Era[] {
  const eras = Map.groupBy(findReplaced(contents).rest, (log) => `${log.history} ${log.era}`);
  // If two objects have the same start, the contents list the longer one first.
  return [...eras.values()].map((logs) =>
    logs.sort((a, b) => a.firstIdx - b.firstIdx || a.fromMs - b.fromMs || byEnd(a, b)),
  );
}

/** Searches the first of the eras. The next reading may be in a later one. */
export function* findCrossing(
  catalog: Catalog,
  eras: readonly Era[],
  timeMs: number,
): Task<Crossing | 'gap' | undefined> {
  const era = eras[0]!;
  const at = era.findIndex(({ toMs }) => toMs >= timeMs);
  if (at < 0 || timeMs <= era[0]!.fromMs) return undefined;
  const [previous, log] = [era[at - 1], era[at]!];
  if (timeMs <= log.fromMs && previous?.endIdx !== log.firstIdx) return 'gap';
  // Every held stamp since the time last rose concerns the crossing too.
  const riseAt = era.slice(0, at).findLastIndex(({ fromMs }) => fromMs < log.fromMs);
  const logs = eras.flat().slice(Math.max(0, riseAt));
  const startMs = timeMs <= log.fromMs ? previous!.toMs : logs[0]!.fromMs;
  const search = new CrossingSearch(log.history, timeMs, startMs);
  let position: Position | undefined;
  for (const next of logs) {
    if (search.found === undefined) search.isCutOff = followsLostEntries(catalog.contents, next);
    else if (next.history !== log.history || next.firstIdx > position!.idx) break;
    search.isFormat1 = isFormat1(next.name);
    position = yield* scanLog(catalog, next, (...visited) => search.visit(...visited), position);
    if (position === undefined || search.isOver(position)) break;
  }
  return search.found;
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

class CrossingSearch {
  found: Crossing | undefined;
  /** Set if the entries before the next position are unknown, and so may include a held stamp. */
  isCutOff = false;
  isFormat1 = false;
  readonly #history: string;
  readonly #timeMs: number;
  #lastMs: number;
  #held: Candidate | undefined;

  constructor(history: string, timeMs: number, lastMs: number) {
    this.#history = history;
    this.#timeMs = timeMs;
    this.#lastMs = lastMs;
  }

  /** Returns true if the search is over. */
  visit(position: Position, entry: Uint8Array | undefined, reading?: Reading): boolean {
    const isHeld = entry !== undefined && isHeldStamp(position, entry);
    if (this.found === undefined) this.#approach(position, entry, isHeld);
    else if (this.isFormat1 && (isHeld || (entry && fallOf(position, entry)) !== undefined))
      this.found.fall = { ...this.#candidateAt(position), leaderMs: position.timeMs };
    const { found } = this;
    if (found === undefined) return false;
    found.isDisputed ||= position.isDisputed;
    if (reading !== undefined && reading.idx >= found.idx) {
      found.isDisputed ||= disputes(reading, position);
      if (reading.idx === position.idx) found.after = reading;
    }
    return this.isOver(position);
  }

  isOver({ timeMs }: Position): boolean {
    if (this.found === undefined) return false;
    const { before, after, fall, leaderMs, toMs } = this.found;
    if (before !== undefined) return after !== undefined;
    // If the rise was a jump, its correction comes within about the length of the rise.
    const mayBeJump = toMs - leaderMs > Math.max(AGREEMENT_MS, timeMs - toMs);
    return !this.isFormat1 || !mayBeJump || fall !== undefined;
  }

  #approach(position: Position, entry: Uint8Array | undefined, isHeld: boolean): void {
    if (this.isCutOff && position.stampMs >= this.#lastMs)
      this.#held ??= this.#candidateAt(position);
    this.isCutOff = false;
    for (const toMs of [position.timeMs, entry === undefined || isHeld ? 0 : wallTimeOf(entry)]) {
      if (toMs >= this.#timeMs) {
        const { peakMs, reading: before } = position;
        const held = this.#held;
        this.found = {
          ...this.#candidateAt(position),
          toMs,
          peakMs,
          held,
          before,
          isDisputed: false,
        };
        return;
      }
      if (toMs > this.#lastMs) [this.#lastMs, this.#held] = [toMs, undefined];
    }
    if (isHeld) this.#held ??= this.#candidateAt(position);
  }

  #candidateAt({ idx, reading }: Position): Candidate {
    return { history: this.#history, idx, leaderMs: this.#lastMs, archiverMs: reading?.answeredMs };
  }
}

/** Returns the two readings of the era between which the archiver's clock passes the time. */
export function* findReadings(
  catalog: Catalog,
  whole: Era,
  timeMs: number,
): Task<readonly [Reading, Reading] | undefined> {
  const era = whole.filter((log) => !isColdPast(log, timeMs));
  const isEarlier = (reading: Reading | undefined) => (reading?.answeredMs ?? 0) < timeMs;
  // The names have only the leader's times, so this is a binary search of the objects' heads.
  let low = 0;
  for (let high = era.length - 1; low < high;) {
    const middle = Math.ceil((low + high) / 2);
    if (isEarlier((yield* headOf(catalog, era[middle]!))?.reading)) low = middle;
    else high = middle - 1;
  }
  let after: Reading | undefined;
  for (const log of era.slice(low)) {
    const end = yield* scanLog(catalog, log, ({ idx }, _, reading) => {
      if (reading?.idx === idx && !isEarlier(reading)) after = reading;
      return after !== undefined;
    });
    if (after !== undefined)
      return end?.reading && isEarlier(end.reading) ? [end.reading, after] : undefined;
  }
  return undefined;
}

/** Returns each recorded jump of the archiver's clock once, although several eras may record the same one. */
export function* findClockSteps(catalog: Catalog, timeMs: number): Task<ClockStep[]> {
  const steps = new Map<string, ClockStep>();
  for (const era of erasOf(catalog.contents)) {
    const last = era.at(-1)!;
    if (last.era === 0 || isColdPast(last, timeMs)) continue;
    const step = (yield* headOf(catalog, last))?.step;
    if (step !== undefined) steps.set(JSON.stringify(step), step);
  }
  return [...steps.values()];
}

/** A recent time must not have to wait until the archive's past is thawed. */
function isColdPast({ isCold, toMs }: LogObject, timeMs: number): boolean {
  return isCold === true && toMs < timeMs;
}

function headOf(catalog: Catalog, log: LogObject): Task<Position | undefined> {
  return scanLog(catalog, log, () => true);
}
