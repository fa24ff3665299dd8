/** A running BullMQ moves from Redis by the lines of the guide, and a repeat of any of them harms no job. */

import { writeFileSync } from 'node:fs';
import { Queue, Worker } from 'bullmq';
import { expect, it, onTestFinished } from 'vitest';

import { readRoot } from '../style/sources.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { pace, until } from '../support/until.ts';
import { HAS_REDIS, SourceRedis } from '../features/redis/key-readers/source-redis.ts';

const HOUR_MS = 3_600_000;
const GUIDE = readRoot('docs/redis/moving.md');
/** The dry run, the copy, the comparison, and the import of a dump. The line for TLS is the copy again. */
const LINES = [...GUIDE.matchAll(/^ *omnikv (import (?!rediss).*)$/gm)].map(([, line]) => line);

/** Adds jobs all the time, some with a delay, and records each job that it adds or runs. */
class Application {
  added = [];
  ran = [];
  ticks = [];
  #queue;
  #worker;
  #producer;
  #isProducing = false;

  async connect(connection) {
    this.#queue = new Queue('mail', { connection });
    const run = async ({ name, id }) =>
      void (name === 'tick' ? this.ticks.push(id) : this.ran.push(name));
    this.#worker = new Worker('mail', run, { connection, autorun: false });
    await this.#queue.waitUntilReady();
    return this.#queue;
  }

  async add(options) {
    const name = `job ${this.added.length}`;
    this.added.push(name);
    return await this.#queue.add(name, {}, options);
  }

  work() {
    void this.#worker.run();
  }

  produce() {
    this.#isProducing = true;
    this.#producer = (async () => {
      while (this.#isProducing) {
        await this.add({ delay: this.added.length % 3 === 0 ? 300 : 0 });
        await pace();
      }
    })();
  }

  async stopProducing() {
    this.#isProducing = false;
    await this.#producer;
  }

  async untilProgress() {
    const [jobs, ticks] = [this.ran.length + 10, this.ticks.length + 2];
    await until(() => this.ran.length > jobs && this.ticks.length > ticks, 'jobs and repeats');
  }

  async stopWorking() {
    await this.#worker?.close();
  }

  async close() {
    await this.stopProducing();
    await this.stopWorking();
    await this.#queue?.close();
  }
}

/** Returns the jobs that were lost or ran twice. `flags` are added to the repeats of the lines that write. */
async function move(...flags) {
  const [redis, cluster, application] = [new SourceRedis(), new TempCluster(), new Application()];
  onTestFinished(async () => {
    await application.close();
    await Promise.all([redis.dispose(), cluster.dispose()]);
  });
  await Promise.all([redis.start(), cluster.startWithSteadyLeader(1, '--redis')]);
  const wordsOf = (line) => line.replace('redis://old-host:6379', redis.url).split(' ');
  const [dryRun, copy, compare] = LINES.map(wordsOf);

  const oldQueue = await application.connect({ path: redis.socketPath });
  await oldQueue.upsertJobScheduler('tick', { every: 250 }, { name: 'tick' });
  const { id: laterId } = await application.add({ delay: HOUR_MS });
  application.work();
  application.produce();
  await application.untilProgress();
  await cluster.ok(...dryRun);
  await application.stopProducing();
  await application.stopWorking();
  for (const delay of [0, 0, 300]) await application.add({ delay });
  await application.close();
  await cluster.ok(...copy);
  await cluster.ok(...compare);
  writeFileSync(cluster.path('dump.rdb'), await redis.save());
  const statuses = async (more) => {
    const all = [];
    for (const words of LINES.map(wordsOf))
      all.push((await cluster.run(words.length === 2 ? [...words, ...more] : words)).status);
    return all;
  };
  expect(await statuses([])).toEqual([0, 0, 0, 0]);

  const queue = await application.connect({ path: cluster.path('run', 'redis.sock') });
  application.work();
  application.produce();
  await application.untilProgress();
  const repeated = await statuses(flags);
  await application.stopProducing();
  await (await queue.getJob(laterId)).promote();
  await until(async () => {
    const open = await queue.getJobs(['waiting', 'delayed', 'active']);
    return open.every((job) => job?.name === 'tick' || job === undefined);
  }, 'an empty queue');
  const { added, ran, ticks } = application;
  const twice = [...ran, ...ticks].filter((name, at, all) => all.indexOf(name) !== at);
  return { repeated, lost: added.filter((name) => !ran.includes(name)), twice, ticks };
}

it.skipIf(!HAS_REDIS)('loses and doubles no job, and the repeating job goes on', async () => {
  const { ticks, ...result } = await move();
  expect(result).toEqual({ repeated: [1, 1, 1, 1], lost: [], twice: [] });
  const count = ticks.length;
  await until(() => ticks.length > count, 'a further repeat');
});

it.skipIf(!HAS_REDIS)(
  'harms jobs if the repeats overwrite the queue, which is the control',
  async () => {
    const { lost, twice } = await move('--merge');
    expect([...lost, ...twice]).not.toEqual([]);
  },
);
