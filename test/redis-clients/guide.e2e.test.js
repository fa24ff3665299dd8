/** The examples of the Redis guides do what their pages say, and the reference lists every command. */

import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import Redis from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { freePorts } from '../../bench/ports.ts';
import { readRoot, ROOT } from '../style/sources.ts';
import { cliEnvironment } from '../support/cli.ts';
import { codeBlocks, consoleExamples, expectExample } from '../support/console-examples.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { HAS_REDIS_CLI, PYTHON } from './programs.js';

const CONNECTING = 'docs/redis/connecting.md';
const RECIPES = 'docs/redis/locks-and-recipes.md';
const REFERENCE = 'docs/reference/redis-commands.md';

describe.skipIf(!HAS_REDIS_CLI || !PYTHON)('guides (need redis-tools and python3-redis)', () => {
  const cluster = new TempCluster();
  let freePort;

  beforeAll(async () => {
    [freePort] = await freePorts(1);
    mkdirSync(cluster.path('node_modules'));
    symlinkSync(ROOT, cluster.path('node_modules', 'omnikv'));
    for (const name of ['ioredis', 'redis']) {
      symlinkSync(
        join(import.meta.dirname, 'node_modules', name),
        cluster.path('node_modules', name),
      );
    }
  });
  afterAll(() => cluster.dispose());

  // The page's port may belong to a real Redis on this machine.
  it.each([CONNECTING, 'docs/operate/monitor.md'].flatMap(consoleExamples))(
    '$command',
    ({ command, output }) =>
      expectExample(cluster, { command: command.replace('6379', freePort), output }),
  );

  // remote-examples.test.js runs the programs that connect to other hosts.
  const programs = [CONNECTING, RECIPES]
    .flatMap((page) => codeBlocks(page, 'js|python'))
    .filter((source) => !/sentinels|timeouts/.test(source));

  it.each(programs)('program %# prints what its comments say', async (source) => {
    const isPython = /^import redis$/m.test(source);
    const [program, ...flags] = isPython
      ? [PYTHON, '-c']
      : [process.execPath, '--input-type=module', '-e'];
    const options = { cwd: cluster.directory, env: cliEnvironment(), extendEnv: false };
    const { stdout } = await execa(program, [...flags, source], options);
    const comments = [...source.matchAll(/(?:log|print)\(.* (?:\/\/|#) (.*)$/gm)];
    expect(stdout).toBe(comments.map(([, line]) => line).join('\n'));
  });

  it('lists exactly the commands that the gateway has', async () => {
    const section = /^## Commands$[^]*?^\|---[^]*?\n\n/m
      .exec(readRoot(REFERENCE))[0]
      .split('|---')[2];
    const listed = [...section.matchAll(/`([A-Z_]+)`/g)].map(([, name]) => name.toLowerCase());
    const redis = new Redis({ path: cluster.path('run', 'redis.sock') });
    const names = await redis.command('LIST').finally(() => redis.disconnect());
    // As in Redis, the reply also has subcommands, such as `config|get`.
    expect(listed.sort()).toEqual(names.filter((name) => !name.includes('|')).sort());
  });
});
