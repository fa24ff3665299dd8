/** The README's BullMQ program gets its job through a failover. */

import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { execa } from 'execa';
import { afterAll, expect, it } from 'vitest';

import { cliEnvironment, RUN_JS } from '../support/cli.js';
import { codeBlocks } from '../support/console-examples.js';
import { TempCluster } from '../support/temp-cluster.js';

const cluster = new TempCluster();
afterAll(() => cluster.dispose());

it("the README's program prints what its comment says", async () => {
  await cluster.ok('init', '--redis');
  await cluster.ok('start');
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
