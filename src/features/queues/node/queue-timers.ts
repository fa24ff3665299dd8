/** Measures how long a queue has been in trouble. The record carries each time to the next leader. */

import type { Outcomes } from '../job-queues/index.ts';
import type { WorkerRecord } from './worker-record.ts';

export interface Moment {
  /** Monotonic. */
  readonly nowMs: number;
  /** The Unix time. */
  readonly wallMs: number;
}

/** What one reading has found. */
export interface Observation {
  /** The queue has due jobs, and none was taken since the last reading. */
  readonly isIdle: boolean;
  /** The queue is idle and has had a worker, which now neither holds a job nor can be pausing. */
  readonly isAbandoned: boolean;
  readonly outcomes: Outcomes | undefined;
  readonly oldestAgeMs: number | null;
}

export interface TroubleTimes {
  readonly idleMs: number;
  readonly abandonedMs: number;
  /** The time from the first to the last failure since a job has succeeded. Null if that is unknown. */
  readonly failingMs: number | null;
}

/** Shorter troubles are common, and each change of the record is a write. */
const RECORDED_AFTER_MS = 30_000;
/** A new leader watches a queue for this long before it believes the record, because the queue may have recovered. */
const CONFIRMATION_MS = 10_000;
/** A series of failures ends after this long without a further one. */
const FAILURE_GAP_MS = 3_600_000;

export class QueueTimers {
  readonly #createdAtMs: number;
  readonly #idle: Timer;
  readonly #abandoned: Timer;
  readonly #failing: Timer;
  #outcomes: Outcomes | undefined;
  #failedAtMs: number;
  #failingMs = 0;

  /** Continues the times that the record has for the queue. */
  constructor(digest: string, record: WorkerRecord, moment: Moment, first: Observation) {
    // The record is out of date if the last leader was not scraped, but no queue is idle for longer than its jobs wait.
    const maxIdleMs = first.oldestAgeMs ?? Infinity;
    this.#idle = new Timer(`i${digest}`).resume(record, moment, maxIdleMs);
    this.#abandoned = new Timer(`a${digest}`).resume(record, moment, maxIdleMs);
    this.#failing = new Timer(`f${digest}`).resume(record, moment, Infinity);
    this.#outcomes = first.outcomes;
    this.#createdAtMs = this.#failedAtMs = moment.nowMs;
  }

  update(seen: Observation, record: WorkerRecord, moment: Moment): TroubleTimes {
    const idleMs = this.#idle.update(seen.isIdle, record, moment);
    const abandonedMs = this.#abandoned.update(seen.isAbandoned, record, moment);
    const failingMs = this.#updateFailing(seen.outcomes, record, moment);
    const watchedMs = moment.nowMs - this.#createdAtMs;
    const maxMs = watchedMs >= CONFIRMATION_MS ? Infinity : watchedMs;
    return {
      idleMs: Math.min(idleMs, maxMs),
      abandonedMs: Math.min(abandonedMs, maxMs),
      failingMs: failingMs && Math.min(failingMs, maxMs),
    };
  }

  #updateFailing(
    outcomes: Outcomes | undefined,
    record: WorkerRecord,
    moment: Moment,
  ): number | null {
    const isNew = (kind: keyof Outcomes) =>
      outcomes?.[kind] !== undefined && outcomes[kind] !== this.#outcomes?.[kind];
    const [hasSucceeded, hasFailed] = [isNew('success'), isNew('failure')];
    this.#outcomes = outcomes;
    const goesOn = this.#failing.isRunning && moment.nowMs - this.#failedAtMs < FAILURE_GAP_MS;
    const isFailing = outcomes !== undefined && !hasSucceeded && (hasFailed || goesOn);
    const elapsedMs = this.#failing.update(isFailing, record, moment);
    if (hasFailed) this.#failedAtMs = moment.nowMs;
    if (hasFailed || !isFailing) this.#failingMs = elapsedMs;
    return outcomes === undefined ? null : this.#failingMs;
  }
}

class Timer {
  readonly #id: string;
  #start: Moment | undefined;

  constructor(id: string) {
    this.#id = id;
  }

  get isRunning(): boolean {
    return this.#start !== undefined;
  }

  resume(record: WorkerRecord, { nowMs, wallMs }: Moment, maxMs: number): this {
    const startMs = record.startOf(this.#id);
    if (startMs === undefined) return this;
    // The last leader's clock may be ahead.
    const elapsedMs = Math.max(0, Math.min(wallMs - startMs, maxMs));
    this.#start = { nowMs: nowMs - elapsedMs, wallMs: wallMs - elapsedMs };
    return this;
  }

  /** Returns how long the condition has held. */
  update(holds: boolean, record: WorkerRecord, moment: Moment): number {
    this.#start = holds ? (this.#start ?? moment) : undefined;
    const elapsedMs = moment.nowMs - (this.#start ?? moment).nowMs;
    record.noteStart(this.#id, elapsedMs >= RECORDED_AFTER_MS ? this.#start?.wallMs : undefined);
    return elapsedMs;
  }
}
