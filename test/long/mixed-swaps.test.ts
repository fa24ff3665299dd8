import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';

import { ROOT } from '../style/sources.js';
import { cliEnvironment } from '../support/cli.js';
import { TempCluster } from '../support/temp-cluster.js';

const RELEASE_0_7 = '0a76e47eb7b02af386054a9667513829b2ce677a';
/** A flush of fewer than 10,001 native keys deletes them one by one. */
const KEY_COUNT = '10500';
const FILL = "for n = 1, ARGV[1] do redis.call('SET', 'session:' .. n, 'v' .. n, 'EX', 86400) end";
const FLUSH = "redis.call('FLUSHALL') redis.call('MSET', 'session:7', 'again', 'new', '1')";

it('a flush and a replacement agree with 0.7.0, survive a rollback, and work at level 8', async () => {
  const script = pathToFileURL(join(ROOT, 'scripts/support/built-commit.js')).href;
  const { builtCommit } = (await import(script)) as { builtCommit: (commit: string) => string };
  const program = join(builtCommit(RELEASE_0_7), 'bin/run.js');
  const cluster = new TempCluster('c');
  onTestFinished(() => cluster.dispose());
  const options = { cwd: cluster.directory, env: cliEnvironment(), extendEnv: false };
  const old = (...words: string[]) => execa(process.execPath, [program, ...words], options);
  const redis = async (...words: string[]) =>
    (await execa('redis-cli', ['-e', '-s', 'run/redis.sock', ...words], options)).stdout;
  const flushAndReplace = async (saved: string): Promise<void> => {
    await redis('EVAL', FLUSH, '0');
    await cluster.ok('verify');
    await cluster.ok('import', '../all', '--replace', '--yes', '--save', saved);
    await cluster.ok('verify');
    expect([await redis('DBSIZE'), await redis('GET', 'session:7')]).toEqual([KEY_COUNT, 'v7']);
    expect((await cluster.run(['export', saved])).stdout).toContain('again');
  };
  await old('init', '--nodes', '3', '--redis');
  await old('start', '--timeout', '120s');
  await redis('EVAL', FILL, '0', KEY_COUNT);
  await cluster.ok('backup', '../all');

  await cluster.ok('restart', '1');
  for (const leader of ['2', '1']) {
    await cluster.ok('leader', 'move', leader);
    await flushAndReplace(`../saved-by-${leader}`);
  }
  await old('restart', '1', '--timeout', '120s');
  await old('verify', '--timeout', '120s');

  await cluster.ok('restart', '--rolling');
  expect(await cluster.json('upgrade', 'finish', '--yes')).toMatchObject({ from: 7, level: 8 });
  await flushAndReplace('../saved-at-level-8');
}, 900_000);
