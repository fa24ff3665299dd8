/** Neither a restore in place (Y69) nor a destroy (Y70) ends a backup in silence. */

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
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { ArchiverProcess } from '../../support/archiver-process.ts';
import { untilArchiver } from '../../support/kept-backup.ts';
import { MockBucket } from '../../support/mock-bucket.ts';
import { printedIn } from '../../support/printed-command.ts';
import { useS3Endpoint } from '../../support/s3-server.ts';
import { TempCluster } from '../../support/temp-cluster.ts';

function newCluster(): TempCluster {
  const cluster = new TempCluster('c');
  onTestFinished(() => cluster.dispose());
  return cluster;
}

/** A running cluster with an archive, and with a backup file that has its key `order`. */
async function archivedCluster(place?: string) {
  const cluster = newCluster();
  const [archive, file] = [place ?? cluster.path('../archive'), cluster.path('../file')];
  await cluster.ok('init', '--nodes', '1');
  await cluster.ok('start', '--backup', archive, '--backup-keep', '90d');
  await cluster.ok('put', 'order', 'old');
  await cluster.ok('backup', file);
  return { cluster, archive, file };
}

async function restoreOver(cluster: TempCluster, ...words: string[]): Promise<string> {
  const output = await cluster.ok('restore', ...words, '--force', '--nodes', '1', '--json');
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
  const started = await cluster.run(['start']);
  expect(started.stderr).toMatch(/OMNIKV_PARTLY_DONE.*--backup PLACE.*backup --no-archive/s);
  await cluster.ok('put', 'order', 'staged');
  if (existsSync(archive)) expect(readdirSync(archive).join()).not.toContain('successor');
  return started;
}

describe('after restore --force', () => {
  it('the archive continues, also after restores that never ran, and keeps its retention', async () => {
    const { cluster, archive, file } = await archivedCluster();
    const settings = cluster.path('config/backup.toml');
    writeFileSync(settings, readFileSync(settings, 'utf8').replace(/^keep = .*$/m, ''));
    for (const sources of [[archive], [file, file]]) {
      await cluster.ok('stop');
      let id = '';
      for (const source of sources) id = await restoreOver(cluster, source);
      await cluster.ok('start');
      await cluster.ok('put', 'order', id);
      await untilArchiver(cluster, 'running');
      await cluster.ok('stop', 'backup');
      expect(await cluster.ok('export', archive, '--cluster', id)).toContain(id);
      expect(readdirSync(`${archive}/${id}`)).toContain(`.keep-1-${90 * 86_400_000}`);
    }
  });

  it('a copy beside the stopped original gets no backup, until it is told to run without one', async () => {
    const { cluster, archive, file } = await archivedCluster();
    await cluster.ok('stop');
    const copy = copyOf(cluster);
    await restoreOver(copy, file);
    await copy.ok(...printedIn(await expectNoBackup(copy, archive), /--no-archive/));
    await copy.ok('start');
  });

  it('a copy gets no backup even in the place of its stopped original', async () => {
    const { cluster, archive, file } = await archivedCluster();
    await cluster.ok('stop');
    renameSync(cluster.directory, `${cluster.directory}.away`);
    for (const name of ['config', 'data'])
      cpSync(`${cluster.directory}.away/${name}`, cluster.path(name), { recursive: true });
    await restoreOver(cluster, file);
    await expectNoBackup(cluster, archive);
  });

  it('a clone does not continue an archive that the original writes, or has written since', async () => {
    const { cluster, archive, file } = await archivedCluster();
    await cluster.ok('stop');
    const [early, late] = [cloneOf(cluster), cloneOf(cluster)];
    await cluster.ok('start');
    await restoreOver(early, file);
    await expectNoBackup(early, archive);
    await cluster.ok('put', 'order', 'paid');
    await cluster.ok('stop');
    await restoreOver(late, file);
    await expectNoBackup(late, archive);
    await early.ok('stop');
    await expectNoBackup(early, archive);
  });

  it('a bucket is continued after an outage, but not from another host', async () => {
    const bucket = new MockBucket({});
    useS3Endpoint(await bucket.start());
    onTestFinished(() => void vi.unstubAllEnvs());
    const { cluster, archive, file } = await archivedCluster('s3://acme/shop');
    await cluster.ok('stop');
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
});

it("start fails after init --force, and destroy does not call the old archive that cluster's", async () => {
  const { cluster, archive } = await archivedCluster();
  await cluster.ok('stop');
  const { stderr } = await cluster.run(['init', '--force', '--nodes', '1']);
  expect(stderr).toContain('the new cluster has no backup');
  await expectNoBackup(cluster, archive);
  expect(await cluster.ok('destroy', '--yes')).not.toContain('its archive');
});

describe('destroy', () => {
  it('starts a killed archiver for the last writes, and then deletes the data', async () => {
    const { cluster, archive } = await archivedCluster();
    process.kill(await untilArchiver(cluster, 'running'), 'SIGKILL');
    await untilArchiver(cluster, 'down');
    await cluster.ok('put', 'order', 'paid');
    const report = await cluster.json('destroy', '--yes');
    expect([report.moved, report.archive]).toMatchObject([undefined, { isComplete: true }]);
    expect(await cluster.ok('export', archive)).toContain('paid');
  });

  it.each([true, false])(
    'keeps the data of stopped nodes only if the archive lacks a write: %s',
    async (isBehind) => {
      const { cluster } = await archivedCluster();
      await cluster.ok('stop', 'backup');
      if (isBehind) await cluster.ok('put', 'order', 'paid');
      await cluster.ok('stop');
      const { ok, moved } = await cluster.json('destroy', '--yes');
      expect([ok, moved !== undefined]).toEqual([true, isBehind]);
      if (isBehind)
        expect(await cluster.ok('export', '--from', (moved as { to: string }).to)).toContain(
          'paid',
        );
    },
  );

  it('keeps the data if the archiver cannot work', async () => {
    const { cluster, archive } = await archivedCluster();
    await cluster.ok('stop', 'backup');
    renameSync(archive, `${archive}.away`);
    writeFileSync(archive, 'a file');
    await cluster.ok('put', 'order', 'paid');
    expect((await cluster.run(['destroy', '--yes'])).stderr).toContain('the data was not deleted');
  });

  it('waits for an archiver that runs by itself', async () => {
    const cluster = newCluster();
    const archive = cluster.path('../archive');
    await cluster.ok('init', '--nodes', '1');
    await cluster.ok('start');
    const archiver = new ArchiverProcess(archive, ['--dir', cluster.directory]);
    onTestFinished(async () => void (await archiver.stop()));
    await archiver.upToDate();
    await cluster.ok('put', 'order', 'paid');
    expect(await cluster.json('destroy', '--yes')).not.toHaveProperty('moved');
    await archiver.stop();
    expect(await cluster.ok('export', archive)).toContain('paid');
  });
});
