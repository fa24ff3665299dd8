/**
 * The work and the memory that one command, script or EXEC may use.
 *
 * An endless loop must end soon, but a script that works off a backlog must finish. Progress tells
 * them apart: every unit starts with a fixed budget, and earns more with each change, up to a ceiling.
 * The fixed budget is counted and not timed, so a busy machine never aborts a harmless script.
 *
 * A built-in command always ends, so only the ceiling limits it. In a script that holds for the costliest
 * command alone, or a loop of commands would never use up its budget (G43).
 */

import { RAISE_HEAP, renderAdvice } from '../../../../core/base/advice/index.ts';
import type { Meter } from '../model/command.ts';
import { LimitError } from '../model/errors.ts';

export interface BudgetLimits {
  /** What a unit may use without making progress. */
  readonly maxWork: number;
  readonly memoryBytes: number;
  /** Without a ceiling, progress earns no work. */
  readonly ceiling?: Ceiling | undefined;
  /** The memory that the node can spare, which no progress raises. */
  readonly spareBytes?: number | undefined;
  /** How the heap of this node is raised. */
  readonly heapSetting?: string | undefined;
}

export type Ceiling =
  /** A unit that needs much earned work, or outlasts `timeMs`, stops early and runs again with a fixed ceiling. */
  | { readonly kind: 'deferred'; readonly timeMs: number; readonly elapsedMs: () => number }
  /** The unit's user has lost the right to earn work for now. */
  | { readonly kind: 'lowered' }
  | {
      readonly kind: 'fixed';
      readonly maxWork: number;
      readonly timeMs: number;
      readonly elapsedMs: () => number;
    };

/** BullMQ's scripts are charged up to about 1,300 for each job that they remove. */
export const WORK_PER_CHANGE = 4_000;
export const WORK_PER_CHANGED_BYTE = 2;
const BYTES_PER_EARNED_WORK = 2;
/** The memory of an effect and of its slot in the overlay, besides its encoding. */
const CHANGE_BYTES = 200;

/** A value of this size earns work for the steps that handle it whole, such as `cjson.decode`. */
const LARGE_VALUE_BYTES = 256 * 1_024;
const WORK_PER_LARGE_BYTE = 2;
/** No step on a large value costs less, and hardly any other step costs as much. */
const LARGE_STEP_WORK = LARGE_VALUE_BYTES / 32;
/** This covers the largest arguments or the largest replies. */
const MAX_LARGE_VALUE_WORK = WORK_PER_LARGE_BYTE * 256 * 1_024 * 1_024;

/** The share of the fixed budget that a unit uses and earns, or needs for one step, before a `deferred` ceiling stops it. */
const DEFERRAL_SHARE = 1 / 4;
/** The limits are compared, and the clock is read, at least this often. */
const CHECK_WORK = 250_000;

const SUBJECT = 'ERR the command, script or transaction';
const RAISE_LIMIT = 'raise work_limit under [redis] in the configuration of every node';

export class OutOfWork extends LimitError {}

/** The unit has made so much progress, or taken so long, that it must run again, with a `fixed` ceiling. */
export class NeedsCeiling extends Error {}

export class Budget implements Meter {
  readonly #limits: BudgetLimits;
  #usedWork = 0;
  /** The limits need no check until `#usedWork` exceeds this. */
  #checkAtWork = 0;
  #earnedWork = 0;
  /** What large values have earned in all, and how much of that is left for large steps. */
  #largeValueWork = 0;
  #largeStepWork = 0;
  #usedBytes = 0;
  #checkAtBytes = 0;
  /** `#usedWork` when the running built-in commands began, or undefined while Lua code runs. */
  #builtInFromWork: number | undefined;
  #isInScript = false;
  #hasScript = false;
  /** The work of the finished built-in commands outside scripts, and of the costliest one in a script. */
  #outsideWork = 0;
  #costliestWork = 0;

  constructor(limits: BudgetLimits) {
    this.#limits = limits;
    this.#checkAtWork = Math.min(limits.maxWork, CHECK_WORK);
    this.#checkAtBytes = Math.min(limits.memoryBytes, limits.spareBytes ?? Infinity);
  }

  get usedWork(): number {
    return this.#usedWork;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Whether the unit has used more than the work that needs no progress. */
  get isBeyondFixedBudget(): boolean {
    return this.#usedWork > this.#limits.maxWork;
  }

  charge(work: number): void {
    if (work >= LARGE_STEP_WORK) this.#earnForLargeStep(work);
    if ((this.#usedWork += work) > this.#checkAtWork) this.#checkWork(work);
  }

  allocate(bytes: number): void {
    if ((this.#usedBytes += bytes) > this.#checkAtBytes) this.#checkMemory();
  }

  /** Reports that the following work is that of a built-in command, or of its reply. */
  enterBuiltIn(isInScript: boolean): void {
    this.#builtInFromWork ??= this.#usedWork;
    this.#isInScript = isInScript;
  }

  /** Reports that a script starts, or continues after a command. */
  enterScript(): void {
    const work = this.#runningWork();
    if (this.#isInScript) this.#costliestWork = Math.max(this.#costliestWork, work);
    else this.#outsideWork += work;
    this.#builtInFromWork = undefined;
    this.#hasScript = true;
  }

  /** Reports an effect, whose encoding has this size, and for which the overlay has copied data. */
  noteChange(sizeBytes: number, copiedBytes = 0): void {
    const workForCopy = Math.ceil(copiedBytes / BYTES_PER_EARNED_WORK);
    this.#earnedWork += WORK_PER_CHANGE + WORK_PER_CHANGED_BYTE * sizeBytes + workForCopy;
    this.allocate(CHANGE_BYTES + sizeBytes + copiedBytes);
  }

  /** Adds work for a step that is certain to end in a change. */
  earn(work: number): void {
    this.#earnedWork += work;
  }

  /** See `Context.noteValue`. */
  noteValue(sizeBytes: number): void {
    if (sizeBytes < LARGE_VALUE_BYTES) return;
    const leftWork = MAX_LARGE_VALUE_WORK - this.#largeValueWork;
    const work = Math.min(WORK_PER_LARGE_BYTE * sizeBytes, leftWork);
    this.#largeValueWork += work;
    this.#largeStepWork += work;
  }

  /** Only large steps can spend what large values earn, so those prolong no other loop. */
  #earnForLargeStep(work: number): void {
    const earnedWork = Math.min(work, this.#largeStepWork);
    this.#largeStepWork -= earnedWork;
    this.#earnedWork += earnedWork;
  }

  #runningWork(): number {
    return this.#usedWork - (this.#builtInFromWork ?? this.#usedWork);
  }

  /** The work that cannot be part of an endless loop. */
  #finiteWork(): number {
    const [running, costliest] = [this.#runningWork(), this.#costliestWork];
    return (
      this.#outsideWork + (this.#isInScript ? Math.max(running, costliest) : running + costliest)
    );
  }

  #checkWork(stepWork: number): void {
    const { maxWork, ceiling } = this.#limits;
    const usedWork = this.#usedWork;
    const earns = ceiling !== undefined && ceiling.kind !== 'lowered';
    const finiteWork = this.#finiteWork();
    // A loop of cheap commands must not get a second attempt for the little that one of them adds.
    const addedWork = finiteWork > DEFERRAL_SHARE * maxWork ? finiteWork : 0;
    const allowedWork = maxWork + (earns ? this.#earnedWork + addedWork : 0);
    if (usedWork > allowedWork) {
      // A step that was rejected has not been done.
      this.#usedWork = allowedWork;
      throw this.#outOfWork(allowedWork);
    }
    this.#checkAtWork = Math.min(allowedWork, usedWork + CHECK_WORK);
    if (ceiling?.kind === 'deferred') {
      const needsAddedWork = usedWork > allowedWork - addedWork;
      if (needsAddedWork) this.#usedWork = allowedWork - addedWork;
      // Built-in commands always end, so they start again only if they outgrow the fixed budget.
      const hasEarnedMuch = this.#hasScript
        ? Math.min(usedWork, this.#earnedWork) > DEFERRAL_SHARE * maxWork
        : usedWork > maxWork;
      // The clock cannot interrupt a step that is charged in advance, such as the removal of a range.
      const isLong = stepWork > DEFERRAL_SHARE * maxWork || ceiling.elapsedMs() > ceiling.timeMs;
      if (needsAddedWork || hasEarnedMuch || isLong) throw new NeedsCeiling();
    } else if (ceiling?.kind === 'fixed' && usedWork > maxWork) {
      const { timeMs } = ceiling;
      if (usedWork <= ceiling.maxWork && ceiling.elapsedMs() <= timeMs) return;
      this.#usedWork = Math.min(usedWork, ceiling.maxWork);
      const advice = this.#hasScript ? 'If it has no endless loop, let' : 'Let';
      throw new OutOfWork(
        `${SUBJECT} did not end within ${timeMs / 1_000} s or ${ceiling.maxWork} units of work, and was discarded. ` +
          `${advice} it handle less data in one call, or ${RAISE_LIMIT}`,
      );
    }
  }

  #outOfWork(allowedWork: number): OutOfWork {
    const start = `${SUBJECT} needs more than ${allowedWork} units of work`;
    const { ceiling } = this.#limits;
    if (
      ceiling?.kind === 'lowered' &&
      this.#earnedWork + this.#finiteWork() > DEFERRAL_SHARE * allowedWork
    ) {
      return new OutOfWork(
        `${start}, and was discarded. This user gets no more than work_limit for a minute, ` +
          'because one of its commands was discarded after a long run. Try again then',
      );
    }
    const cause = ceiling === undefined ? '' : ' while it changes little or nothing';
    const advice = this.#hasScript ? 'Look for an endless loop, read' : 'Read';
    return new OutOfWork(
      `${start}${cause}, and was discarded. ` +
        `${advice} large data in ranges or with the SCAN commands, or ${RAISE_LIMIT}`,
    );
  }

  #checkMemory(): void {
    const { memoryBytes, spareBytes = Infinity } = this.#limits;
    const earnedBytes = BYTES_PER_EARNED_WORK * (this.#earnedWork + this.#largeStepWork);
    this.#checkAtBytes = Math.min(memoryBytes + earnedBytes, spareBytes);
    const isFinite = !this.#hasScript && spareBytes < Infinity;
    const allowedBytes = isFinite ? spareBytes : this.#checkAtBytes;
    if (this.#usedBytes <= allowedBytes) return;
    const start = `${SUBJECT} allocates more than ${allowedBytes} bytes`;
    throw new LimitError(
      allowedBytes < spareBytes
        ? `${start} while it changes little or nothing, and was discarded. Look for an endless loop, or read large data in ranges`
        : `${start}, which is all that the leader's heap and memory can spare, and was discarded. ` +
            'Let it handle less data in one call, or restart the nodes with more memory and a larger heap ' +
            `(${this.#limits.heapSetting ?? renderAdvice(RAISE_HEAP)})`,
    );
  }
}
