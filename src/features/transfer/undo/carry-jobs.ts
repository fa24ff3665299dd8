/**
 * Writes the jobs of a plan into the cluster, each exactly once (G95).
 *
 * The cluster stores a record of the plan's pending jobs. One transaction writes a batch of jobs and removes
 * them from the record, and the leader discards it unless the record is still the one that the command has
 * read. So the command may die at any step, a reply may be lost, and two commands may run at once.
 */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import type { OmnikvError } from '../../../core/base/errors.ts';
import { HIDDEN } from '../../redis/engine/batch/hidden-commands.ts';
import type { Arguments } from '../../redis/engine/model/command.ts';
import type { Client } from '../../../core/client/index.ts';
import {
  bytesIn,
  clusterExchange,
  errorOfRejection,
  RejectionError,
  runWrites,
  unitOf,
  type Answer,
} from '../../redis/key-readers/index.ts';
import { carrierOf, type Guard } from '../../queues/job-queues/index.ts';
import {
  isPending,
  parseProgress,
  readProgress,
  settle,
  UNRESERVED,
  type Progress,
} from './carrying-progress.ts';
import { hashOf, queueIdOf, type QueuePlace } from './list-jobs.ts';
import type { CarryingPlan, PlannedJob } from './plan-carrying.ts';

export interface SettledJob extends PlannedJob {
  /** The id that the job has in the restored queue, if it is carried. */
  readonly newId: ByteString;
}

export interface QueueFailure extends QueuePlace {
  readonly error: OmnikvError;
}

export interface Carried {
  /** The outcome for each job of the plan, except those that a failure has left for a later run. */
  readonly jobs: readonly SettledJob[];
  /** How many of them earlier runs had carried when this one began. */
  readonly earlierCount: number;
  readonly failures: readonly QueueFailure[];
}

interface Step {
  readonly db: number;
  readonly guards: readonly Guard[];
  readonly commands: readonly Arguments[];
}

const BATCH_JOBS = 200;
const BATCH_BYTES = 256 * 1_024;
/** A step that exceeds the work limit has occupied the leader for long, so few should be tried. */
const SHRINK_FACTOR = 8;

/** `id` is that of the undo's replacement. A queue whose writes are rejected does not stop the others. */
export async function carryJobs(
  client: Client,
  id: string,
  plan: CarryingPlan,
  {
    batchJobs = BATCH_JOBS,
    onProgress,
  }: { batchJobs?: number; onProgress?: ((share: number) => void) | undefined } = {},
): Promise<Carried> {
  let record = await readProgress(client, id);
  const first = parseProgress(record, plan);
  let progress = first;
  /** Writes one step with its progress. After a conflict or a rejection, it reloads the progress. */
  const advance = async (next: Progress, { db, guards, commands }: Step) => {
    const text = JSON.stringify(next);
    const head = HIDDEN.advanceProgress.encode([id, record, text, ...guards.flat()]);
    const [answer] = await runWrites(client, [unitOf(db, [head, ...commands], true)], {});
    const isDiscarded = answer instanceof RejectionError;
    record = isDiscarded ? await readProgress(client, id) : text;
    progress = parseProgress(record, plan);
    return isDiscarded && answer.code === 'CONFLICT' ? undefined : answer;
  };
  const counters = counterPositionsOf(plan);
  const reserved = await reserveIds(client, plan, counters, first);
  const isNew = (at: number): boolean =>
    progress.firstIds[at] === UNRESERVED && typeof reserved.get(at) === 'number';
  while (reserved.keys().some(isNew)) {
    const firstIds = progress.firstIds.map((old, at) =>
      isNew(at) ? Number(reserved.get(at)) : old,
    );
    check(await advance({ ...progress, firstIds }, { db: 0, guards: [], commands: [] }));
  }
  const failures = new Map<string, QueueFailure>();
  const fail = ({ db, queue }: QueuePlace, error: OmnikvError): void =>
    void failures.set(queueIdOf({ db, queue }), { db, queue, error });
  for (const [at, counter] of plan.counters.entries())
    if (progress.firstIds[at] === UNRESERVED) fail(counter, reserved.get(at) as OmnikvError);
  // A queue can belong to Bull in one source and to BullMQ in another, with the same counter.
  for (const [at, counter] of counters.entries())
    if (counter !== undefined && progress.firstIds[counter] === UNRESERVED)
      fail(plan.jobs[at]!.job, reserved.get(counter) as OmnikvError);
  const jobs = withNewIds(plan, progress.firstIds);
  const batchSizes = new Map<string, number>();
  for (const [at, { job }] of jobs.entries()) {
    const queueId = queueIdOf(job);
    // All later jobs of a failed queue wait too, so that they keep their order.
    while (isPending(progress, at) && !failures.has(queueId)) {
      onProgress?.(at / jobs.length);
      const maxCount = batchSizes.get(queueId) ?? batchJobs;
      const { next, step, count } = await nextStep(client, jobs, progress, { from: at, maxCount });
      const answer = await advance(next, step);
      const error = errorIn(answer);
      if (answer instanceof RejectionError && count > 1)
        batchSizes.set(queueId, Math.ceil(count / SHRINK_FACTOR));
      else if (error !== undefined) fail(job, error);
    }
  }
  return { ...outcomeOf(plan, first, progress), failures: [...failures.values()] };
}

function outcomeOf(plan: CarryingPlan, first: Progress, last: Progress): Omit<Carried, 'failures'> {
  const jobs = withNewIds(plan, last.firstIds);
  for (const [at, each] of jobs.slice(0, last.formerCount ?? 0).entries())
    if (each.losesState) jobs[at] = { ...each, fate: 'carried' };
  for (const [at, fate] of last.blocked) jobs[at] = { ...jobs[at]!, fate };
  return {
    jobs: jobs.filter(({ fate }, at) => fate !== 'carried' || !isPending(last, at)),
    earlierCount: jobs.filter(({ fate }, at) => fate === 'carried' && !isPending(first, at)).length,
  };
}

/**
 * Raises each counter without reserved ids above its highest earlier value, and by the number of jobs that
 * need an id. Returns the first id by the counter's position. A counter only rises, so a command that dies
 * before it has recorded the result merely leaves ids unused.
 */
async function reserveIds(
  client: Client,
  { counters }: CarryingPlan,
  counterOfJob: readonly (number | undefined)[],
  { firstIds }: Progress,
): Promise<Map<number, number | OmnikvError>> {
  const counts = counters.map(() => 0);
  for (const at of counterOfJob) if (at !== undefined) counts[at]! += 1;
  const results = new Map<number, number | OmnikvError>();
  const raise = async (amounts: readonly (readonly [at: number, amount: number])[]) => {
    const units = amounts.map(([at, amount]) =>
      unitOf(counters[at]!.db, [['INCRBY', counters[at]!.key, String(amount)]], true),
    );
    return (await runWrites(client, units, {})).flatMap((answer, rank) => {
      const [at, error] = [amounts[rank]![0], errorIn(answer)];
      if (error !== undefined) results.set(at, error);
      return error === undefined ? [{ at, value: Number(answer) }] : [];
    });
  };
  const current = await raise(
    firstIds.flatMap((id, at) => (id === UNRESERVED ? [[at, 0] as const] : [])),
  );
  const ends = await raise(
    current.map(({ at, value }) => [at, Math.max(0, counters[at]!.value - value) + counts[at]!]),
  );
  for (const { at, value } of ends) results.set(at, value - counts[at]! + 1);
  return results;
}

/** Returns for each job the position of the counter that gives it a new id, if it gets one. */
function counterPositionsOf({ jobs, counters }: CarryingPlan): (number | undefined)[] {
  const positions = new Map(counters.map(({ db, key }, at) => [`${db} ${key}`, at]));
  return jobs.map(({ job: { db, queue, hasCountedId }, fate }) =>
    fate === 'carried' && hasCountedId === true
      ? positions.get(`${db} ${carrierOf(queue).counterOf!(queue)}`)
      : undefined,
  );
}

function withNewIds(plan: CarryingPlan, firstIds: readonly number[]): SettledJob[] {
  const nextIds = [...firstIds];
  return counterPositionsOf(plan).map((counter, at) => {
    const planned = plan.jobs[at]!;
    return {
      ...planned,
      newId: counter === undefined ? planned.job.id : String(nextIds[counter]!++),
    };
  });
}

/** Takes the next jobs of one queue, and leaves out those that would overwrite a key or meet the wrong type. */
async function nextStep(
  client: Client,
  jobs: readonly SettledJob[],
  progress: Progress,
  { from, maxCount }: { readonly from: number; readonly maxCount: number },
): Promise<{ next: Progress; step: Step; count: number }> {
  const { db, queue } = jobs[from]!.job;
  const batch = new Map<number, SettledJob>();
  let position = from;
  for (let sizeBytes = 0; isPending(progress, position); position++) {
    const each = jobs[position]!;
    if (each.job.queue !== queue || batch.size === maxCount || sizeBytes >= BATCH_BYTES) break;
    if (each.fate !== 'carried') continue;
    batch.set(position, each);
    sizeBytes += each.job.element.length + bytesIn(each.keys);
  }
  const keys = [...new Set([...batch.values()].flatMap(guardsOf).map(([key]) => key))];
  const answers = await clusterExchange(client, {})(
    db,
    keys.map((key) => ['TYPE', key]),
  );
  const types = new Map(keys.map((key, at) => [key, check(answers[at])]));
  const blocked = [...progress.blocked];
  const guards = new Map<ByteString, Guard[1]>();
  for (const [at, each] of batch) {
    const needed = guardsOf(each);
    const violated = needed.find(
      ([key, type]) => ![type, 'none'].includes(types.get(key) as string),
    );
    if (violated !== undefined) {
      blocked.push([at, violated[1] === 'none' ? 'idTaken' : 'unknownLayout']);
      batch.delete(at);
      continue;
    }
    for (const [key, type] of needed) {
      guards.set(key, type);
      // Bull accepts a number as a custom id, which another job of the batch may have been given.
      if (type === 'none') types.set(key, 'hash');
    }
  }
  const step = { db, guards: [...guards], commands: commandsOf([...batch.values()]) };
  return { next: { ...settle(progress, from, position), blocked }, step, count: batch.size };
}

function guardsOf({ job, newId }: SettledJob): Guard[] {
  const hash = hashOf({ queue: job.queue, id: newId });
  return [
    ...(hash === undefined ? [] : [[hash, 'none'] as const]),
    ...carrierOf(job.queue).guardsOf(job),
  ];
}

/** Raises a counter to an id. A flush during the carrying resets it, and a producer would then reuse the id. */
const RAISE_COUNTER = `if tonumber(redis.call('GET', KEYS[1]) or 0) < tonumber(ARGV[1]) then redis.call('SET', KEYS[1], ARGV[1]) end`;

/** Writes a key unless it exists. The arguments are its TTL or 0, a command, and that command's values. */
const CREATE_KEY = `
if redis.call('EXISTS', KEYS[1]) == 1 then return end
redis.call(ARGV[2], KEYS[1], unpack(ARGV, 3))
if ARGV[1] ~= '0' then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end`;

function commandsOf(batch: readonly SettledJob[]): Arguments[] {
  if (batch.length === 0) return [];
  const { queue } = batch[0]!.job;
  const { enqueue, counterOf } = carrierOf(queue);
  const commands: Arguments[] = [];
  for (const { job, keys, newId } of batch) {
    const [oldHash = '', hash = ''] = [hashOf(job), hashOf({ queue, id: newId })];
    for (const { key: oldKey, command, words, ttlMs, isForeign } of keys) {
      if (isForeign === true) {
        commands.push(['EVAL', CREATE_KEY, '1', oldKey, String(ttlMs ?? 0), command, ...words]);
        continue;
      }
      const key = oldKey.startsWith(oldHash) ? hash + oldKey.slice(oldHash.length) : oldKey;
      if (key !== hash) commands.push(['DEL', key]);
      commands.push([command, key].concat(words));
      if (ttlMs !== undefined) commands.push(['PEXPIRE', key, String(Math.max(1, ttlMs))]);
    }
  }
  const lastId = batch.findLast(({ job }) => job.hasCountedId === true)?.newId;
  if (lastId !== undefined) commands.push(['EVAL', RAISE_COUNTER, '1', counterOf!(queue), lastId]);
  return commands.concat(enqueue(batch.map(({ job, newId }) => ({ ...job, id: newId }))));
}

/** Also finds a rejection among the replies of a transaction. */
function errorIn(answer: Answer | undefined): OmnikvError | undefined {
  const replies = Array.isArray(answer) ? (answer as readonly Answer[]) : [answer];
  const rejection = replies.find((each) => each instanceof RejectionError);
  return rejection && errorOfRejection('the leader has rejected a write of the jobs', rejection);
}

function check(answer: Answer | undefined): Answer | undefined {
  const error = errorIn(answer);
  if (error !== undefined) throw error;
  return answer;
}
