/** Repeats the search for queues while a page asks for them, and records how the first ones change. */

import { ALL_DATABASES, type Exchange } from '../../features/redis/key-readers/index.ts';
import { backlogOf } from '../../features/queues/job-queues/index.ts';
import { QueueFinder, type Queue } from '../../features/queues/survey/index.ts';
import type { Point, QueueListing, QueueRow } from './key-listing.ts';
import { previewOf } from './redis-keys.ts';

const SHOWN_QUEUES = 20;
const SHOWN_PARTS = 12;
/** One reading searches for at most this long. The next reading continues the search. */
const SEARCH_MS = 700;
const MAX_STEPS = 250;
/** A longer search is repeated less often, but a new queue must appear within ten seconds. */
const PERIOD_MS = { perStep: 100, perKey: 5, max: 5_000 } as const;
const HISTORY_MS = 600_000;
/** A change is measured over this time, or as much of it as has been recorded. */
const CHANGE_MS = 60_000;

export class QueueTrends {
  readonly #finder: QueueFinder;
  readonly #nowMs: () => number;
  #running: { readonly startMs: number; stepCount: number } | undefined;
  /** When the next search begins. Undefined until the first has ended. */
  #dueMs: number | undefined;
  /** The counts of the shown queues and parts. */
  #series = new Map<string, readonly Point[]>();

  /** `nowMs` returns the Unix time. */
  constructor(exchange: Exchange, nowMs: () => number) {
    this.#finder = new QueueFinder(exchange, { databases: ALL_DATABASES, prefix: '', nowMs });
    this.#nowMs = nowMs;
  }

  /** Calls must not overlap. */
  async read(): Promise<QueueListing> {
    await this.#search();
    const { queues, ...counts } = await this.#finder.read(SHOWN_QUEUES);
    return {
      ...counts,
      isSearching: this.#dueMs === undefined,
      rows: this.#record(queues),
    };
  }

  async #search(): Promise<void> {
    const startMs = this.#nowMs();
    if (startMs < (this.#dueMs ?? startMs)) return;
    const running = (this.#running ??= { startMs, stepCount: 0 });
    for (let count = 0; count < MAX_STEPS && this.#nowMs() - startMs < SEARCH_MS; count++) {
      running.stepCount += 1;
      if (!(await this.#finder.step())) continue;
      const { perStep, perKey, max } = PERIOD_MS;
      const periodMs = running.stepCount * perStep + this.#finder.knownKeyCount * perKey;
      this.#dueMs = running.startMs + Math.min(periodMs, max);
      this.#running = undefined;
      return;
    }
  }

  #record(queues: readonly Queue[]): QueueRow[] {
    const nowMs = Math.round(this.#nowMs());
    const earlier = this.#series;
    this.#series = new Map();
    const extend = (names: readonly unknown[], count: number, keptMs: number) => {
      const id = JSON.stringify(names);
      const kept = earlier.get(id)?.filter(([atMs]) => atMs >= nowMs - keptMs) ?? [];
      const trend: readonly Point[] = [...kept, [nowMs, count]];
      this.#series.set(id, trend);
      const [thenMs, before] = trend.find(([atMs]) => atMs >= nowMs - CHANGE_MS)!;
      return { trend, change: { by: count - before, durationMs: nowMs - thenMs } };
    };
    return queues.map((queue) => {
      const { db, name } = queue;
      const parts = queue.parts.filter(({ state }) => state !== 'bookkeeping');
      return {
        ...queue,
        name: previewOf(name),
        ...extend([db, name], backlogOf(queue), HISTORY_MS),
        partCount: parts.length,
        parts: parts.slice(0, SHOWN_PARTS).map((part) => ({
          ...part,
          name: previewOf(part.name),
          change: extend([db, part.key, part.name], part.count, CHANGE_MS).change,
        })),
      };
    });
  }
}
