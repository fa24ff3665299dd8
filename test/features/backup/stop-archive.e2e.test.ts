/** What `stop` (Y65) and `destroy` (Y70) say about the archive is what the archive can restore. */

import { execFileSync } from 'node:child_process';
import { readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';

import { findCluster, stopNodes } from '../../../src/core/cluster/index.ts';
import { checkStoppedArchive } from '../../../src/features/backup/cli/stopped-archive.ts';
import { findArchiver } from '../../../src/features/backup/cluster/archiver-record.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';
import { ArchiverProcess } from '../../support/archiver-process.ts';
import { newCluster, untilArchiver, untilPrinted } from '../../support/kept-backup.ts';

const UP_TO_DATE = 'the archive is up to date';

async function archivedCluster(cluster = newCluster(), shape = ['--nodes', '1']) {
  const archive = cluster.path('../backups/shop');
  await cluster.ok('init', ...shape, '--backup', archive);
  await cluster.ok('start');
  return { cluster, archive, osPid: await untilArchiver(cluster, 'running') };
}

describe('stop', () => {
  it('names a moment while the nodes serve, and counts the writes that follow the archiver', async () => {
    const { cluster } = await archivedCluster(newCluster(), ['--redis']);
    const directory = findCluster({ features: CLUSTER_FEATURES, directory: cluster.directory });
    const archiver = await findArchiver(directory);
    const putLarge = async (): Promise<void> => {
      // Ten of these values fill more than one segment.
      for (let count = 0; count < 10; count++)
        expect((await cluster.run(['put', 'large', '-'], { input: 'v'.repeat(1e6) })).status).toBe(
          0,
        );
    };
    await putLarge();
    expect(await cluster.ok('stop', 'backup', '--timeout', '60s')).toMatch(
      /has the writes up to \d{4}-/,
    );
    await cluster.ok('put', 'late', '1');
    await cluster.ok('put', 'late', '2');
    const stopped = await stopNodes(directory, { pids: directory.pids });
    expect(await checkStoppedArchive(directory, archiver, stopped)).toMatchObject({
      kind: 'behind',
      entryCount: 2,
    });
  });

  it('warns after a killed archiver, completes the archive as advised, and notices lost snapshots', async () => {
    const { cluster, archive, osPid } = await archivedCluster(newCluster(), ['--nodes', '3']);
    const stop = () => cluster.run(['stop', '--timeout', '60s']);
    const start = () => cluster.ok('start').then(() => untilArchiver(cluster, 'running'));
    await untilPrinted(cluster, ['status'], 'had every write');
    process.kill(osPid, 'SIGKILL');
    await untilArchiver(cluster, 'down');
    await cluster.ok('put', 'order', 'paid');
    expect(await stop()).toMatchObject({
      status: 0,
      stderr: expect.stringMatching(
        /may lack the last writes, after \d{4}-.*not running.*omnikv start/s,
      ),
    });
    await start();
    expect((await stop()).stdout).toContain(UP_TO_DATE);
    expect(await cluster.ok('export', archive)).toContain('paid');

    await start();
    for (const name of readdirSync(archive))
      if (name.endsWith('.snapshot')) rmSync(`${archive}/${name}`);
    const { stdout, stderr } = await stop();
    // On a slow machine, the archiver has noticed the loss and stored a new snapshot.
    if (stdout.includes(UP_TO_DATE)) await cluster.ok('export', archive);
    else expect(stderr).toMatch(/the archive (?:has no state to restore|may lack)/);
  });
});

describe('destroy', () => {
  it('starts a killed archiver for the last writes, and then deletes the data', async () => {
    const { cluster, archive, osPid } = await archivedCluster();
    process.kill(osPid, 'SIGKILL');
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

  it('keeps the data if the archiver cannot work, whose new directory was hidden from git', async () => {
    const cluster = newCluster();
    const git = (...words: string[]) =>
      execFileSync('git', words, { cwd: cluster.root }).toString();
    git('init', '--quiet');
    writeFileSync(cluster.path('../.gitignore'), 'dist\r\n\r\nbuild\r\n');
    const { archive } = await archivedCluster(cluster);
    expect(git('ls-files', '--others')).toContain('.snapshot');
    expect(git('ls-files', '--others', '--exclude-standard')).not.toContain('backups/shop');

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
    // The write must still be in the archiver's memory when the command begins.
    const archiver = new ArchiverProcess(archive, ['--dir', cluster.directory]);
    onTestFinished(async () => void (await archiver.stop()));
    await archiver.upToDate();
    await cluster.ok('put', 'order', 'paid');
    expect(await cluster.json('destroy', '--yes')).not.toHaveProperty('moved');
    await archiver.stop();
    expect(await cluster.ok('export', archive)).toContain('paid');
  });
});
