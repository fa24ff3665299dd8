import { rmSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';

import { ArchiverProcess } from '../../support/archiver-process.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

it('a cluster expects its archive after a restart and a restore, until an admin gives it up', async () => {
  const [cluster, restored] = [new TempCluster('c'), new TempCluster('c')];
  for (const each of [cluster, restored]) onTestFinished(() => each.dispose());
  await cluster.ok('init', '--nodes', '1');
  await cluster.ok('start');
  expect(await cluster.json('status')).toMatchObject({ archive: null });
  const archiver = new ArchiverProcess(cluster.path('../archive'), ['--dir', cluster.directory]);
  onTestFinished(async () => void (await archiver.stop()));
  const isReported = async () => (await cluster.ok('status')).includes('archive: had every write');
  await until(isReported, 'the first report');
  await archiver.stop('SIGTERM');
  await cluster.ok('restart');
  await until(isReported, 'the report from before the restart');

  await restored.ok('restore', cluster.path('../archive'), '--nodes', '1', '--dir', '.');
  await restored.ok('start');
  const status = await restored.statusOnce(0);
  expect(status).toMatchObject({ health: 'healthy', archive: { isInherited: true, ageMs: null } });
  expect((await restored.run(['status'])).stderr).toMatch(
    /no archive since it was restored.*--no-archive/s,
  );
  expect(await restored.ok('metrics')).toContain('\nomnikv_archive_expected 1\n');

  await restored.ok('backup', '--no-archive');
  await restored.ok('restart');
  expect(await restored.ok('status')).not.toContain('archive');
  expect(await restored.ok('metrics')).toContain('\nomnikv_archive_expected 0\n');
});

it('lists two archives, and forgets the one that an admin names', async () => {
  const cluster = new TempCluster('c');
  onTestFinished(() => cluster.dispose());
  await cluster.ok('init', '--nodes', '1');
  await cluster.ok('start');
  const [old, next] = [cluster.path('../old'), cluster.path('../next')];
  const archivers = [old, next].map(
    (path) => new ArchiverProcess(path, ['--dir', cluster.directory]),
  );
  for (const archiver of archivers) onTestFinished(async () => void (await archiver.stop()));
  const areListed = async () => {
    const status = await cluster.ok('status');
    return [old, next].every((path) => status.includes(`archive ${path}: had every write`));
  };
  await until(areListed, 'both reports');
  await archivers[0]!.stop('SIGTERM');
  await expect(cluster.ok('backup', 'typo', '--no-archive')).rejects.toThrow(/know no archive/);
  await cluster.ok('backup', old, '--no-archive');
  await cluster.ok('restart');
  const archives = [{ location: { path: next } }];
  expect(await cluster.json('status')).toMatchObject({ archive: { archives } });
});

it('counts a gap if the location was emptied while its archiver was stopped (Y27)', async () => {
  const cluster = new TempCluster('c');
  onTestFinished(() => cluster.dispose());
  await cluster.ok('init', '--nodes', '1');
  await cluster.ok('start');
  const location = cluster.path('../archive');
  for (const gaps of ['no gaps', '1 gap']) {
    rmSync(location, { recursive: true, force: true });
    const archiver = new ArchiverProcess(location, ['--dir', cluster.directory]);
    onTestFinished(async () => void (await archiver.stop()));
    await archiver.upToDate();
    expect(await cluster.ok('status')).toContain(gaps);
    expect(archiver.output.includes('its earlier archive is lost')).toBe(gaps === '1 gap');
    await archiver.stop('SIGTERM');
  }
});
