/** What the nodes remember of the archivers that run by themselves. The tests build on each other. */

import { rmSync } from 'node:fs';
import { afterAll, expect, it } from 'vitest';

import { followInTest } from '../../support/archiver-process.ts';
import { discard, newCluster, untilPrinted } from '../../support/kept-backup.ts';
import { TempCluster } from '../../support/temp-cluster.ts';

const cluster = new TempCluster('c');
const [old, next] = [cluster.path('../old'), cluster.path('../next')];
const LOST = 'its earlier archive is lost';

afterAll(() => discard(cluster));

it('a cluster expects its archive after a restart', async () => {
  await cluster.ok('init', '--nodes', '1');
  await cluster.ok('start');
  expect(await cluster.json('status')).toMatchObject({ archive: null });
  const archiver = await followInTest(old, cluster);
  await untilPrinted(cluster, ['status'], 'archive: had every write');
  expect(await cluster.ok('status')).toContain('no gaps');
  expect(archiver.output).not.toContain(LOST);
  await archiver.stop('SIGTERM');
  await cluster.ok('restart');
  await untilPrinted(cluster, ['status'], 'archive: had every write');
});

it('a restored cluster expects an archive, until an admin gives it up', async () => {
  const restored = newCluster();
  await restored.ok('restore', old, '--nodes', '1', '--dir', '.');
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

it('counts a gap if the location was emptied while its archiver was stopped (Y27)', async () => {
  rmSync(old, { recursive: true });
  const archiver = await followInTest(old, cluster);
  expect(await cluster.ok('status')).toContain('1 gap');
  expect(archiver.output).toContain(LOST);
  await archiver.stop('SIGTERM');
});

it('lists two archives that are written at the same time, and forgets the one that an admin names', async () => {
  const first = await followInTest(old, cluster);
  await followInTest(next, cluster);
  for (const path of [old, next])
    await untilPrinted(cluster, ['status'], `archive ${path}: had every write`);
  await first.stop('SIGTERM');
  await expect(cluster.ok('backup', 'typo', '--no-archive')).rejects.toThrow(/know no archive/);
  await cluster.ok('backup', old, '--no-archive');
  await cluster.ok('restart');
  const archives = [{ location: { path: next } }];
  expect(await cluster.json('status')).toMatchObject({ archive: { archives } });
});
