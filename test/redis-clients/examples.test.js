/** The job queues in examples/ survive a crash of the leader, and the guide shows those files. */

import { cpSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { readRoot, ROOT } from '../style/sources.js';
import { codeBlocks } from '../support/console-examples.js';
import { TempCluster } from '../support/temp-cluster.js';
import { until } from '../support/until.js';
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

it('docs/redis/job-queues.md shows the files as they are', () => {
  const files = ['bullmq/producer.mjs', 'bullmq/worker.mjs', 'celery/invoices.py'];
  expect(codeBlocks('docs/redis/job-queues.md', 'js|python')).toEqual(
    files.map((file) => readRoot(`examples/${file}`)),
  );
});
