import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';

import { ROOT } from '../style/sources.js';
import { cliEnvironment, RUN_JS } from '../support/cli.js';
import { TempCluster } from '../support/temp-cluster.js';
import { until } from '../support/until.js';

const FIFTH_RELEASE = '7d7b0918c87d89abaf17c296438bb1f2379cfbfe';
const SIXTH_RELEASE = 'da5c3d9a9c081c3e1cfa37ce638820217d80fc36';

/** Starts a cluster and an archiver of an earlier commit. `archive` waits until a write is archived. */
async function archivedCluster(commit: string) {
  const script = pathToFileURL(join(ROOT, 'scripts/support/built-commit.js')).href;
  const { builtCommit } = (await import(script)) as { builtCommit: (commit: string) => string };
  const program = join(builtCommit(commit), 'bin/run.js');
  const cluster = new TempCluster('c');
  onTestFinished(() => cluster.dispose());
  const options = { cwd: cluster.directory, env: cliEnvironment(), extendEnv: false };
  const old = (...words: string[]) => execa(process.execPath, [program, ...words], options);
  await old('init', '--nodes', '3');
  await old('start', '--timeout', '60s');
  // With this retention, a snapshot is due every 15 s.
  const archiver = old('backup', '../archive', '--follow', '--keep', '1m');
  const ended = archiver.catch(() => undefined);
  onTestFinished(async () => {
    archiver.kill('SIGKILL');
    await ended;
  });
  const said = { output: '' };
  for (const stream of [archiver.stdout, archiver.stderr]) {
    stream.on('data', (chunk: Buffer) => (said.output += chunk.toString()));
  }
  const isArchived = async (value: string) =>
    (await cluster.run(['export', '../archive'])).stdout.includes(value);
  const archive = async (value: string): Promise<void> => {
    await cluster.ok('put', 'key', value);
    await until(
      () => isArchived(value),
      () => `${value} in the archive:\n${said.output}`,
    );
  };
  return { cluster, archiver, ended, archive, said, old };
}

it('an archiver of 0.4.0 misses nothing while the nodes are upgraded, nor at level 6', async () => {
  const { cluster, archiver, archive, said } = await archivedCluster(FIFTH_RELEASE);
  await archive('before the upgrade');
  await cluster.ok('restart', '--rolling');
  await archive('after the upgrade');
  expect(await cluster.statusOnce(0)).toMatchObject({
    store: { level: 5 },
    archive: { error: null },
  });

  // The nodes compact these writes, and keep them for an archiver that knows nothing of that.
  archiver.kill('SIGSTOP');
  for (let count = 0; count < 60; count++) {
    const result = await cluster.run(['put', 'key', '-'], {
      input: 'v'.repeat(1e6),
    });
    expect(result.status, result.stderr).toBe(0);
  }
  await until(
    async () => (await cluster.run(['status'])).stdout.includes('of log kept'),
    'kept segments',
  );
  archiver.kill('SIGCONT');
  await archive('after a pause');

  await cluster.ok('backup', 'same.omnikv');
  await cluster.ok('import', 'same.omnikv', '--replace', '--yes');
  expect(await cluster.statusOnce(0)).toMatchObject({ store: { level: 6 } });
  await archive('at level 6');
  await until(
    () => said.output.includes('version 6 of snapshots'),
    () => `a complaint in:\n${said.output}`,
  );
  await until(
    async () => (await cluster.run(['status'])).stdout.includes('runs an older omnikv'),
    'the warning',
  );
  await archive('after a failed snapshot');
  expect(said.output).not.toContain('gap');
}, 600_000);

it('an upgrade is not finished before the archiver of 0.5.0 is replaced', async () => {
  const { cluster, archiver, ended, archive, old } = await archivedCluster(SIXTH_RELEASE);
  const archiverIs = (release: string) =>
    until(async () => (await cluster.json('upgrade')).archiver === release, `${release} archiver`);
  await archive('before the upgrade');
  await cluster.ok('restart', '--rolling');
  await archive('after the upgrade');
  await archiverIs('older');
  expect((await cluster.json('upgrade', 'finish', '--yes')).error).toMatchObject({
    code: 'OMNIKV_UPGRADE_PENDING',
    message: expect.stringContaining('the archiver runs an older omnikv') as string,
  });

  archiver.kill('SIGTERM');
  await ended;
  const options = {
    cwd: cluster.directory,
    env: cliEnvironment(),
    extendEnv: false,
    reject: false,
  };
  const current = execa(process.execPath, [RUN_JS, 'backup', '../archive', '--follow'], options);
  onTestFinished(async () => {
    current.kill('SIGKILL');
    await current;
  });
  await archiverIs('current');
  await archive('in format 3');
  await expect(old('export', '../archive')).rejects.toThrow('version 3 of archives is not known');
  expect(await cluster.json('upgrade', 'finish', '--yes')).toMatchObject({ from: 6, level: 8 });
  await archive('at level 8');
  expect(await cluster.statusOnce(0)).toMatchObject({ archive: { error: null, gapCount: 0 } });
}, 600_000);
