/** Cuts a long series of reads into short slices of the event loop, and measures their time. */

import type { Clock, Scheduler } from '../../../core/base/platform/ports/index.ts';
import type { RunRead, WorkerReader } from '../job-queues/index.ts';

const SLICE_MS = 2;
/** A slice that took longer was probably suspended, which costs no CPU time. */
const MAX_COUNTED_MS = 5 * SLICE_MS;
/** The caller parses what it has read only later, so the bytes also end a slice. */
const SLICE_BYTES = 256 * 1_024;
/** Parsing a larger job would take a slice of its own, so it counts as unreadable. */
const MAX_VALUE_BYTES = 1_024 * 1_024;

/** The work must wait for nothing but these slices, or the waiting would count as its time. */
export class Slices {
  readonly #clock: Clock;
  readonly #scheduler: Pick<Scheduler, 'defer'>;
  #earlierMs = 0;
  #startedAtMs: number;
  #sizeBytes = 0;
  #pause: Promise<void> | undefined;

  constructor(clock: Clock, scheduler: Pick<Scheduler, 'defer'>) {
    this.#clock = clock;
    this.#scheduler = scheduler;
    this.#startedAtMs = clock.nowMs();
  }

  get usedMs(): number {
    return this.#earlierMs + Math.min(this.#sliceMs, MAX_COUNTED_MS);
  }

  get #sliceMs(): number {
    return this.#clock.nowMs() - this.#startedAtMs;
  }

  readonly run: RunRead = async (read) => {
    while (
      this.#pause !== undefined ||
      this.#sliceMs >= SLICE_MS ||
      this.#sizeBytes >= SLICE_BYTES
    ) {
      await (this.#pause ??= this.#nextSlice());
      // The first read of a slice runs even if the process was suspended just before it.
      if (this.#sizeBytes === 0) break;
    }
    const result = read();
    this.#sizeBytes += 1 + sizeOf(result);
    return result;
  };

  /** `keys` must read through `run`. The result hides large values. */
  bounded(keys: WorkerReader): WorkerReader {
    return {
      ...keys,
      range: async (...args) =>
        (await keys.range(...args)).filter(({ value }) => isReadable(value)),
      fields: async (...args) =>
        (await keys.fields(...args)).map((value) => (isReadable(value) ? value : '')),
      values: async (key) => (await keys.values(key)).filter(isReadable),
    };
  }

  #nextSlice(): Promise<void> {
    this.#earlierMs = this.usedMs;
    return new Promise((resolve) => {
      this.#scheduler.defer(() => {
        this.#pause = undefined;
        this.#startedAtMs = this.#clock.nowMs();
        this.#sizeBytes = 0;
        resolve();
      });
    });
  }
}

function isReadable(value = ''): boolean {
  return value.length <= MAX_VALUE_BYTES;
}

function sizeOf(result: unknown): number {
  if (typeof result === 'string') return result.length;
  if (Array.isArray(result)) return result.reduce((sum: number, item) => sum + sizeOf(item), 0);
  return typeof result === 'object' && result !== null && 'value' in result
    ? sizeOf(result.value)
    : 0;
}
