/**
 * Writes the jobs of a plan into the cluster, each exactly once (G95).
 *
 * The cluster stores a record of the position in the plan. One transaction writes a batch of jobs and moves
 * the position past them, and the leader discards it unless the record is still the one that the command has
 * read. So the command may die at any step, a reply may be lost, and two commands may run at once.
 */

import * as z from 'zod/mini';
import type { ByteString } from '../../base/codec/byte-string.js';
import { OmnikvError } from '../../base/errors.js';
import { HIDDEN } from '../../logic/redis-commands/batch/hidden-commands.js';
import type { Arguments } from '../../logic/redis-commands/model/command.js';
import type { Client } from '../../runtime/client/index.js';
import {
  accepted,
  bytesIn,
  clusterExchange,
  errorOfRejection,
  RejectionError,
  runWrites,
  unitOf,
  type Answer,
} from '../redis-transfer/index.js';
import type { Guard } from './libraries/job.js';
import { carrierOf, hashOf } from './list-jobs.js';
import type { CarryingPlan, PlannedJob } from './plan-carrying.js';

const PROGRESS = z.object({
  digest: z.string(),
  /** For each counter of the plan, the first of the ids that are reserved for the carried jobs. */
  firstIds: z.array(z.int()),
  /** The jobs of the plan below this position are dealt with. */
  position: z.int(),
  /** The positions of the jobs that were left out, because a key that they need was in use. */
  blocked: z.array(z.tuple([z.int(), z.enum(['idTaken', 'unknownLayout'])])),
});

type Progress = z.infer<typeof PROGRESS>;

export interface SettledJob extends PlannedJob {
  /** The id that the job has in the restored queue, if it is carried. */
  readonly newId: ByteString;
}

export interface Carried {
  /** The outcome for each job of the plan. */
  readonly jobs: readonly SettledJob[];
  /** How many of them earlier runs had carried when this one began. */
  readonly earlierCount: number;
}

const FEATURE = '--keep-jobs';
const BATCH_JOBS = 200;
const BATCH_BYTES = 256 * 1_024;

/** Returns the stored record, which is empty at first. Throws OMNIKV_UPGRADE_PENDING if the leader is too old. */
export async function readProgress(client: Client, id: string): Promise<string> {
  const [answer] = await clusterExchange(client, {})(0, [HIDDEN.readProgress.encode([id])]);
  return accepted(HIDDEN.readProgress, answer, FEATURE);
}

/** Returns the jobs that a record leaves to be carried. */
export function jobsToCarry(plan: CarryingPlan, record: string): PlannedJob[] {
  const position = record === '' ? 0 : parseProgress(record, plan).position;
  return plan.jobs.slice(position).filter(({ fate }) => fate === 'carried');
}

/** `id` is that of the undo's replacement. */
export async function carryJobs(
  client: Client,
  id: string,
  plan: CarryingPlan,
  {
    batchJobs = BATCH_JOBS,
    onProgress,
  }: { batchJobs?: number; onProgress?: (share: number) => void } = {},
): Promise<Carried> {
  let record = await readProgress(client, id);
  const firstPosition = record === '' ? 0 : parseProgress(record, plan).position;
  /** Continues from whichever record the cluster has afterwards. */
  const advance = async (next: Progress, { db, guards, commands }: Step): Promise<void> => {
    const text = JSON.stringify(next);
    const first = HIDDEN.advanceProgress.encode([id, record, text, ...guards.flat()]);
    const [answer] = await runWrites(client, [unitOf(db, [first, ...commands], true)], {});
    const isConflict = answer instanceof RejectionError && answer.code === 'CONFLICT';
    if (!isConflict) check(answer);
    record = isConflict ? await readProgress(client, id) : text;
  };
  if (record === '') {
    const firstIds = await reserveIds(client, plan);
    await advance(
      { digest: plan.digest, firstIds, position: 0, blocked: [] },
      { db: 0, guards: [], commands: [] },
    );
  }
  const jobs = withNewIds(plan, parseProgress(record, plan).firstIds);
  for (;;) {
    const progress = parseProgress(record, plan);
    onProgress?.(progress.position / Math.max(1, jobs.length));
    if (progress.position === jobs.length) {
      for (const [at, fate] of progress.blocked) jobs[at] = { ...jobs[at]!, fate };
      const earlier = jobs.slice(0, firstPosition).filter(({ fate }) => fate === 'carried');
      return { jobs, earlierCount: earlier.length };
    }
    const { next, step } = await nextStep(client, jobs, progress, batchJobs);
    await advance(next, step);
  }
}

interface Step {
  readonly db: number;
  readonly guards: readonly Guard[];
  readonly commands: readonly Arguments[];
}

function parseProgress(record: string, { digest }: CarryingPlan): Progress {
  const progress = PROGRESS.safeParse(JSON.parse(record)).data;
  if (progress?.digest === digest) return progress;
  throw new OmnikvError(
    'OMNIKV_OPERATIONS_FAILED',
    'an earlier run has found other jobs in the archive',
    {
      suggestions: ['Use the release of omnikv that began to carry them.'],
    },
  );
}

/**
 * Raises each counter above its highest earlier value, and by the number of jobs that need an id. A counter
 * only rises, so a command that dies before it has recorded the result merely leaves ids unused.
 */
async function reserveIds(client: Client, plan: CarryingPlan): Promise<number[]> {
  const counts = plan.counters.map(() => 0);
  for (const at of counterPositionsOf(plan)) if (at !== undefined) counts[at]! += 1;
  const change = async (amounts: readonly number[]): Promise<number[]> => {
    const units = plan.counters.map(({ db, key }, at) =>
      unitOf(db, [['INCRBY', key, String(amounts[at])]], true),
    );
    return (await runWrites(client, units, {})).map((answer) => Number(check(answer)));
  };
  const current = await change(plan.counters.map(() => 0));
  const ends = await change(
    plan.counters.map(({ value }, at) => Math.max(0, value - current[at]!) + counts[at]!),
  );
  return ends.map((end, at) => end - counts[at]! + 1);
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
  batchJobs: number,
): Promise<{ next: Progress; step: Step }> {
  const { db, queue } = jobs[progress.position]!.job;
  const batch = new Map<number, SettledJob>();
  let { position } = progress;
  for (let sizeBytes = 0; position < jobs.length; position++) {
    const each = jobs[position]!;
    if (each.job.queue !== queue || batch.size === batchJobs || sizeBytes >= BATCH_BYTES) break;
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
  return { next: { ...progress, position, blocked }, step };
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

function commandsOf(batch: readonly SettledJob[]): Arguments[] {
  if (batch.length === 0) return [];
  const { queue } = batch[0]!.job;
  const { enqueue, counterOf } = carrierOf(queue);
  const commands: Arguments[] = [];
  for (const { keys, newId } of batch) {
    for (const { suffix, command, words, ttlMs } of keys) {
      const key = hashOf({ queue, id: newId })! + suffix;
      if (suffix !== '') commands.push(['DEL', key]);
      commands.push([command, key].concat(words));
      if (ttlMs !== undefined) commands.push(['PEXPIRE', key, String(Math.max(1, ttlMs))]);
    }
  }
  const lastId = batch.findLast(({ job }) => job.hasCountedId === true)?.newId;
  if (lastId !== undefined) commands.push(['EVAL', RAISE_COUNTER, '1', counterOf!(queue), lastId]);
  return commands.concat(enqueue(batch.map(({ job, newId }) => ({ ...job, id: newId }))));
}

/** Throws for a rejection, also for one among the replies of a transaction. */
function check(answer: Answer | undefined): Answer | undefined {
  const replies = Array.isArray(answer) ? (answer as readonly Answer[]) : [answer];
  const rejection = replies.find((each) => each instanceof RejectionError);
  if (rejection !== undefined)
    throw errorOfRejection('the leader has rejected a write of the jobs', rejection);
  return answer;
}
