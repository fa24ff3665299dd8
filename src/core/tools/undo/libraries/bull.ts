/** Carries the jobs of BullMQ and Bull, as their own scripts would add them. */

import { createHash } from 'node:crypto';

import { parsePayload } from '../../job-queues/index.js';
import type { Carrier, Job, JobFacts, JobKeys, Obstacle, StoredJob } from './job.js';

/**
 * Where a job belongs depends on whether the queue is paused, and on the jobs that it has, so the leader
 * must decide that in the same step. The arguments are the prefix of the keys and the library, and then
 * the id, the place and the score or priority of each job.
 */
const ENQUEUE = `
local call, prefix, isMq = redis.call, ARGV[1], ARGV[2] == 'BullMQ'
local list, isPaused = prefix .. 'wait'
if isMq then
  local meta = call('HMGET', prefix .. 'meta', 'paused', 'version')
  local major = tonumber(string.match(meta[2] or '', '^bullmq:(%d+)')) or 0
  isPaused = meta[1] ~= false
  -- Before version 6, resuming renames the list "paused", which would overwrite "wait".
  if isPaused and major < 6 and call('EXISTS', list) == 0 then list = prefix .. 'paused' end
elseif call('EXISTS', prefix .. 'meta-paused') == 1 then
  list = prefix .. 'paused'
end
local hasDelayed, hasWaiting
for at = 3, #ARGV, 3 do
  local id, place, number = ARGV[at], ARGV[at + 1], ARGV[at + 2]
  if place == 'delayed' then
    hasDelayed = true
    call('ZADD', prefix .. 'delayed', number, id)
  elseif place == 'prioritized' then
    hasWaiting = true
    call('ZADD', prefix .. 'prioritized', number * 2 ^ 32 + call('INCR', prefix .. 'pc') % 2 ^ 32, id)
  elseif number == '0' then
    hasWaiting = true
    call('LPUSH', list, id)
  else
    -- The jobs with a priority are at the list's tail, in the order of this index.
    local ahead = call('ZCOUNT', prefix .. 'priority', 0, number)
    local next = call('LINDEX', list, -1 - ahead)
    call('ZADD', prefix .. 'priority', number, id)
    if next then call('LINSERT', list, 'AFTER', next, id) else call('LPUSH', list, id) end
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

export const BULL: Carrier = {
  takesFrom: 'tail',
  inspect,
  counterOf: ({ name }) => `${name}:id`,
  suffixes: [':logs'],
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
    return [['EVAL', ENQUEUE, '0', `${name}:`, library, ...jobs.flatMap(placeOf)]];
  },
};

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
  return {
    identity: createHash('sha1')
      .update(JSON.stringify([key, timestamp, name, data]))
      .digest('base64'),
    obstacle,
    hasCountedId: !options.jobId && /^\d+$/.test(id),
    priority: isRanked ? Number(priority) : 0,
  };
}
