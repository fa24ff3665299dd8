/**
 * The work and the memory that one command, script or EXEC may use.
 *
 * An endless loop must end soon, but a script that works off a backlog must finish. Progress tells
 * them apart: every unit starts with a fixed budget, and earns more with each change, up to a ceiling.
 * The fixed budget is counted and not timed, so a busy machine never aborts a harmless script.
 */

import type { Meter } from '../model/command.js';
import { DiscardError } from '../model/errors.js';

export interface BudgetLimits {
  /** What a unit may use without making progress. */
  readonly workUnits: number;
  readonly memoryBytes: number;
  /** Without a ceiling, progress earns no work. */
  readonly ceiling?: Ceiling | undefined;
  /** The memory that the node can spare, which no progress raises. */
  readonly spareBytes?: number | undefined;
}

export type Ceiling =
  /** A unit that earns much work stops early, and runs again with a fixed ceiling. */
  | { readonly kind: 'deferred' }
  /** The unit's user has lost the right to earn work for now. */
  | { readonly kind: 'lowered' }
  | {
      readonly kind: 'fixed';
      readonly workUnits: number;
      readonly timeMs: number;
      readonly elapsedMs: () => number;
    };

/** BullMQ's scripts use up to about 1,300 units for each job that they remove. */
const UNITS_PER_CHANGE = 4_000;
const UNITS_PER_CHANGED_BYTE = 2;
const BYTES_PER_EARNED_UNIT = 2;
/** The memory of an effect and of its slot in the overlay, besides its encoding. */
const CHANGE_BYTES = 200;

/** A value of this size earns work for the steps that handle it whole, such as `cjson.decode`. */
const LARGE_VALUE_BYTES = 256 * 1_024;
const UNITS_PER_LARGE_BYTE = 2;
/** No step on a large value costs less, and hardly any other step costs as much. */
const LARGE_STEP_UNITS = LARGE_VALUE_BYTES / 32;
/** This covers the largest arguments or the largest replies. */
const MAX_LARGE_VALUE_UNITS = UNITS_PER_LARGE_BYTE * 256 * 1_024 * 1_024;

/** The share of the fixed budget that a unit uses, and earns, before a `deferred` ceiling stops it. */
const DEFERRAL_SHARE = 1 / 4;
/** The limits are compared, and the clock is read, at least this often. */
const CHECK_UNITS = 250_000;

const SUBJECT = 'ERR the command, script or transaction';
const RAISE_LIMIT = 'raise work_limit under [redis] in the configuration of every node';

export class OutOfWork extends DiscardError {}

/** The unit has made so much progress that it must run again, with a `fixed` ceiling. */
export class NeedsCeiling extends Error {}

export class Budget implements Meter {
  readonly #limits: BudgetLimits;
  #usedUnits = 0;
  /** The limits need no check until `#usedUnits` exceeds this. */
  #checkAtUnits = 0;
  #earnedUnits = 0;
  /** What large values have earned in all, and how much of that is left for large steps. */
  #largeValueUnits = 0;
  #largeStepUnits = 0;
  #usedBytes = 0;
  #checkAtBytes = 0;

  constructor(limits: BudgetLimits) {
    this.#limits = limits;
    this.#checkAtUnits = Math.min(limits.workUnits, CHECK_UNITS);
    this.#checkAtBytes = Math.min(limits.memoryBytes, limits.spareBytes ?? Infinity);
  }

  get usedUnits(): number {
    return this.#usedUnits;
  }

  /** Whether the unit has used more than the work that needs no progress. */
  get isBeyondFixedBudget(): boolean {
    return this.#usedUnits > this.#limits.workUnits;
  }

  charge(units: number): void {
    if (units >= LARGE_STEP_UNITS) this.#earnForLargeStep(units);
    if ((this.#usedUnits += units) > this.#checkAtUnits) this.#checkWork();
  }

  allocate(bytes: number): void {
    if ((this.#usedBytes += bytes) > this.#checkAtBytes) this.#checkMemory();
  }

  /** Reports an effect, whose encoding has this size, and for which the overlay has copied data. */
  noteChange(sizeBytes: number, copiedBytes = 0): void {
    const unitsForCopy = Math.ceil(copiedBytes / BYTES_PER_EARNED_UNIT);
    this.#earnedUnits += UNITS_PER_CHANGE + UNITS_PER_CHANGED_BYTE * sizeBytes + unitsForCopy;
    this.allocate(CHANGE_BYTES + sizeBytes + copiedBytes);
  }

  /** Adds work for a step that is certain to end in a change. */
  earn(units: number): void {
    this.#earnedUnits += units;
  }

  /** See `Context.noteValue`. */
  noteValue(sizeBytes: number): void {
    if (sizeBytes < LARGE_VALUE_BYTES) return;
    const leftUnits = MAX_LARGE_VALUE_UNITS - this.#largeValueUnits;
    const units = Math.min(UNITS_PER_LARGE_BYTE * sizeBytes, leftUnits);
    this.#largeValueUnits += units;
    this.#largeStepUnits += units;
  }

  /** Only large steps can spend what large values earn, so those prolong no other loop. */
  #earnForLargeStep(units: number): void {
    const earnedUnits = Math.min(units, this.#largeStepUnits);
    this.#largeStepUnits -= earnedUnits;
    this.#earnedUnits += earnedUnits;
  }

  #checkWork(): void {
    const { workUnits, ceiling } = this.#limits;
    const usedUnits = this.#usedUnits;
    const earns = ceiling !== undefined && ceiling.kind !== 'lowered';
    const allowedUnits = workUnits + (earns ? this.#earnedUnits : 0);
    if (usedUnits > allowedUnits) {
      // A step that was rejected has not been done.
      this.#usedUnits = allowedUnits;
      throw this.#outOfWork(allowedUnits);
    }
    this.#checkAtUnits = Math.min(allowedUnits, usedUnits + CHECK_UNITS);
    if (ceiling?.kind === 'deferred') {
      if (Math.min(usedUnits, this.#earnedUnits) > DEFERRAL_SHARE * workUnits)
        throw new NeedsCeiling();
    } else if (ceiling?.kind === 'fixed' && usedUnits > workUnits) {
      const { timeMs } = ceiling;
      if (usedUnits <= ceiling.workUnits && ceiling.elapsedMs() <= timeMs) return;
      throw new OutOfWork(
        `${SUBJECT} did not end within ${timeMs / 1_000} s or ${ceiling.workUnits} units of work, and was discarded. ` +
          `If it has no endless loop, let it handle less data in one call, or ${RAISE_LIMIT}`,
      );
    }
  }

  #outOfWork(allowedUnits: number): OutOfWork {
    const start = `${SUBJECT} needs more than ${allowedUnits} units of work`;
    const { ceiling } = this.#limits;
    if (ceiling?.kind === 'lowered' && this.#earnedUnits > DEFERRAL_SHARE * allowedUnits) {
      return new OutOfWork(
        `${start}, and was discarded. This user gets no more than work_limit for a minute, ` +
          'because one of its commands was discarded after a long run. Try again then',
      );
    }
    const cause = ceiling === undefined ? '' : ' while it changes little or nothing';
    return new OutOfWork(
      `${start}${cause}, and was discarded. ` +
        `Look for an endless loop, read large data in ranges or with the SCAN commands, or ${RAISE_LIMIT}`,
    );
  }

  #checkMemory(): void {
    const { memoryBytes, spareBytes = Infinity } = this.#limits;
    const earnedBytes = BYTES_PER_EARNED_UNIT * (this.#earnedUnits + this.#largeStepUnits);
    const allowedBytes = Math.min(memoryBytes + earnedBytes, spareBytes);
    this.#checkAtBytes = allowedBytes;
    if (this.#usedBytes <= allowedBytes) return;
    const start = `${SUBJECT} allocates more than ${allowedBytes} bytes`;
    throw new DiscardError(
      allowedBytes < spareBytes
        ? `${start} while it changes little or nothing, and was discarded. Look for an endless loop, or read large data in ranges`
        : `${start}, which is all that the leader's heap and memory can spare, and was discarded. ` +
            'Let it handle less data in one call, or restart the nodes with more memory and a larger heap ' +
            '(OMNIKV_NODE_OPTIONS=--max-old-space-size=MEGABYTES)',
    );
  }
}
