/**
 * Measures the job queues for the leader's metrics. Only a scrape starts a reading, so the watch costs
 * nothing while the node is not scraped. It reads the applied state directly, which neither the
 * statistics of Redis nor eviction count as a use of a key.
 */

import { AssertionError } from '../../../core/base/assert.ts';
import type { Clock, Logger, Scheduler, Timer } from '../../../core/base/platform/ports/index.ts';
import { workerKeys } from '../job-queues/index.ts';
import { expectationOf } from '../../../core/store/kv/expectations.ts';
import type { KvStateMachine } from '../../../core/store/kv/index.ts';
import type { Replica } from '../../../core/node/replica/replica.ts';
import type { ExpectationWriter } from '../../redis/node/expectation-writer.ts';
import type { Exposition } from '../../../core/node/server/exposition.ts';
import { KnownQueues, type Reading } from './known-queues.ts';
import { measureQueue, type QueueFigures } from './measure-queue.ts';
import { chooseNamed, writeQueueMetrics } from './queue-metrics.ts';
import { Slices } from './slices.ts';
import { WorkerRecord } from './worker-record.ts';

export interface QueueWatchOptions {
  readonly stateMachine: Pick<KvStateMachine, 'store'>;
  readonly isServing: () => boolean;
  readonly watchCommands: Replica['watchCommands'];
  readonly expectations: Pick<ExpectationWriter, 'write'>;
  readonly showsNames: boolean;
  readonly clock: Clock;
  readonly wallMs: () => number;
  readonly scheduler: Scheduler;
  readonly logger: Pick<Logger, 'warn'>;
}

/** The watch ends this long after the last scrape. */
const LAPSE_MS = 600_000;
/** However often the node is scraped, the readings take at most this share of its time. */
const MAX_SHARE = 0.01;
/** If a reading takes longer, the scrape gets the previous one. */
const SCRAPE_WAIT_MS = 1_000;
/** An empty queue keeps its series for this long, unless a worker uses it. */
const DRAINED_MS = 3_600_000;
/** A status omits older figures. */
const CURRENT_MS = 120_000;
const MAX_READ_ELEMENTS = 1_000;

export class QueueWatch {
  readonly #options: QueueWatchOptions;
  /** Undefined while the watch is off. */
  #known: KnownQueues | undefined;
  #figures: readonly QueueFigures[] = [];
  #named: readonly QueueFigures[] = [];
  #readAtMs = -Infinity;
  #nextReadingAtMs = -Infinity;
  #reading: Promise<void> | undefined;
  #lapse: Timer | undefined;

  constructor(options: QueueWatchOptions) {
    this.#options = options;
  }

  /** Undefined unless this node leads and has been scraped lately. */
  get stuckCount(): number | undefined {
    const { clock, isServing } = this.#options;
    if (clock.nowMs() - this.#readAtMs > CURRENT_MS || !isServing()) return undefined;
    return this.#figures.filter(({ isStuck }) => isStuck).length;
  }

  /** Call this before each `writeMetrics`. */
  async refresh(): Promise<void> {
    const { clock, scheduler, isServing, watchCommands } = this.#options;
    if (!isServing()) {
      this.stop();
      return;
    }
    const known = (this.#known ??= new KnownQueues(this.#options.stateMachine));
    watchCommands(known.onEvent);
    this.#lapse?.cancel();
    this.#lapse = scheduler.after(LAPSE_MS, () => this.stop());
    if (clock.nowMs() >= this.#nextReadingAtMs)
      this.#reading ??= this.#read(known)
        .catch((error: unknown) => this.#giveUp(error))
        .finally(() => (this.#reading = undefined));
    let timer: Timer | undefined;
    const timeout = new Promise<void>(
      (resolve) => (timer = scheduler.after(SCRAPE_WAIT_MS, resolve)),
    );
    await Promise.race([this.#reading, timeout]);
    timer?.cancel();
  }

  writeMetrics(out: Exposition): void {
    writeQueueMetrics(out, this.#figures, this.#named);
  }

  stop(): void {
    this.#options.watchCommands(undefined);
    this.#lapse?.cancel();
    this.#known = undefined;
    this.#figures = this.#named = [];
    this.#readAtMs = -Infinity;
  }

  /** Any application can have written what a reading parses, so a failure must not stop the node. */
  #giveUp(error: unknown): void {
    if (error instanceof AssertionError) throw error;
    this.#options.logger.warn('queues-not-read', { error });
    this.stop();
  }

  async #read(known: KnownQueues): Promise<void> {
    const { stateMachine, clock, scheduler, wallMs, expectations, showsNames } = this.#options;
    const startedAtMs = clock.nowMs();
    const slices = new Slices(clock, scheduler);
    const reading: Reading = {
      slices,
      record: new WorkerRecord(expectationOf(stateMachine, 'workers')),
      keysOf: (db) => slices.bounded(workerKeys(stateMachine, db, slices.run, MAX_READ_ELEMENTS)),
    };
    await known.search(reading);
    const figures: QueueFigures[] = [];
    for (const each of known.all) {
      const nowMs = clock.nowMs();
      figures.push(await measureQueue(each, reading, { nowMs, wallMs: wallMs() }));
      if (nowMs - each.seenAtMs! >= DRAINED_MS) known.forget(each);
    }
    const digests = new Set(known.all.map(({ digest }) => digest));
    const record = await slices.run(() => reading.record.format(digests));
    this.#nextReadingAtMs = startedAtMs + slices.usedMs / MAX_SHARE;
    if (known !== this.#known || !this.#options.isServing()) return;
    this.#figures = figures;
    this.#named = showsNames ? chooseNamed(figures, this.#named) : [];
    this.#readAtMs = clock.nowMs();
    expectations.write('workers', record);
  }
}
