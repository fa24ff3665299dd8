/** The README's BullMQ program gets its job through a failover, and its undo then takes back a flush. */

import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { execa } from 'execa';
import Redis from 'ioredis';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { cliEnvironment, RUN_JS } from '../support/cli.js';
import { codeBlocks, expectExample } from '../support/console-examples.js';
import { TempCluster } from '../support/temp-cluster.js';
import { onTerminal } from '../support/undo-cluster.js';
import { HAS_REDIS_CLI } from './programs.js';

const cluster = new TempCluster();
beforeAll(async () => {
  await cluster.ok('init', '--redis');
  await cluster.ok('start');
  await cluster.ok('put', 'key', '5');
});
afterAll(() => cluster.dispose());

it("the README's program prints what its comment says", async () => {
  symlinkSync(join(import.meta.dirname, 'node_modules'), cluster.path('node_modules'));
  mkdirSync(cluster.path('bin'));
  symlinkSync(RUN_JS, cluster.path('bin', 'omnikv'));
  const [source] = codeBlocks('README.md', 'js');
  writeFileSync(cluster.path('jobs.mjs'), source);

  const path = [cluster.path('bin'), dirname(process.execPath), process.env.PATH].join(delimiter);
  const options = { cwd: cluster.directory, env: cliEnvironment({ PATH: path }), extendEnv: false };
  const { stdout } = await execa(process.execPath, ['jobs.mjs'], options);

  expect(stdout).toBe(/console\.log\(.*\/\/ (.*)$/m.exec(source)[1]);
});

it.skipIf(!HAS_REDIS_CLI)("the README's undo brings the key back without a backup", async () => {
  const block = codeBlocks('README.md', 'text').find((text) => text.includes('flushall'));
  const [flush, undo, get, output] = block.replaceAll(/^\$ | +#.*/gm, '').split('\n');
  await cluster.ok('recover');

  await expectExample(cluster, { command: flush, output: 'OK' });
  expect((await cluster.run(['get', 'key'])).status).toBe(4);
  const redis = new Redis({ path: cluster.path('run', 'redis.sock') });
  onTestFinished(() => redis.disconnect());
  // No job waits, so the command has only one question. A job that arrives meanwhile is kept.
  const job = JSON.stringify({ class: 'Mail', args: [], queue: 'late', jid: 'late' });
  const { status, stdout } = await onTerminal(cluster, 'y\n', undo.split(' ').slice(1), () =>
    redis.lpush('queue:late', job),
  );
  expect(status, stdout).toBe(0);
  expect(await redis.lrange('queue:late', 0, -1)).toEqual([job]);

  await expectExample(cluster, { command: get, output });
});
