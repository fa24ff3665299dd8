/**
 * BullMQ and counters run while the leader and the archiver are killed, a member is replaced and a
 * client runs FLUSHALL. Restored clusters must hold what the clients had been told at each moment.
 */

import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { startCluster, type TestCluster } from '../../src/lab/testing/index.ts';
import { ArchiverProcess } from '../support/archiver-process.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until, wallClockMs } from '../support/until.ts';

/** `npm run test:release` installs the libraries in that package, which has no types here. */
const { Queue, Worker } = createRequire(join(import.meta.dirname, '../redis-clients/'))('bullmq');

/** Each of these values needs several entries, and its command also increments a counter. */
const LARGE_BYTES = 1_200_000;

/** A client that makes one numbered write after another, and notes when each began and ended. */
class Sequence {
  readonly calledAtMs: number[] = [];
  readonly toldAtMs: number[] = [];
  readonly #running: Promise<void>;
  #isStopped = false;

  constructor(write: (n: number) => Promise<unknown>, pauseMs: number) {
    this.#running = (async () => {
      while (!this.#isStopped) {
        await write(this.calledAtMs.push(wallClockMs()));
        this.toldAtMs.push(wallClockMs());
        await sleep(pauseMs);
      }
    })();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  /** A write that was in flight at the moment may be included or not. */
  expectCount(count: unknown, atMs: number): void {
    expect(Number(count)).toBeGreaterThanOrEqual(countBefore(this.toldAtMs, atMs));
    expect(Number(count)).toBeLessThanOrEqual(countBefore(this.calledAtMs, atMs));
  }
}

function countBefore(timesMs: readonly number[], atMs: number): number {
  return timesMs.filter((timeMs) => timeMs < atMs).length;
}

const root = mkdtempSync(join(tmpdir(), 'omnikv-test-'));
const [archive, copy] = [join(root, 'archive'), join(root, 'copy')];
let cluster: TestCluster;
let archiver: ArchiverProcess;
let sequences: Record<'native' | 'redis' | 'large' | 'jobs', Sequence>;
/** When the worker began each job, and when it was told that the job is completed. */
const work = { calledAtMs: [] as number[], toldAtMs: [] as number[] };
const moments: number[] = [];
let copiedAtMs: number;
let beforeFlush: Awaited<ReturnType<typeof contentOf>>;

/** Lets every client make progress, and returns a whole second in that time. */
async function nextMoment(): Promise<number> {
  const counts = Object.values(sequences).map((each) => [each, each.toldAtMs.length + 1] as const);
  await until(() => counts.every(([each, count]) => each.toldAtMs.length >= count), 'progress');
  const atMs = Math.ceil(wallClockMs() / 1_000) * 1_000;
  await until(() => wallClockMs() > atMs, 'the next second');
  return atMs;
}

async function contentOf(redis: Redis) {
  const [native, counter, large, jobs] = await redis.mget(
    'native',
    'counter',
    'large',
    'bull:mail:id',
  );
  const waiting = await redis.lrange('bull:mail:wait', 0, -1);
  const active = await redis.lrange('bull:mail:active', 0, -1);
  const completed = await redis.zrange('bull:mail:completed', '0', '-1');
  const value = await redis.get('value');
  const isWhole = value === (large === null ? null : large!.padEnd(LARGE_BYTES, '.'));
  return { native, counter, large, jobs, waiting, active, completed, isWhole };
}

beforeAll(async () => {
  cluster = await startCluster({ redis: true });
  archiver = new ArchiverProcess(archive, ['--dir', cluster.dir]);
  await archiver.upToDate();
  const kv = await cluster.connect();
  const connection = { url: cluster.redisUrl };
  const [redis, bulk] = [new Redis(cluster.redisUrl!), new Redis(cluster.redisUrl!)];
  const queue = new Queue('mail', { connection });
  const worker = new Worker('mail', async () => await work.calledAtMs.push(wallClockMs()), {
    connection,
  });
  worker.on('completed', () => work.toldAtMs.push(wallClockMs()));
  const writeLarge = (n: number) =>
    bulk.multi().incr('large').set('value', String(n).padEnd(LARGE_BYTES, '.')).exec();
  sequences = {
    native: new Sequence(() => kv.increment('native', 1n, { deadlineMs: 60_000 }), 2),
    redis: new Sequence(() => redis.incr('counter'), 2),
    large: new Sequence(writeLarge, 900),
    jobs: new Sequence((n) => queue.add('send', { n }), 10),
  };
  moments.push(await nextMoment());
  await cluster.crash('leader');
  moments.push(await nextMoment());
  await cluster.recover();
  await archiver.stop('SIGKILL');
  moments.push(await nextMoment());
  archiver = new ArchiverProcess(archive, ['--dir', cluster.dir]);
  await archiver.upToDate();
  await cluster.replace('leader');
  copiedAtMs = await nextMoment();
  await archiver.passed(copiedAtMs);
  cpSync(archive, copy, { recursive: true });
  moments.push(await nextMoment());
  await Promise.all(Object.values(sequences).map((each) => each.stop()));
  await Promise.all([worker.close(), queue.close()]);
  beforeFlush = await contentOf(redis);
  await redis.flushall();
  await redis.set('counter', 'after the flush');
  for (const client of [redis, bulk]) client.disconnect();
  await archiver.passed(wallClockMs());
}, 180_000);

afterAll(async () => {
  await archiver.stop();
  await cluster.close();
  rmSync(root, { recursive: true, force: true });
});

async function restore(directory: string, ...flags: string[]) {
  const restored = new TempCluster();
  onTestFinished(() => restored.dispose());
  await restored.ok('restore', directory, '--nodes', '1', ...flags);
  await restored.ok('start');
  await restored.ok('start', 'redis');
  const redis = new Redis(restored.path('run', 'redis.sock'));
  const content = await contentOf(redis).finally(() => redis.disconnect());
  await restored.ok('stop');
  return content;
}

function expectMoment(content: typeof beforeFlush, atMs: number): void {
  sequences.native.expectCount(content.native, atMs);
  sequences.redis.expectCount(content.counter, atMs);
  sequences.large.expectCount(content.large, atMs);
  sequences.jobs.expectCount(content.jobs, atMs);
  expect(content.completed.length).toBeGreaterThanOrEqual(countBefore(work.toldAtMs, atMs));
  expect(content.completed.length).toBeLessThanOrEqual(countBefore(work.calledAtMs, atMs));
  expectConsistent(content);
}

/** No command is half applied: each job is in exactly one state, and a value fits its counter. */
function expectConsistent({ jobs, waiting, active, completed, isWhole }: typeof beforeFlush): void {
  const ids = [...waiting, ...active, ...completed].map(Number).sort((a, b) => a - b);
  expect(ids).toEqual(Array.from({ length: Number(jobs) }, (_, at) => at + 1));
  expect(isWhole).toBe(true);
}

it.for([
  [0, 'under load'],
  [1, 'after the leader was killed'],
  [2, 'while the archiver was dead'],
  [3, 'after a member was replaced'],
] as const)('restores moment %i, %s', async ([n]) => {
  expectMoment(await restore(archive, '--at', new Date(moments[n]!).toJSON()), moments[n]!);
});

it('restores the state just before the flush, which a search for any key finds', async () => {
  const reader = new TempCluster();
  onTestFinished(() => reader.dispose());
  const { changes } = await reader.json('entries', archive, '--key', 'bull:mail:completed');
  const flush = (changes as { index: number; change: string }[]).at(-1)!;
  expect(flush.change).toBe('flushed');
  expect(await restore(archive, '--before', String(flush.index))).toEqual(beforeFlush);
  expect(Number(beforeFlush.counter)).toBe(sequences.redis.toldAtMs.length);
  expect(beforeFlush.completed.length).toBeGreaterThan(20);
  expect(await restore(archive)).toMatchObject({ counter: 'after the flush', jobs: null });
});

it('restores a copy that was taken while the archive was being written', async () => {
  const content = await restore(copy);
  expectConsistent(content);
  expect(Number(content.counter)).toBeGreaterThanOrEqual(
    countBefore(sequences.redis.toldAtMs, copiedAtMs),
  );
  expectMoment(await restore(copy, '--at', new Date(copiedAtMs).toJSON()), copiedAtMs);
});
