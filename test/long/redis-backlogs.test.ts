/** The scripts of job queues work off 500,000 jobs, and KEYS lists their keys, without an election. */

import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from 'vitest';

import { startCluster, type TestCluster } from '../../src/lab/testing/index.ts';
import { pace } from '../support/until.ts';

const JOB_COUNT = 500_000;
const FILL_COUNT = 10_000;
const DATA = JSON.stringify('x'.repeat(298));
const TIMEOUT = { timeout: 600_000 };

/** `npm run test:release` installs the libraries in that package, which has no types here. */
const { Queue, Worker } = createRequire(join(import.meta.dirname, '../redis-clients/'))('bullmq');

/** This is what Laravel's worker runs before every pop. */
const PROMOTE_DUE_JOBS = `
  local due = redis.call('zrangebyscore', KEYS[1], '-inf', ARGV[1])
  if next(due) ~= nil then
    redis.call('zremrangebyrank', KEYS[1], 0, #due - 1)
    for first = 1, #due, 100 do
      local last = math.min(first + 99, #due)
      redis.call('rpush', KEYS[2], unpack(due, first, last))
      for _ = first, last do redis.call('rpush', KEYS[3], 1) end
    end
  end
  return due`;

let cluster: TestCluster;
let redis: Redis;
let firstElectionCount: number;

function electionCount(): number {
  const dir = join(cluster.dir, 'logs');
  const logs = readdirSync(dir).map((name) => readFileSync(join(dir, name), 'utf8'));
  return logs.join('').split('"event":"became-leader"').length - 1;
}

beforeAll(async () => {
  cluster = await startCluster({ redis: true });
  redis = new Redis(cluster.redisUrl!);
});
afterEach(async () => {
  expect(electionCount()).toBe(firstElectionCount);
  await redis.flushall();
}, TIMEOUT.timeout);
afterAll(async () => {
  redis.disconnect();
  await cluster.close();
});

/** Runs the Lua statements for each `id`, which is much faster than adding jobs through a library. */
async function fill(statements: string): Promise<void> {
  const script = `for id = tonumber(ARGV[1]), ARGV[1] + ${FILL_COUNT - 1} do ${statements} end`;
  for (let id = 1; id <= JOB_COUNT; id += FILL_COUNT) await redis.eval(script, 0, id, DATA);
  firstElectionCount = electionCount();
  expect(firstElectionCount).toBeGreaterThan(0);
}

async function queueOf(state: 'wait' | 'completed') {
  const add = state === 'wait' ? "'LPUSH', 'bull:mail:wait'" : "'ZADD', 'bull:mail:completed', id";
  await fill(`redis.call('HSET', 'bull:mail:' .. id, 'name', 'send', 'data', ARGV[2], 'timestamp', id)
    redis.call(${add}, id)`);
  await redis.set('bull:mail:id', JOB_COUNT);
  const queue = new Queue('mail', { connection: { url: cluster.redisUrl } });
  onTestFinished(() => queue.close());
  return queue;
}

it('a script like that of Laravel promotes and returns all due jobs', TIMEOUT, async () => {
  await fill("redis.call('ZADD', 'delayed', id, id .. ARGV[2])");
  await redis.zadd('delayed', 2 * JOB_COUNT, 'later');
  const due = await redis.eval(PROMOTE_DUE_JOBS, 3, 'delayed', 'jobs', 'notify', JOB_COUNT);
  expect((due as string[]).length).toBe(JOB_COUNT);
  expect([await redis.llen('jobs'), await redis.zcard('delayed')]).toEqual([JOB_COUNT, 1]);
});

it('BullMQ drains a queue', TIMEOUT, async () => {
  const queue = await queueOf('wait');
  await queue.drain();
  expect(await queue.getWaitingCount()).toBe(0);
  expect(await redis.dbsize()).toBeLessThan(10);
});

it('BullMQ completes a job that removes the surplus of completed ones', TIMEOUT, async () => {
  const queue = await queueOf('completed');
  const job = await queue.add('send', {});
  const options = { connection: { url: cluster.redisUrl }, removeOnComplete: { count: 1_000 } };
  const worker = new Worker('mail', () => Promise.resolve(), options);
  await new Promise((resolve, reject) => {
    worker.on('completed', resolve).on('failed', (_: unknown, error: Error) => reject(error));
  }).finally(() => worker.close());
  expect([await job.getState(), await queue.getCompletedCount()]).toEqual(['completed', 1_000]);
});

it('BullMQ cleans half of a queue, and obliterates the rest', TIMEOUT, async () => {
  const queue = await queueOf('completed');
  expect((await queue.clean(0, JOB_COUNT / 2, 'completed')).length).toBe(JOB_COUNT / 2);
  await queue.obliterate();
  expect(await redis.dbsize()).toBe(0);
});

it(
  'KEYS lists a million keys in one read, while one is renamed and others expire',
  TIMEOUT,
  async () => {
    await fill("redis.call('MSET', 'page:' .. id, 1, 'view:' .. id, 1)");
    await redis.set('job:0', 1);
    const other = redis.duplicate();
    onTestFinished(() => other.disconnect());
    const state = { isListing: true };
    const renaming = (async () => {
      for (let n = 0; state.isListing; n++) {
        await other
          .multi()
          .rename(`job:${n}`, `job:${n + 1}`)
          .set(`brief:${n}`, 1, 'PX', 50)
          .exec();
        await pace();
      }
    })();
    try {
      for (let i = 0; i < 3; i++) expect(await redis.keys('job:*')).toHaveLength(1);
      const all = await redis.keys('*');
      expect(all.filter((key) => !key.startsWith('brief:'))).toHaveLength(2 * JOB_COUNT + 1);
    } finally {
      state.isListing = false;
      await renaming;
    }
  },
);
