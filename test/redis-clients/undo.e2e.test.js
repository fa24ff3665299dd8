/**
 * The drill of docs/operate/undo.md: a flush is undone from an encrypted bucket under BullMQ, while the command
 * and leaders die. The release check uses a real S3 server, and CI a mock.
 */

import { readdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';
import { execa } from 'execa';
import Redis from 'ioredis';
import { expect, it, onTestFinished, vi } from 'vitest';

import { cliEnvironment, RUN_JS } from '../support/cli.ts';
import { codeBlocks } from '../support/console-examples.ts';
import { holdAt } from '../support/held-command.ts';
import { MockBucket } from '../support/mock-bucket.ts';
import { BUCKET, S3Server, useS3Endpoint } from '../support/s3-server.ts';
import { IS_WHOLE_SWEEP } from '../support/sweep.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { keepFlushesFor } from '../support/undo-cluster.ts';
import { pace, until } from '../support/until.ts';

const IMPORT_LATER = codeBlocks('docs/operate/undo.md', 'sh')
  .find((block) => block.includes('later:'))
  .trim();
const ARCHIVE = `s3://${BUCKET}/shop`;
const KEY = ['--key-file', 'backup.key'];
/** Short locks let BullMQ find the jobs soon that were active at the flush or at the undo. */
const WORKER = { lockDuration: 2_000, stalledInterval: 500, maxStalledCount: 100, drainDelay: 1 };

const wordsOf = (line) => line.split(' ').slice(1);

async function startBucket() {
  if (IS_WHOLE_SWEEP) {
    const server = await S3Server.create();
    onTestFinished(() => server.dispose());
    await server.start();
  } else {
    useS3Endpoint(await new MockBucket({}).start());
    onTestFinished(() => void vi.unstubAllEnvs());
  }
}

/** A producer that never stops, and workers that are slower than it until `hurry` is called. */
function startApplication(connection) {
  const queue = new Queue('mail', { connection });
  const [acknowledged, ran] = [[], new Set()];
  let [isProducing, jobMs] = [true, 200];
  const add = async (name) => acknowledged.push((await queue.add(name, {})).name);
  const producing = (async () => {
    for (let count = 0; isProducing; count++) {
      await add(`job ${count}`).catch(() => {});
      await Promise.all([pace(), sleep(50)]);
    }
  })();
  const hurry = async () => {
    [isProducing, jobMs] = [false, 0];
    await producing;
  };
  const startWorker = (prefix) => {
    const perform = ({ name }) => sleep(jobMs).then(() => void ran.add(name));
    // A worker reports the job that has vanished while it was active.
    const worker = new Worker('mail', perform, { connection, prefix, ...WORKER }).on(
      'error',
      () => {},
    );
    onTestFinished(() => worker.close(true));
  };
  onTestFinished(() => hurry().then(() => queue.close()));
  startWorker('bull');
  return { acknowledged, ran, add, hurry, startWorker };
}

it(
  'runs every job from before a flush, and every later one from the saved file',
  { timeout: 300_000 },
  async () => {
    await startBucket();
    const cluster = new TempCluster();
    onTestFinished(() => cluster.dispose());
    await cluster.ok('init', '--redis');
    keepFlushesFor(cluster, 0);
    await cluster.ok('start');
    await cluster.ok('keygen', 'backup.key');
    const options = {
      cwd: cluster.directory,
      env: cliEnvironment(),
      extendEnv: false,
      reject: false,
    };
    const archiver = execa(
      process.execPath,
      [RUN_JS, 'backup', ARCHIVE, '--follow', ...KEY],
      options,
    );
    onTestFinished(async () => {
      archiver.kill();
      await archiver;
    });
    await until(
      async () => (await cluster.run(['entries', ARCHIVE, '--check', ...KEY])).status === 0,
      'a state that can be restored',
    );
    const killLeader = async () => {
      await cluster.ok('wait', '--for', 'leader');
      await cluster.ok('crash', 'leader');
    };

    const connection = { path: cluster.path('run', 'redis.sock') };
    const { acknowledged, ran, add, hurry, startWorker } = startApplication(connection);
    await Promise.all(Array.from({ length: 100 }, (_, at) => add(`old ${at}`)));
    const beforeFlush = [...acknowledged];
    const redis = new Redis(connection);
    await redis.flushall().finally(() => redis.disconnect());
    // Without a terminal, the command waits for the flush, and prints the command that undoes it.
    const { error } = await cluster.json('undo', ARCHIVE, ...KEY);
    expect(error.code, error.message).toBe('OMNIKV_USAGE');
    const undo = [...wordsOf(error.suggestions[0].replace(' --json', '')), '--no-keep-jobs'];

    const staged = await holdAt(cluster, 'going back in', undo);
    await Promise.all([staged.kill(), killLeader()]);
    await cluster.ok('recover');
    const exchanged = await holdAt(cluster, 'replaced all keys', undo);
    await Promise.all([exchanged.kill(), killLeader()]);
    await add('after the undo');
    expect(await cluster.json(...undo)).toMatchObject({ ok: true, resumed: true });

    await hurry();
    await until(
      () => [...beforeFlush, 'after the undo'].every((name) => ran.has(name)),
      'the old jobs',
    );
    const files = readdirSync(cluster.directory).filter((name) => name.startsWith('replaced-'));
    expect(files).toHaveLength(1);
    await cluster.ok(...wordsOf(IMPORT_LATER.replace('replaced-*.omnikv', files[0])), ...KEY);
    startWorker('later:bull');
    await until(() => acknowledged.every((name) => ran.has(name)), 'the newer jobs');
  },
);
