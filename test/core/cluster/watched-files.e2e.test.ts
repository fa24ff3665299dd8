/** An application that shares the cluster's directory must not be restarted by its file watcher. */

import { readdirSync, statSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';

import {
  isArchiveReported,
  readBackupsFile,
} from '../../../src/features/backup/cluster/backups-file.ts';
import { nodeFileSystem } from '../../../src/core/base/platform/node/node-file-system.ts';
import { ArchiverProcess } from '../../support/archiver-process.ts';
import { testCluster, type TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

/** What nodemon, with or without ts-node, and Python's reloaders watch by default. */
const WATCHED = /\.(?:[cm]?[jt]s|json|py)$/;

function watchedFiles(cluster: TempCluster): Record<string, bigint> {
  const names = readdirSync(cluster.directory, { recursive: true, encoding: 'utf8' });
  return Object.fromEntries(
    names
      .filter((name) => WATCHED.test(name))
      .map((name) => [name, statSync(cluster.path(name), { bigint: true }).ctimeNs]),
  );
}

/** Returns a function that runs the dashboard's test writers at exactly the given nodes. */
async function startDashboard(cluster: TempCluster) {
  const dashboard = cluster.begin('dashboard', '--no-open');
  const [, address, token] = await until(
    () => /(http:\S+)\/#(\S+)\s/.exec(dashboard.stdout) ?? undefined,
    'its address',
  );
  return async (nodes: readonly number[]): Promise<void> => {
    const response = await fetch(`${address}/api/writers`, {
      method: 'POST',
      headers: {
        Authorization: `Bearer ${token}`,
        Origin: address!,
        'Content-Type': 'application/json',
      },
      body: JSON.stringify({ nodes }),
    });
    expect(response.ok).toBe(true);
  };
}

it('nodes, a gateway, an archiver and the dashboard change no watched file while they run', async () => {
  const cluster = testCluster();
  await cluster.ok('init', '--nodes', '3', '--redis');
  await cluster.ok('start');
  const archiver = new ArchiverProcess(cluster.path('archive'), ['--dir', cluster.directory]);
  onTestFinished(async () => void (await archiver.stop()));
  const setWriters = await startDashboard(cluster);
  await archiver.upToDate();
  const changeOf = (...path: string[]) =>
    statSync(cluster.path(...path), { throwIfNoEntry: false })?.ctimeMs;
  const hasRoutineReports = (pid: number) =>
    changeOf('data', `node${pid}`, 'backups.latest') !== undefined;
  const isKnown = (pid: number) =>
    isArchiveReported(
      readBackupsFile(nodeFileSystem, cluster.path('data', `node${pid}`, 'backups.json')),
    );
  await until(() => [1, 2, 3].every(isKnown), 'the nodes to know of the archive');
  const before = watchedFiles(cluster);
  const firstReport = changeOf('run', 'redis.report');

  await setWriters([1]);
  await cluster.ok('put', 'key', '1');
  await cluster.ok('leader', 'move');
  await cluster.statusOnce(0);
  await setWriters([]);
  // A node saves an archive's routine report twice a minute.
  await until(() => [1, 2, 3].every(hasRoutineReports), 'routine reports to be saved', 120_000);

  expect(changeOf('run', 'redis.report')).not.toBe(firstReport);
  expect(Object.keys(before)).toContain('run/dashboard.json');
  expect(watchedFiles(cluster)).toEqual(before);
}, 300_000);
