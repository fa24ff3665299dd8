/** A default cluster with 500,000 sessions is flushed under BullMQ, and suffers further faults before the undo. */

import { readFileSync } from 'node:fs';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../bench/ports.ts';
import { afterRestore, IN_FLIGHT, lacksLibraries, spawnLocalLoad } from '../support/job-load.ts';
import { printedIn } from '../support/printed-command.ts';
import { sweep } from '../support/sweep.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { loseLeadersDisk, takeSnapshots } from '../support/undo-cluster.ts';
import { wallClockMs } from '../support/until.ts';

const SESSION_COUNT = sweep({ part: 5_000, whole: 500_000 });
const BATCH_COUNT = 1_000;

const valueOf = (key: string): string => JSON.stringify({ user: key, cart: 'x'.repeat(150) });

function* batches(): Generator<string[], void> {
  for (let from = 0; from < SESSION_COUNT; from += BATCH_COUNT)
    yield Array.from({ length: BATCH_COUNT }, (_, at) => `sess:${from + at}`);
}

async function countIntact(redis: Redis): Promise<number> {
  let count = 0;
  for (const keys of batches())
    count += (await redis.mget(keys)).filter((value, at) => value === valueOf(keys[at]!)).length;
  return count;
}

it.skipIf(lacksLibraries())(
  "brings back every session and job after further snapshots, a restart and the loss of the leader's disk",
  { timeout: 1_800_000 },
  async () => {
    const cluster = new TempCluster();
    onTestFinished(() => cluster.dispose());
    const [port] = await freePorts(1);
    await cluster.ok('init');
    await cluster.ok('start', '--redis', String(port));
    const redis = new Redis({
      path: cluster.path('run', 'redis.sock'),
      maxRetriesPerRequest: null,
    });
    redis.on('error', () => undefined);
    onTestFinished(() => redis.disconnect());
    for (const keys of batches())
      await Promise.all(keys.map((key) => redis.set(key, valueOf(key), 'EX', 86_400)));
    const password = readFileSync(cluster.path('config', 'gateway.password'), 'utf8').trim();
    const load = spawnLocalLoad(cluster.directory, ['bullmq:beside'], {
      REDIS_URL: `redis://default:${password}@127.0.0.1:${port}`,
    });
    onTestFinished(() => load.stop());
    const jobs = await load.jobs.begin();

    const flushedMs = wallClockMs();
    await redis.flushall();
    for (let round = 0; round < 2; round++) await takeSnapshots(cluster, [1, 2, 3]);
    await cluster.ok('stop');
    await cluster.ok('start', '--redis', String(port));
    await loseLeadersDisk(cluster);
    await jobs.untilWorking();
    expect(await countIntact(redis)).toBe(0);

    const words = printedIn(await cluster.run(['undo', '--keep-jobs']), /--yes/);
    const undo = await cluster.run(words, { timeoutMs: 900_000 });
    const undoneMs = wallClockMs();
    expect(undo.status, undo.stderr).toBe(0);
    expect(await countIntact(redis)).toBe(SESSION_COUNT);
    expect(await redis.ttl('sess:0')).toBeGreaterThan(80_000);
    // The undo takes the newer sessions back. Of the newer jobs, it may take only those that were running.
    const counts = await jobs.check(afterRestore(flushedMs, undoneMs));
    console.log([undo.stderr, undo.stdout, counts].join('\n'));
    expect(Number(/jobs, (\d+) lost/.exec(counts)![1])).toBeLessThanOrEqual(IN_FLIGHT);
    await jobs.checkControl(() => redis.flushall());
  },
);
