/** What `omnikv undo` says about jobs, before it asks and after it has carried them. */

import { textOfBytes } from '../../../../core/base/codec/byte-string.ts';
import { adviceOf, OmnikvError } from '../../../../core/base/errors.ts';
import { printableLine } from '../../../../core/base/text.ts';
import { quoteKey, type KeyPlace } from '../../../redis/key-readers/key-piece.ts';
import type {
  Carried,
  Carrying,
  Fate,
  Job,
  JobPreview,
  NewerJob,
  Obstacle,
  QueueForecast,
  QueuePlace,
  SettledJob,
} from '../../undo/index.ts';
import { counted } from '../../../../cli/terminal/counted.ts';
import type { JsonObject, Output } from '../../../../cli/terminal/output.ts';
import { listKeys } from '../render-import.ts';
import { caution } from './render-flushes.ts';

const REASONS: Readonly<Record<Obstacle, string>> = {
  flow: 'part of a flow',
  scheduler: 'created by a scheduler',
  deduplicated: 'deduplicated',
  rateLimited: 'rate-limited',
  idTaken: 'another job has the id',
  unacked: 'held by a worker, which runs it unless it stops',
  otherKeys: 'it has state in keys of unknown meaning',
  unknownLayout: 'stored in an unknown way',
};

const WRONG_RESULT = "a producer that waits for a newer job can get another job's result";
const PREVIEWED_IDS = 10;
const NAMED_IDS = 1_000;

/** Groups items by the queue of their job, in the order of the queues' first items. */
function byQueue<Item extends { readonly job: Job }>(items: readonly Item[]): Item[][] {
  return groupBy(items, ({ job }) => `${job.db} ${job.queue.library} ${job.queue.name}`);
}

function groupBy<Item>(items: readonly Item[], keyOf: (item: Item) => string): Item[][] {
  return [...Map.groupBy(items, keyOf).values()];
}

function nameQueue({ db, queue }: QueuePlace): string {
  return printableLine(
    `${queue.library} queue ${quoteKey(queue.name)}${db === 0 ? '' : ` (database ${db})`}`,
  );
}

function textOf(bytes: string): string {
  return textOfBytes(bytes) ?? bytes;
}

/** An id is the application's text, so it is quoted if it could pass for other words. */
function nameIds(ids: readonly string[], maxCount = PREVIEWED_IDS): string {
  const more = ids.length > maxCount ? ` and ${ids.length - maxCount} more` : '';
  const named = ids.slice(0, maxCount).map((id) => (/^[\w:.@/-]+$/.test(id) ? id : quoteKey(id)));
  return printableLine(named.join(', ') + more);
}

function idsOf(items: readonly { readonly job: Job }[]): string[] {
  return items.map(({ job }) => job.id);
}

function queueToJson({ db, queue }: QueuePlace): JsonObject {
  return { db, library: queue.library, queue: textOf(queue.name) };
}

function countsOf({ returning, repeating, newer }: QueueForecast) {
  const count = (fate: Fate): number => newer.filter((each) => each.fate === fate).length;
  const running = count('running');
  return {
    returning: returning.length,
    mayRunAgain: repeating.length,
    newer: newer.length - running,
    keepable: count('carried'),
    running,
  };
}

export function forecastToJson({ queues, omission }: JobPreview): JsonObject {
  return {
    queues: queues.map((each) => ({
      ...queueToJson(each),
      ...countsOf(each),
      clashingIds: each.clashing.map(({ id }) => textOf(id)),
      repeatingIds: each.repeating.map(({ id }) => textOf(id)),
      reusedIds: Array.from(each.reusedIds, textOf),
      reissuedIds: each.reissuedIds ?? null,
      unknown: [...each.unknown],
    })),
    hasUnknownJobs: omission !== undefined || queues.some(({ unknown }) => unknown.size > 0),
  };
}

/** The newer jobs that can be carried are kept, are the subject of the next question, or leave. */
type Choice = 'kept' | 'offered' | 'leave';

export function noteForecast(output: Output, preview: JobPreview, choice: Choice): void {
  const { queues, hasQueues, mayKeepJobs, omission } = preview;
  for (const queue of queues) {
    output.note(`${nameQueue(queue)}: ${summaryOf(queue, preview, choice)}`);
    for (const left of mayKeepJobs ? leftOf(queue.newer) : [])
      output.note(
        `  cannot be kept (${REASONS[left[0]!.fate as Obstacle]}): ${nameIds(idsOf(left))}`,
      );
    noteRisks(output, queue, preview);
    noteReissued(output, queue, choice);
  }
  if (omission !== undefined)
    output.note(`it is unknown which jobs later flushes have removed, because ${omission}`);
  else if (hasQueues && queues.length === 0)
    output.note('the job queues have no unfinished job, before or after');
  noteUnrecognised(output, preview.unrecognised);
}

function summaryOf(
  queue: QueueForecast,
  { isAfterFlush, mayKeepJobs }: JobPreview,
  choice: Choice,
): string {
  const { returning, mayRunAgain, newer, keepable, running } = countsOf(queue);
  const bounded = (field: 'newer' | 'mayRunAgain', count: number, one: string, many = one) => {
    if (!queue.unknown.has(field)) return counted(count, one, many);
    return `an unknown number ${many}${count > 0 ? ` (at least ${count})` : ''}`;
  };
  const leaving = choice === 'leave' ? newer : newer - keepable;
  const parts = [
    isAfterFlush
      ? counted(returning, 'job returns', 'jobs return')
      : counted(returning, 'job stays', 'jobs stay'),
    choice === 'kept' && counted(keepable, 'newer one is kept', 'newer ones are kept'),
    choice === 'offered' && `${counted(keepable, 'newer one')} can be kept`,
    bounded('newer', leaving, 'leaves without running', 'leave without running'),
    bounded('mayRunAgain', mayRunAgain, 'may run again'),
    running > 0 &&
      `${counted(running, 'newer one is', 'newer ones are')} running and cannot be retried`,
  ];
  const isHinted = choice === 'leave' && mayKeepJobs && keepable > 0;
  return parts.filter(Boolean).join(', ') + (isHinted ? `; --keep-jobs keeps ${keepable}` : '');
}

function noteRisks(output: Output, queue: QueueForecast, { isAfterFlush }: JobPreview): void {
  const warn = (risk: string, ids: readonly string[], maxCount?: number): void => {
    if (ids.length > 0)
      caution(output, `in the ${nameQueue(queue)}, ${risk}: ${nameIds(ids, maxCount)}`);
  };
  const repeats = queue.repeating.filter(({ store }) => isAfterFlush && store.state !== 'running');
  const repeatedIds = new Set(repeats.map(({ id }) => id));
  warn('jobs that return were added again after the flush, and may run twice', [...repeatedIds]);
  warn(
    `${WRONG_RESULT}, because these ids can be used twice`,
    [...queue.reusedIds].filter((id) => !repeatedIds.has(id)),
  );
  warn(
    'stop the workers first, because running jobs have the ids of restored ones, and could overwrite them',
    queue.clashing.map(({ id }) => id),
    NAMED_IDS,
  );
  if (queue.unknown.has('reusedIds') || queue.unknown.has('mayRunAgain'))
    output.note(
      '  the log does not show every job since the flush, so it is unknown which other ids were used again',
    );
}

/** The carrying raises the counter, but only some seconds after the undo has set it back. */
function noteReissued(output: Output, queue: QueueForecast, choice: Choice): void {
  if (queue.reissuedIds === undefined) return;
  const { first, last } = queue.reissuedIds;
  const cause = `the next jobs get the ${first === last ? `id ${first}` : `ids ${first} to ${last}`} again`;
  if (choice === 'kept') output.note(`  until this command has ended, ${cause}`);
  else {
    const condition = choice === 'offered' ? ' until the newer ones are carried' : '';
    caution(output, `in the ${nameQueue(queue)}, ${WRONG_RESULT}, because ${cause}${condition}`);
  }
}

/** Groups the jobs that cannot be carried by their reason. */
function leftOf<Item extends NewerJob>(rows: readonly Item[]): Item[][] {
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
  output.note(`if these keys of no known job library hold jobs, those jobs will not run: ${named}`);
}

export function noteCarrying(output: Output, pending: readonly NewerJob[]): void {
  for (const jobs of byQueue(pending))
    output.note(`${nameQueue(jobs[0]!.job)}: ${counted(jobs.length, 'job')} to carry`);
}

export function describeFailures(failures: Carried['failures']): OmnikvError {
  const reasons = groupBy(failures, ({ error }) => error.message).map(
    (each) => `for the ${each.map(nameQueue).join(' and the ')}, ${each[0]!.error.message}`,
  );
  const cause = failures[0]!.error;
  return new OmnikvError('OMNIKV_OPERATIONS_FAILED', reasons.join('; '), {
    suggestions: adviceOf(cause),
    cause,
  });
}

/** Prints the result of the carrying, and returns it as JSON, which names every job. */
export function renderCarried(
  output: Output,
  { jobs, earlierCount, failures }: Carried,
  { plan, repeating, hasAllRepeats }: Carrying,
): JsonObject {
  const withFate = (fate: Fate): SettledJob[] => jobs.filter((job) => job.fate === fate);
  const [carried, running] = [withFate('carried'), withFate('running')];
  if (jobs.length + failures.length === 0) output.line('there was no newer job to keep');
  for (const each of byQueue(carried)) {
    const ids = each.filter(({ job }) => job.hasCountedId).map(({ newId }) => newId);
    const range = ids.length > 1 ? `ids ${ids[0]} to ${ids.at(-1)}` : `id ${ids[0]}`;
    const renamed = ids.length === 0 ? '' : `, with the new ${range}`;
    output.line(
      `carried ${counted(each.length, 'newer job')} into the ${nameQueue(each[0]!.job)}${renamed}`,
    );
  }
  if (earlierCount > 0) output.line(`an earlier run had carried ${earlierCount} of them`);
  const name = (title: string, each: readonly { job: Job }[], reason = ''): void =>
    output.line(
      `${title} the ${nameQueue(each[0]!.job)}${reason}: ${nameIds(idsOf(each), NAMED_IDS)}`,
    );
  for (const each of byQueue(jobs).flatMap(leftOf))
    name('not carried into', each, ` (${REASONS[each[0]!.fate as Obstacle]})`);
  for (const each of byQueue(running))
    name('not carried into', each, ' (running, and may have finished)');
  for (const each of byQueue(repeating.map((job) => ({ job })))) name('may run again in', each);
  if (!hasAllRepeats)
    output.line('it is unknown which other restored jobs have run since the flush');
  const toJson = ({ job, source }: SettledJob) => ({
    ...queueToJson(job),
    id: textOf(job.id),
    before: plan.sources[source]!.index,
  });
  return {
    carried: carried.map((each) => ({ ...toJson(each), newId: textOf(each.newId) })),
    left: jobs
      .filter(({ fate }) => fate in REASONS)
      .map((each) => ({ ...toJson(each), reason: each.fate })),
    running: running.map(toJson),
    mayRunAgain: repeating.map((job) => ({ ...queueToJson(job), id: textOf(job.id) })),
    unknown: hasAllRepeats ? [] : ['mayRunAgain'],
  };
}
