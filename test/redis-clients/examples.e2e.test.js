/** The job queues in examples/ survive a crash of the leader, and the guide shows those files. */

import { cpSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { readRoot, ROOT } from '../style/sources.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';
import { LACKS_VENV, VENV_PYTHON } from './programs.js';

const APPLICATIONS = [
  {
    name: 'bullmq',
    producer: [process.execPath, 'producer.mjs'],
    worker: [process.execPath, 'worker.mjs'],
  },
  {
    name: 'celery',
    producer: [VENV_PYTHON, 'invoices.py'],
    worker: [VENV_PYTHON, '-m', 'celery', '--app', 'invoices', 'worker', '--concurrency', '1'],
    lacks: LACKS_VENV,
  },
];

const cluster = new TempCluster();
beforeAll(async () => {
  await cluster.ok('init', '--redis');
  await cluster.ok('start');
  symlinkSync(join(import.meta.dirname, 'node_modules'), cluster.path('node_modules'));
});
afterAll(() => cluster.dispose());

// An empty REDIS_URL makes the examples use the socket, whatever the environment says.
const run = execa({ cwd: cluster.directory, env: { REDIS_URL: '' }, all: true });

it.for(APPLICATIONS)(
  'examples/$name runs the jobs from before and after a crash of the leader',
  async ({ name, producer, worker, lacks }, { skip }) => {
    if (lacks) skip(`${lacks} is not installed`);
    cpSync(join(ROOT, 'examples', name), cluster.directory, { recursive: true });
    await run`${producer} 1 2 3`;

    const child = run({ reject: false, killSignal: 'SIGINT' })`${worker}`;
    onTestFinished(async () => {
      child.kill();
      await child;
    });
    let output = '';
    child.all.on('data', (chunk) => (output += chunk));
    const untilSent = (...invoices) =>
      until(
        () => invoices.every((invoice) => output.includes(`sent invoice ${invoice}`)),
        () => `the invoices ${invoices.join(' ')}\n${output}`,
      );

    await untilSent(1);
    await cluster.ok('wait', '--for', 'leader');
    await cluster.ok('crash', 'leader');
    await run`${producer} 4`;
    await untilSent(1, 2, 3, 4);
    await cluster.ok('recover');
  },
);

it('examples/celery works as a user with the prefixes and the setting of the guide', async ({
  skip,
}) => {
  if (LACKS_VENV) skip(`${LACKS_VENV} is not installed`);
  const guide = readRoot('docs/redis/job-queues.md');
  const words = /^omnikv (access password broker .*)$/m.exec(guide)[1].split(' ');
  const { password } = await cluster.json(...words);
  cpSync(join(ROOT, 'examples/celery'), cluster.directory, { recursive: true });
  writeFileSync(cluster.path('limited.py'), /^app\.conf\.(worker_enable.*)$/m.exec(guide)[1]);
  const REDIS_URL = `redis+socket://broker:${password}@${cluster.path('run', 'redis.sock')}`;
  const asUser = run({ env: { REDIS_URL, CELERY_CONFIG_MODULE: 'limited' } });
  await asUser`${VENV_PYTHON} invoices.py 7 8`;

  const worker = /^celery (.*--without-gossip.*)$/m.exec(guide)[1].split(' ');
  const child = asUser({ reject: false, killSignal: 'SIGINT' })`${VENV_PYTHON} -m celery ${worker}`;
  onTestFinished(() => void child.kill());
  let output = '';
  child.all.on('data', (chunk) => (output += chunk));
  await until(
    () => /sent invoice 8|NoPermission|NOPERM/.test(output),
    () => output,
  );
  child.kill();
  await child;
  expect(output).toMatch(/sent invoice 7.*sent invoice 8/s);
  expect(output).not.toMatch(/NoPermission|NOPERM|may use only/);
});
