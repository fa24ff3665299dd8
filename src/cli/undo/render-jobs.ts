/** What `omnikv undo` says about jobs, before it asks and after it has carried them. */

import { textOfBytes } from '../../core/base/codec/byte-string.js';
import { printable } from '../../core/base/text.js';
import { quoteKey, type KeyPlace } from '../../core/tools/redis-transfer/key-piece.js';
import type {
  Fate,
  Forecast,
  Job,
  NewerJob,
  Obstacle,
  SettledJob,
} from '../../core/tools/undo/index.js';
import { counted } from '../terminal/counted.js';
import type { JsonObject, Output } from '../terminal/output.js';
import { listKeys } from '../views/render-import.js';
import { caution } from './render-flushes.js';

const REASONS: Readonly<Record<Obstacle, string>> = {
  flow: 'part of a flow',
  scheduler: 'created by a scheduler',
  deduplicated: 'deduplicated',
  rateLimited: 'rate-limited',
  idTaken: 'another job has the id',
  unacked: 'held by a worker, which runs it unless it stops',
  unknownLayout: 'stored in an unknown way',
};

const PREVIEWED_IDS = 10;
const NAMED_IDS = 1_000;

/** Groups items by the queue of their job, in the order of the queues' first items. */
function byQueue<Item extends { readonly job: Job }>(items: readonly Item[]): Item[][] {
  return groupBy(items, ({ job }) => `${job.db} ${job.queue.library} ${job.queue.name}`);
}

function groupBy<Item>(items: readonly Item[], keyOf: (item: Item) => string): Item[][] {
  const groups = new Map<string, Item[]>();
  for (const item of items)
    if (!groups.get(keyOf(item))?.push(item)) groups.set(keyOf(item), [item]);
  return [...groups.values()];
}

function nameQueue({ db, queue }: Job): string {
  return printable(
    `${queue.library} queue ${quoteKey(queue.name)}${db === 0 ? '' : ` (database ${db})`}`,
  );
}

function textOf(bytes: string): string {
  return textOfBytes(bytes) ?? bytes;
}

function nameIds(items: readonly { readonly job: Job }[], maxCount: number): string {
  const more = items.length > maxCount ? ` and ${items.length - maxCount} more` : '';
  return printable(
    items
      .slice(0, maxCount)
      .map(({ job }) => textOf(job.id))
      .join(', ') + more,
  );
}

function queueToJson({ db, queue }: Job): JsonObject {
  return { db, library: queue.library, queue: textOf(queue.name) };
}

interface Row {
  readonly job: Job;
  readonly fate: Fate | 'returning' | 'repeating';
}

function rowsOf({ returning, repeating, newer }: Forecast): Row[][] {
  return byQueue<Row>([
    ...returning.map((job) => ({ job, fate: 'returning' as const })),
    ...repeating.map((job) => ({ job, fate: 'repeating' as const })),
    ...newer,
  ]);
}

function countsOf(rows: readonly Row[]) {
  const count = (fate: Row['fate']): number => rows.filter((row) => row.fate === fate).length;
  const [returning, mayRunAgain, running] = [
    count('returning'),
    count('repeating'),
    count('running'),
  ];
  const newer = rows.length - returning - mayRunAgain - running;
  return { returning, mayRunAgain, newer, keepable: count('carried'), running };
}

export function forecastToJson(forecast: Forecast): JsonObject[] {
  return rowsOf(forecast).map((rows) => {
    const clashing = forecast.clashing.filter((job) => nameQueue(job) === nameQueue(rows[0]!.job));
    return {
      ...queueToJson(rows[0]!.job),
      ...countsOf(rows),
      clashingIds: clashing.map(({ id }) => textOf(id)),
    };
  });
}

interface Circumstances {
  /** The jobs that can be carried are kept, could be kept, or leave in any case. */
  readonly newerJobs: 'kept' | 'offered' | 'leave';
  /** Without a flush, the restored jobs that no worker has started are still in their queue. */
  readonly isAfterFlush: boolean;
}

export function noteForecast(
  output: Output,
  forecast: Forecast,
  { newerJobs, isAfterFlush }: Circumstances,
): void {
  for (const rows of rowsOf(forecast)) {
    const { returning, mayRunAgain, newer, keepable, running } = countsOf(rows);
    const keptCount = newerJobs === 'kept' ? keepable : 0;
    const parts = [
      isAfterFlush
        ? counted(returning, 'job returns', 'jobs return')
        : counted(returning, 'job stays', 'jobs stay'),
      ...(newerJobs === 'kept'
        ? [counted(keptCount, 'newer one is kept', 'newer ones are kept')]
        : []),
      counted(newer - keptCount, 'leaves without running', 'leave without running'),
      `${mayRunAgain} may run again`,
    ];
    output.note(`${nameQueue(rows[0]!.job)}: ${parts.join(', ')}`);
    if (running > 0)
      output.note(
        `  ${counted(running, 'newer job has started, and is', 'newer jobs have started, and are')} not retried after the undo`,
      );
    if (newerJobs === 'offered' && keepable > 0)
      output.note(`  --keep-jobs keeps ${keepable} of those that leave`);
    for (const left of newerJobs === 'leave' ? [] : leftOf(rows))
      output.note(
        `  cannot be kept (${REASONS[left[0]!.fate as Obstacle]}): ${nameIds(left, PREVIEWED_IDS)}`,
      );
  }
  const clashing = byQueue(forecast.clashing.map((job) => ({ job })));
  for (const jobs of clashing) {
    caution(
      output,
      `in the ${nameQueue(jobs[0]!.job)}, running jobs have the ids of restored ones, and could overwrite them: ${nameIds(jobs, NAMED_IDS)}`,
    );
  }
  if (clashing.length > 0)
    output.note('pause or stop those workers first, and let their jobs finish');
}

/** Groups the jobs that cannot be carried by their reason. */
function leftOf<Item extends Row>(rows: readonly Item[]): Item[][] {
  return groupBy(
    rows.filter(({ fate }) => fate in REASONS),
    ({ fate }) => fate,
  );
}

/** Another library may keep its jobs in these lists, sorted sets and streams. */
export function noteUnrecognised(output: Output, keys: readonly KeyPlace[]): void {
  if (keys.length === 0) return;
  const distinct = [...new Map(keys.map((each) => [`${each.db} ${each.key}`, each])).values()];
  const named = listKeys(
    { count: distinct.length, named: distinct.slice(0, PREVIEWED_IDS) },
    'key',
  );
  output.note(`of no known job library, so any newer jobs leave without running from ${named}`);
}

export function noteCarrying(output: Output, pending: readonly NewerJob[]): void {
  for (const jobs of byQueue(pending))
    output.note(`${nameQueue(jobs[0]!.job)}: ${counted(jobs.length, 'job')} to carry`);
}

interface Outcome {
  readonly jobs: readonly SettledJob[];
  readonly earlierCount: number;
  /** The jobs that were running at the flush. */
  readonly repeating: readonly Job[];
  /** For each source of the jobs, the entry that has removed them. */
  readonly indexes: readonly number[];
}

/** Prints the result of the carrying, and returns it as JSON, which names every job. */
export function renderCarried(
  output: Output,
  { jobs, earlierCount, repeating, indexes }: Outcome,
): JsonObject {
  const withFate = (fate: Fate): SettledJob[] => jobs.filter((job) => job.fate === fate);
  const [carried, running] = [withFate('carried'), withFate('running')];
  const earlier = earlierCount > 0 ? ` (${earlierCount} of them in an earlier run)` : '';
  output.line(
    carried.length === 0
      ? 'there was no newer job to carry'
      : `carried ${counted(carried.length, 'newer job')}${earlier}`,
  );
  for (const each of byQueue(carried)) {
    const ids = each.filter(({ job }) => job.hasCountedId).map(({ newId }) => newId);
    const range = ids.length > 1 ? `ids ${ids[0]} to ${ids.at(-1)}` : `id ${ids[0]}`;
    const renamed = ids.length === 0 ? '' : `, with the new ${range} (--json maps them)`;
    output.line(`  ${nameQueue(each[0]!.job)}: ${counted(each.length, 'job')}${renamed}`);
  }
  const name = (title: string, groups: readonly (readonly { job: Job; fate?: Fate }[])[]): void => {
    if (groups.length > 0) output.line(title);
    for (const each of groups) {
      const { job, fate = 'running' } = each[0]!;
      const reason = fate in REASONS ? ` (${REASONS[fate as Obstacle]})` : '';
      output.line(`  ${nameQueue(job)}${reason}: ${nameIds(each, NAMED_IDS)}`);
    }
  };
  name('not carried:', byQueue(jobs).flatMap(leftOf));
  name('not carried, because they were running and may have finished:', byQueue(running));
  name(
    'restored as running, so their library retries or fails them:',
    byQueue(repeating.map((job) => ({ job }))),
  );
  const toJson = ({ job, source }: SettledJob) => ({
    ...queueToJson(job),
    id: textOf(job.id),
    before: indexes[source]!,
  });
  return {
    carried: carried.map((each) => ({ ...toJson(each), newId: textOf(each.newId) })),
    left: jobs
      .filter(({ fate }) => fate in REASONS)
      .map((each) => ({ ...toJson(each), reason: each.fate })),
    running: running.map(toJson),
    mayRunAgain: repeating.map((job) => ({ ...queueToJson(job), id: textOf(job.id) })),
  };
}
