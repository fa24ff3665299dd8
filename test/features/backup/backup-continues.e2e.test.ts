/** A restore in place does not end a backup in silence (Y69). The tests of the group build on each other. */

import {
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { hostname } from 'node:os';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { discard, newCluster, untilArchiver, useBucket } from '../../support/kept-backup.ts';
import { printedIn } from '../../support/printed-command.ts';
import { TempCluster } from '../../support/temp-cluster.ts';

/** Leaves a stopped cluster with an archive, and with a backup in `../file` that has its key `order`. */
async function prepare(cluster: TempCluster, archive: string): Promise<void> {
  await cluster.ok('init', '--nodes', '1');
  await cluster.ok('start', '--backup', archive, '--backup-keep', '90d');
  await cluster.ok('put', 'order', 'old');
  await cluster.ok('backup', '../file');
  await cluster.ok('stop');
}

async function restoreOver(cluster: TempCluster, source: string): Promise<string> {
  const output = await cluster.ok('restore', source, '--force', '--nodes', '1', '--json');
  return (JSON.parse(output) as { clusterId: string }).clusterId;
}

function copyOf(cluster: TempCluster): TempCluster {
  const copy = newCluster();
  for (const name of ['config', 'data'])
    cpSync(cluster.path(name), copy.path(name), { recursive: true });
  return copy;
}

/** A clone of a whole disk has the original's inodes, so it passes for the original, like a copy without records. */
function cloneOf(cluster: TempCluster): TempCluster {
  const clone = copyOf(cluster);
  rmSync(clone.path('data/node1/home.json'));
  return clone;
}

async function expectNoBackup(cluster: TempCluster, archive: string) {
  const pointers = () =>
    existsSync(archive) ? readdirSync(archive).filter((name) => name.includes('successor')) : [];
  const before = pointers();
  const started = await cluster.run(['start']);
  expect(started.stderr).toMatch(/OMNIKV_PARTLY_DONE.*--backup PLACE.*backup --no-archive/s);
  await cluster.ok('put', 'order', 'staged');
  expect(pointers()).toEqual(before);
  return started;
}

describe('with an archive in a directory', () => {
  const cluster = new TempCluster('c');
  const [archive, file] = [cluster.path('../archive'), cluster.path('../file')];
  beforeAll(() => prepare(cluster, archive));
  afterAll(() => discard(cluster));

  it('a restored copy beside the stopped original gets no backup, until it is told to run without one', async () => {
    const copy = copyOf(cluster);
    await restoreOver(copy, file);
    await copy.ok(...printedIn(await expectNoBackup(copy, archive), /--no-archive/));
    await copy.ok('start');
  });

  it('a restored copy gets no backup even in the place of its stopped original', async () => {
    const away = `${cluster.directory}.away`;
    renameSync(cluster.directory, away);
    for (const name of ['config', 'data'])
      cpSync(`${away}/${name}`, cluster.path(name), { recursive: true });
    await restoreOver(cluster, file);
    await expectNoBackup(cluster, archive);
    await cluster.ok('stop');
    rmSync(cluster.directory, { recursive: true });
    renameSync(away, cluster.directory);
  });

  it('a restored clone does not continue an archive that the original writes, or has written since', async () => {
    const [early, late] = [cloneOf(cluster), cloneOf(cluster)];
    await cluster.ok('start');
    await restoreOver(early, file);
    await expectNoBackup(early, archive);
    await early.ok('stop');
    await cluster.ok('put', 'order', 'paid');
    await cluster.ok('stop');
    await restoreOver(late, file);
    await expectNoBackup(late, archive);
    await expectNoBackup(early, archive);
  });

  it('the original continues it, also after restores that never ran, and keeps its retention', async () => {
    expect(readdirSync(archive).join()).not.toContain('successor');
    const settings = cluster.path('config/backup.toml');
    writeFileSync(settings, readFileSync(settings, 'utf8').replace(/^keep = .*$/m, ''));
    for (const sources of [[archive], [file, file]]) {
      let id = '';
      for (const source of sources) id = await restoreOver(cluster, source);
      await cluster.ok('start');
      await cluster.ok('put', 'order', id);
      await untilArchiver(cluster, 'running');
      await cluster.ok('stop');
      expect(await cluster.ok('export', archive, '--cluster', id)).toContain(id);
      expect(readdirSync(`${archive}/${id}`)).toContain(`.keep-1-${90 * 86_400_000}`);
    }
  });

  it("start fails after init --force, and destroy does not call the old archive that cluster's", async () => {
    const { stderr } = await cluster.run(['init', '--force', '--nodes', '1']);
    expect(stderr).toContain('the new cluster has no backup');
    await expectNoBackup(cluster, archive);
    expect(await cluster.ok('destroy', '--yes')).not.toContain('its archive');
  });
});

it('a restored cluster continues a bucket after an outage, but not from another host', async () => {
  const { bucket } = await useBucket();
  const cluster = newCluster();
  const [archive, file] = ['s3://acme/shop', cluster.path('../file')];
  await prepare(cluster, archive);
  const elsewhere = cloneOf(cluster);
  rmSync(elsewhere.path('data/node1/backups.latest'), { force: true });
  const reports = elsewhere.path('data/node1/backups.json');
  writeFileSync(
    reports,
    readFileSync(reports, 'utf8').replaceAll(`"${hostname()}"`, '"production"'),
  );
  await restoreOver(elsewhere, file);
  await expectNoBackup(elsewhere, archive);

  bucket.behaviour.isDown = true;
  const id = await restoreOver(cluster, file);
  await cluster.ok('start');
  bucket.behaviour.isDown = false;
  await untilArchiver(cluster, 'running');
  expect([...bucket.objects.keys()].filter((key) => key.endsWith('.successor'))).toEqual([
    `shop/${id}.successor`,
  ]);
});
