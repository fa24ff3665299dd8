/** Carries the jobs of BullMQ and Bull, as their own scripts would add them. */

import { createHash } from 'node:crypto';

import { parsePayload } from '../model/elements.ts';
import type {
  Carrier,
  Job,
  JobFacts,
  JobKeys,
  Obstacle,
  StoredJob,
  Use,
  Write,
} from '../model/carrier.ts';
import { bullQueue } from './queues.ts';

/** Bounds the log entry of one step. */
const MAX_REWRITTEN_JOBS = 20_000;
/** An estimate of how many elements of a list can be compared for the cost of writing one. */
const SCANS_PER_WRITE = 50;

/**
 * Where a job belongs depends on whether the queue is paused, and on the jobs that it has, so the leader
 * must decide that in the same step. The arguments are the prefix of the keys and the library, and then
 * the id, the place and the score or priority of each job, in the order of their priorities.
 */
const ENQUEUE = `
local call, prefix, isMq = redis.call, ARGV[1], ARGV[2] == 'BullMQ'
local list, isPaused = prefix .. 'wait'
if isMq then
  local meta = call('HMGET', prefix .. 'meta', 'paused', 'version')
  local major = tonumber(string.match(meta[2] or '', '^bullmq:(%d+)')) or 0
  isPaused = meta[1] ~= false
  -- BullMQ writes this default with each job, and nothing else tells a new queue from one of Bull.
  call('HSETNX', prefix .. 'meta', 'opts.maxLenEvents', 10000)
  -- Before version 6, resuming renames the list "paused", which would overwrite "wait".
  if isPaused and major < 6 and call('EXISTS', list) == 0 then list = prefix .. 'paused' end
elseif call('EXISTS', prefix .. 'meta-paused') == 1 then
  list = prefix .. 'paused'
end
local ranked, hasDelayed, hasWaiting = {}
for at = 3, #ARGV, 3 do
  local id, place, number = ARGV[at], ARGV[at + 1], ARGV[at + 2]
  if place == 'delayed' then
    hasDelayed = true
    call('ZADD', prefix .. 'delayed', number, id)
  elseif place == 'prioritized' then
    hasWaiting = true
    -- No guard covers a string, and an error here would leave the step half done.
    local count = tonumber(redis.pcall('INCR', prefix .. 'pc')) or 0
    call('ZADD', prefix .. 'prioritized', number * 2 ^ 32 + count % 2 ^ 32, id)
  elseif number == '0' then
    hasWaiting = true
    call('LPUSH', list, id)
  else
    -- The jobs with a priority are at the list's tail, in the order of this index.
    local ahead = math.min(call('ZCOUNT', prefix .. 'priority', 0, number), call('LLEN', list))
    ranked[#ranked + 1] = { id = id, priority = number, ahead = ahead }
  end
end
for _, job in ipairs(ranked) do call('ZADD', prefix .. 'priority', job.priority, job.id) end
-- LINSERT scans the backlog from the head for each job, so it is cheaper to rewrite a short tail once.
local depth = #ranked > 0 and ranked[#ranked].ahead or 0
if depth <= ${MAX_REWRITTEN_JOBS} and depth * ${SCANS_PER_WRITE} < #ranked * (call('LLEN', list) - depth) then
  local tail, at = call('RPOP', list, depth), #ranked
  for ahead = depth, 0, -1 do
    while at > 0 and ranked[at].ahead == ahead do
      call('RPUSH', list, ranked[at].id)
      at = at - 1
    end
    if ahead > 0 then call('RPUSH', list, tail[ahead]) end
  end
else
  for at, job in ipairs(ranked) do
    local next = call('LINDEX', list, -at - job.ahead)
    if next then call('LINSERT', list, 'AFTER', next, job.id) else call('LPUSH', list, job.id) end
  end
end
if hasWaiting and isMq and not isPaused then call('ZADD', prefix .. 'marker', 0, '0') end
if hasDelayed then
  local dueMs = math.floor(call('ZRANGE', prefix .. 'delayed', 0, 0, 'WITHSCORES')[2] / 4096)
  if not isMq then call('PUBLISH', prefix .. 'delayed', dueMs)
  elseif not isPaused then call('ZADD', prefix .. 'marker', dueMs, '1') end
end
`;

const FIELDS = ['name', 'data', 'opts', 'timestamp', 'priority', 'parentKey', 'rjk', 'deid'];
/** A parent in a flow has one of these keys, even when all its children have ended. */
const PARENT_SUFFIXES = [':dependencies', ':processed', ':failed', ':unsuccessful'];
/** The counter under the default prefix, or the time of a worker's last check under any prefix. */
const IDLE_QUEUE = /^(\{?bull\}?:.+):id$|^(.+):stalled-check$/s;

export const BULL: Carrier = {
  takesFrom: 'tail',
  inspect,
  counterOf: ({ name }) => `${name}:id`,
  idleQueueOf(key) {
    const match = IDLE_QUEUE.exec(key);
    return match === null ? undefined : bullQueue(match[1] ?? match[2]!);
  },
  useIn,
  addedAtField: 'timestamp',
  sideKeysOf: ({ queue, id }) => [`${queue.name}:${id}:logs`],
  guardsOf: ({ queue: { name } }) => [
    [`${name}:wait`, 'list'],
    [`${name}:paused`, 'list'],
    [`${name}:meta`, 'hash'],
    ...['delayed', 'prioritized', 'priority', 'marker'].map(
      (word) => [`${name}:${word}`, 'zset'] as const,
    ),
  ],
  enqueue(jobs) {
    const { name, library } = jobs[0]!.queue;
    const sorted = jobs.toSorted((a, b) => a.priority! - b.priority!);
    return [['EVAL', ENQUEUE, '0', `${name}:`, library, ...sorted.flatMap(placeOf)]];
  },
};

function useIn({ key, type, field }: Write): Use | undefined {
  if (type === 'string' && key.includes(':de:')) return { work: key, hasStarted: false };
  return field === 'processedOn' ? { work: workOf(key), hasStarted: true } : undefined;
}

/** The id of a scheduler's job ends with its time, which can shift when the scheduler is added again. */
function workOf(hash: string): string {
  return hash.includes(':repeat:') ? hash.replace(/:\d+$/, '') : hash;
}

function placeOf({ id, store, score, priority = 0 }: Job): string[] {
  return [id, store.name, String(store.state === 'delayed' ? score : priority)];
}

async function inspect({ queue, store, id }: StoredJob, keys: JobKeys): Promise<JobFacts> {
  const key = queue.jobKeyPrefix! + id;
  const [fields, hasChildren] = await Promise.all([
    keys.fields(key, FIELDS),
    keys.has(...PARENT_SUFFIXES.map((suffix) => key + suffix)),
  ]);
  const [name, data, opts, timestamp, priority, parentKey, scheduler, deduplicationId] = fields;
  const options = parsePayload(opts);
  let obstacle: Obstacle | undefined;
  if (timestamp === undefined) obstacle = 'unknownLayout';
  else if (parentKey !== undefined || hasChildren || store.state === 'blocked') obstacle = 'flow';
  else if (scheduler !== undefined || 'repeat' in options) obstacle = 'scheduler';
  else if (deduplicationId !== undefined) obstacle = 'deduplicated';
  // Since version 4, BullMQ has no such index, and a job in its list runs regardless of its priority.
  const isRanked =
    Number(priority) > 0 && (store.type === 'zset' || (await keys.has(`${queue.name}:priority`)));
  const hasCountedId = !options.jobId && /^\d+$/.test(id);
  return {
    identity: createHash('sha1')
      .update(JSON.stringify([key, timestamp, name, data]))
      .digest('base64'),
    obstacle,
    work: hasCountedId ? undefined : workOf(key),
    deduplicationKey: deduplicationId && `${queue.name}:de:${deduplicationId}`,
    hasCountedId,
    priority: isRanked ? Number(priority) : 0,
  };
}
