/** An older copy of a cluster leaves its archive alone, and each way on that it prints works (Y71). */

import { cpSync, readFileSync, rmSync } from 'node:fs';
import { hostname } from 'node:os';
import { expect, it } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { followInTest, type ArchiverProcess } from '../../support/archiver-process.ts';
import { newCluster, untilArchiver, untilPrinted } from '../../support/kept-backup.ts';
import { printedIn } from '../../support/printed-command.ts';
import { clusterIdOf } from '../../support/rescue-hosts.ts';
import type { TempCluster } from '../../support/temp-cluster.ts';

/** Saves the data of a stopped cluster, and returns a function that puts it back as a disk's snapshot would. */
function saveData(cluster: TempCluster): () => void {
  const [data, saved] = [cluster.path('data'), cluster.path('../saved')];
  cpSync(data, saved, { recursive: true });
  return () => {
    rmSync(data, { recursive: true });
    cpSync(saved, data, { recursive: true });
    // A snapshot keeps the inodes, so it passes for the original, like a copy without this record.
    rmSync(cluster.path('data/node1/home.json'));
  };
}

async function untilArchived(cluster: TempCluster, value: string, ...source: string[]) {
  await cluster.ok('put', 'order', value);
  await untilPrinted(cluster, ['export', ...source], value);
}

it('start fails on older data, and the backup goes on after either way', async () => {
  const cluster = newCluster();
  const archive = cluster.path('../archive');
  const address = `127.0.0.1:${(await freePorts(1))[0]!}`;
  await cluster.ok('init', '--nodes', '1', '--listen', address);
  await cluster.ok('start', '--backup', archive);
  await cluster.ok('stop');
  const rollBack = saveData(cluster);
  const startOlder = async (value: string) => {
    await cluster.ok('put', 'order', value);
    await cluster.ok('stop');
    rollBack();
    const started = await cluster.run(['start']);
    expect(started.stderr).toMatch(/lacks at least \d+ archived entr\w+ from \S+Z to \S+Z/);
    expect(started.stderr).toContain(`last written by ${hostname()}:${cluster.directory}`);
    expect(await cluster.ok('export', archive)).toContain(value);
    return started;
  };
  await cluster.ok('start');
  await startOlder('given-up');
  const status = await cluster.run(['status']);
  expect(status.status).toBe(3);
  expect((await cluster.json('adopt', archive)).error?.code).toBe('OMNIKV_ARCHIVE_DIFFERS');
  await cluster.ok(...printedIn(status, /adopt/));
  expect(await cluster.ok('export', archive)).not.toContain('given-up');
  await untilArchiver(cluster, 'running');

  const started = await startOlder('paid');
  await cluster.ok('stop');
  await cluster.ok(...printedIn(started, /restore/));
  await cluster.ok('start');
  expect(await cluster.ok('get', 'order')).toBe('paid');
  await untilArchived(cluster, 'shipped', archive, '--cluster', clusterIdOf(cluster));
  expect((await cluster.json('status')).members).toEqual([1]);
  expect(readFileSync(cluster.path('config/node1.toml'), 'utf8')).toContain(address);
});

it('backup --follow waits and tells the nodes, and the backup goes on after either way', async () => {
  const [cluster, guest] = [newCluster(), newCluster()];
  const archive = guest.path('archive');
  await cluster.ok('init', '--nodes', '1', '--listen', `127.0.0.1:${(await freePorts(1))[0]!}`);
  await cluster.ok('start');
  const follow = async (...flags: string[]): Promise<ArchiverProcess> => {
    const { invitation } = await cluster.json('invite', 'admin', 'archive');
    await guest.ok('join', String(invitation), ...flags);
    return await followInTest(archive, guest);
  };
  const archiver = await follow();
  await cluster.ok('stop');
  const rollBack = saveData(cluster);
  const startOlder = async (value: string): Promise<void> => {
    await untilArchived(cluster, value, archive);
    await cluster.ok('stop');
    rollBack();
    await cluster.ok('start');
    const remedies = /^omnikv_archive_error.*lacks at least.*omnikv restore.*omnikv adopt/m;
    await untilPrinted(cluster, ['metrics'], remedies);
    for (const command of ['status', 'why'])
      expect(printedIn(await cluster.run([command]), /adopt/)).toEqual(['adopt', archive, '--yes']);
    expect(await cluster.ok('export', archive)).toContain(value);
  };
  await cluster.ok('start');
  await startOlder('given-up');
  expect(await guest.json('adopt', archive, '--yes')).toMatchObject({
    givenUp: { writer: `${hostname()}:${guest.directory}` },
  });

  await startOlder('paid');
  await archiver.stop('SIGTERM');
  await cluster.ok('stop');
  await cluster.ok('restore', archive, '--force', '--keep-users');
  await cluster.ok('start');
  expect(await cluster.ok('get', 'order')).toBe('paid');
  await follow('--force');
  await untilArchived(cluster, 'shipped', archive, '--cluster', clusterIdOf(cluster));
});

it('status, why, the log and the metrics of a moved cluster name adopt', async () => {
  const [old, moved] = [newCluster(), newCluster()];
  await old.ok('init', '--nodes', '1');
  await old.ok('start', '--backup', old.path('../archive'));
  await old.ok('stop');
  for (const name of ['config', 'data'])
    cpSync(old.path(name), moved.path(name), { recursive: true });
  await moved.run(['start']);
  for (const words of [['status'], ['why'], ['metrics'], ['logs', 'backup']])
    await untilPrinted(moved, words, /omnikv .*adopt/);
});
