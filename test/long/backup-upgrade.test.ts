import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';

import { ROOT } from '../style/sources.js';
import { cliEnvironment } from '../support/cli.js';
import { untilArchiver } from '../support/kept-backup.js';
import { TempCluster } from '../support/temp-cluster.js';
import { until } from '../support/until.js';

const RELEASE_0_8 = '5d88333b85c9296ba603c1c75f4418da28b55836';

it('the backup of a 0.8.0 cluster keeps one history through an upgrade and a rollback', async () => {
  const script = pathToFileURL(join(ROOT, 'scripts/support/built-commit.js')).href;
  const { builtCommit } = (await import(script)) as { builtCommit: (commit: string) => string };
  const program = join(builtCommit(RELEASE_0_8), 'bin/run.js');
  const cluster = new TempCluster('c');
  onTestFinished(() => cluster.dispose());
  const options = { cwd: cluster.directory, env: cliEnvironment(), extendEnv: false };
  const old = async (...words: string[]) =>
    (await execa(process.execPath, [program, ...words, '--timeout', '90s'], options)).stdout;
  const exportWords = ['export', '../archive', '--history', '1'];
  const archive = async (key: string): Promise<void> => {
    await cluster.ok('put', key, '1');
    await until(
      async () => (await cluster.ok(...exportWords)).includes(key),
      `${key} in the archive`,
    );
    expect(await old(...exportWords)).toContain(key);
  };

  await old('start', '--backup', '../archive');
  const first = await untilArchiver(cluster, 'running');
  await archive('before');
  await cluster.ok('restart', '--rolling');
  const second = await untilArchiver(cluster, 'running', first);
  await archive('upgraded');
  await old('restart', '--rolling');
  await untilArchiver(cluster, 'running', second);
  await archive('rolled-back');

  // Each release also stops the other one's processes.
  expect((await cluster.run(['stop', '--timeout', '90s'])).stderr).toContain('earlier release');
  await cluster.ok('start');
  await untilArchiver(cluster, 'running');
  await archive('upgraded-again');
  expect(await old('stop')).toContain('the archive is up to date');
  await cluster.ok('entries', '../archive', '--check');
});
