/**
 * Reads the figures of the overview and the tree of prefixes. Only the requests of a visible page
 * advance the survey of the keys and the search for queues,
 * so a closed page costs the cluster nothing.
 */

import type { ByteString } from '../../core/base/codec/byte-string.ts';
import {
  ALL_DATABASES,
  DatabaseReader,
  type Exchange,
} from '../../features/redis/key-readers/index.ts';
import { KeySurvey } from '../../features/queues/survey/index.ts';
import { walkKeys } from '../../features/redis/key-readers/measure-keys.ts';
import type { OverviewFigures, Point, PrefixTree, SurveyState } from './key-listing.ts';
import { QueueTrends } from './queue-trends.ts';
import { previewOf } from './redis-keys.ts';

/** All open pages share one reading of each kind in this time. */
const INTERVAL_MS = 900;
/**
 * How many steps of the key survey one request runs. A step covers about 1,000 keys. Requests run
 * more steps until the first tree of keys is complete, because the user has nothing to see before.
 */
const STEPS = { paced: 3, firstTree: 60 } as const;
const MIN_SURVEY_INTERVAL_MS = 5_000;
const HISTORY_MS = 600_000;
const TOP_COUNT = 30;
const SHOWN_COUNT = 8;

export class Workload {
  readonly #exchange: Exchange;
  readonly #nowMs: () => number;
  readonly #queues: QueueTrends;
  #running: ReturnType<typeof beginSurvey> | undefined;
  #complete: ReturnType<typeof beginSurvey> | undefined;
  #latencies: readonly Point[] = [];
  readonly #advance = this.#shared((stepCount: number) => this.#survey(stepCount));
  readonly overview = this.#shared(async (): Promise<OverviewFigures> => {
    return { ...(await this.#readSlowLog()), queues: await this.#queues.read() };
  });

  /** `nowMs` returns the Unix time. */
  constructor(exchange: Exchange, nowMs: () => number) {
    this.#exchange = exchange;
    this.#nowMs = nowMs;
    this.#queues = new QueueTrends(exchange, nowMs);
  }

  /** `toggled` names rows as `DB PREFIX`. A database is open at first, and a prefix is closed. */
  async tree(toggled: readonly string[]): Promise<PrefixTree> {
    const { sums, survey } = await this.#advance(this.#complete ? STEPS.paced : STEPS.firstTree);
    return {
      survey,
      rows: sums.rows(({ db, prefix }) => toggled.includes(`${db} ${prefix}`) !== (prefix === '')),
    };
  }

  async #survey(stepCount: number): Promise<{ sums: KeySurvey; survey: SurveyState }> {
    if (this.#nowMs() - (this.#complete?.atMs ?? -Infinity) >= MIN_SURVEY_INTERVAL_MS)
      this.#running ??= beginSurvey(this.#exchange, this.#nowMs());
    for (let count = 0; count < stepCount && this.#running !== undefined; count++) {
      const running = this.#running;
      const step = await running.steps.next().catch((error: unknown) => {
        // A generator that has thrown looks finished, and its sums must not count as complete.
        this.#running = undefined;
        throw error;
      });
      if (step.done === true) [this.#complete, this.#running] = [running, undefined];
      else for (const key of step.value) running.sums.add(key);
    }
    const { sums, atMs } = (this.#complete ?? this.#running)!;
    return {
      sums,
      survey: { atMs, keyCount: sums.keyCount, isComplete: this.#complete !== undefined },
    };
  }

  /** This read also measures the latency. */
  async #readSlowLog(): Promise<Omit<OverviewFigures, 'queues'>> {
    const reader = new DatabaseReader(this.#exchange, 0);
    const startMs = this.#nowMs();
    const slow = await reader.call<[number, number, number, ByteString[]][]>(
      'SLOWLOG',
      'GET',
      String(SHOWN_COUNT),
    );
    this.#latencies = this.#extended(this.#latencies, this.#nowMs() - startMs);
    const slowLog = slow.map(([id, seconds, microseconds, args]) => ({
      id,
      atMs: seconds * 1_000,
      durationMs: microseconds / 1_000,
      args: args.map((bytes) => previewOf(bytes)),
    }));
    return { slowLog, latencies: this.#latencies };
  }

  #extended(points: readonly Point[], value: number): readonly Point[] {
    const nowMs = Math.round(this.#nowMs());
    return [...points.filter(([atMs]) => atMs > nowMs - HISTORY_MS), [nowMs, value]];
  }

  /** Calls share a result while it is pending, and for `INTERVAL_MS` afterwards. */
  #shared<Args extends unknown[], Result>(read: (...args: Args) => Promise<Result>) {
    let result: Promise<Result>;
    let dueMs = -Infinity;
    return (...args: Args): Promise<Result> => {
      if (this.#nowMs() < dueMs) return result;
      dueMs = Infinity;
      result = read(...args).finally(() => (dueMs = this.#nowMs() + INTERVAL_MS));
      return result;
    };
  }
}

function beginSurvey(exchange: Exchange, atMs: number) {
  return { atMs, sums: new KeySurvey(TOP_COUNT), steps: walkKeys(exchange, ALL_DATABASES, '') };
}
