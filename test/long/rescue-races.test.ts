/**
 * `rescue` meets nodes that are busy, and nodes and archives that come or go in
 * the middle of it. An operator pastes the command of each refusal, and loses no write.
 */

import { existsSync, readFileSync, renameSync } from 'node:fs';
import { expect, it, onTestFinished, vi } from 'vitest';

import { BACKUPS_FILE } from '../../src/features/backup/cluster/backups-file.ts';
import { ArchiverProcess } from '../support/archiver-process.ts';
import { holdAt } from '../support/held-command.ts';
import { printedIn } from '../support/printed-command.ts';
import { advised, clusterIdOf, paste, startHosts } from '../support/rescue-hosts.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { pace, until, wallClockMs } from '../support/until.ts';

/** With this preload, a node never notices a rescue, because its `stat` hangs as on a stalled disk. */
const STALLED_STAT = `
  import files from 'node:fs/promises';
  import { syncBuiltinESMExports } from 'node:module';
  const { stat } = files;
  files.stat = (path, ...rest) =>
    stat(path, ...rest).then((status) =>
      String(path).endsWith('data/rescue') ? new Promise(() => {}) : status);
  syncBuiltinESMExports();`;

// A rescue waits 30 s for an election.
vi.setConfig({ testTimeout: 1_200_000 });

/** A stopped cluster in which node 1 lacks the key `late`, and nodes 2 and 3 have it. */
async function withStaleNode(nodeCount: 3 | 5): Promise<TempCluster> {
  const cluster = new TempCluster();
  onTestFinished(() => cluster.dispose());
  const stale = nodeCount === 3 ? '1' : '1,5';
  await paste(cluster, `omnikv init --nodes ${nodeCount}`);
  for (const words of ['start', 'put early 1', 'verify', `stop ${stale}`, 'put late 1', 'stop'])
    await paste(cluster, `omnikv ${words} --timeout 90s`);
  return cluster;
}

function unmount(cluster: TempCluster, ...pids: readonly number[]): void {
  for (const pid of pids)
    renameSync(cluster.path('data', `node${pid}`), cluster.path(`disk${pid}`));
}

function mount(cluster: TempCluster, pid: number): void {
  renameSync(cluster.path(`disk${pid}`), cluster.path('data', `node${pid}`));
}

/** Returns the first two hosts of a cluster whose other hosts are lost. Both have the key `early`. */
async function withTwoHostsLeft(hostCount: 3 | 5, ip: string): Promise<[TempCluster, TempCluster]> {
  const hosts = Array.from({ length: hostCount }, () => new TempCluster());
  onTestFinished(async () => void (await Promise.all(hosts.map((host) => host.dispose()))));
  const [db1, db2] = hosts as [TempCluster, TempCluster];
  await startHosts(hosts, ip);
  await db1.ok('leader', 'move', '1');
  await db1.ok('put', 'early', '1');
  await db1.ok('verify');
  for (const host of hosts.slice(2)) await host.ok('crash', 'all');
  return [db1, db2];
}

async function untilLeaderless(host: TempCluster): Promise<void> {
  await until(async () => {
    await pace();
    return (await host.run(['status'])).status === 69;
  }, 'the loss of the leader');
}

it.each([
  ['runs, but gives no status', 'pause 2', /omnikv resume/],
  ['enough members run to elect a leader', 'cut 1-2', /omnikv heal/],
])('leads from "%s" back to the same cluster', async (reason, fault, remedy) => {
  const cluster = await withStaleNode(3);
  const oldId = clusterIdOf(cluster);
  await cluster.ok('start', '2', '--no-wait');
  await cluster.ok(...fault.split(' '));
  await cluster.ok('start', '1', '--no-wait');
  unmount(cluster, 3);
  const refusal = await paste(cluster, 'omnikv rescue --yes', 69);
  expect(refusal.stderr).toContain(reason);
  const why = await cluster.runAsTyped(printedIn(refusal, /omnikv why/));
  expect(await cluster.runAsTyped(printedIn(why, remedy))).toMatchObject({ status: 0 });
  expect([await cluster.ok('get', 'late'), clusterIdOf(cluster)]).toEqual(['1', oldId]);
});

it('uses a newer survivor that has appeared just before the point of no return', async () => {
  const cluster = await withStaleNode(5);
  unmount(cluster, 2, 3, 4, 5);
  const rescue = await holdAt(cluster, 'writing the new cluster', ['rescue', '--yes']);
  mount(cluster, 2);
  const refusal = await rescue.finish();
  expect(refusal.stderr).toContain('have changed meanwhile');
  await paste(cluster, advised(refusal, 'rescue'));
  expect(await cluster.ok('get', 'late')).toBe('1');
});

it('keeps the cluster if the data of a quorum is back before the point of no return', async () => {
  const cluster = await withStaleNode(3);
  const oldId = clusterIdOf(cluster);
  unmount(cluster, 2, 3);
  const rescue = await holdAt(cluster, 'writing the new cluster', ['rescue', '--yes']);
  mount(cluster, 2);
  const refusal = await rescue.finish();
  expect(refusal.stderr).toContain('no write is lost if');
  await paste(cluster, advised(refusal, 'start'));
  await paste(cluster, advised(refusal, 'rescue'));
  expect([await cluster.ok('get', 'late'), clusterIdOf(cluster)]).toEqual(['1', oldId]);
});

it('keeps the cluster if it has a leader again when the question is answered', async () => {
  const cluster = await withStaleNode(3);
  const oldId = clusterIdOf(cluster);
  unmount(cluster, 2, 3);
  const rescue = await holdAt(cluster, 'All locks are lost', ['rescue', '--yes']);
  for (const pid of [2, 3]) mount(cluster, pid);
  await cluster.ok('start');
  await cluster.ok('put', 'latest', '1');
  const refusal = await rescue.finish();
  expect(refusal.stderr).toContain('has a leader again');
  expect((await cluster.runAsTyped(printedIn(refusal, /omnikv status/))).stdout).toContain(
    'leader',
  );
  expect([await cluster.ok('get', 'latest'), clusterIdOf(cluster)]).toEqual(['1', oldId]);
});

it('keeps the write of a short return after "has just given a sign of life"', async () => {
  const [db1, db2] = await withTwoHostsLeft(3, '127.0.0.96');
  await db2.ok('crash', 'all');
  await untilLeaderless(db1);
  const rescue = await holdAt(db1, 'All locks are lost', ['rescue', '--yes']);
  await db2.ok('start');
  await db2.ok('put', 'late', '1');
  await db2.ok('crash', 'all');
  await untilLeaderless(db1);
  const refusal = await rescue.finish();
  expect(refusal.stderr).toContain('has just given a sign of life');
  await paste(db1, advised(refusal, 'rescue'));
  expect([await db1.ok('get', 'early'), await db1.ok('get', 'late')]).toEqual(['1', '1']);
});

it.each(['stopping node', 'writing the new cluster'])(
  'does not give up an archive that "can no longer be read" from the step "%s" on',
  async (step) => {
    const cluster = new TempCluster();
    onTestFinished(() => cluster.dispose());
    const [archive, away] = [cluster.path('archive'), cluster.path('away')];
    await cluster.ok('start');
    const archiver = new ArchiverProcess(archive, ['--dir', cluster.directory]);
    onTestFinished(async () => void (await archiver.stop()));
    await archiver.upToDate();
    const reports = cluster.path('data', 'node1', BACKUPS_FILE);
    await until(
      () => existsSync(reports) && readFileSync(reports, 'utf8').includes(archive),
      'a report to node 1',
    );
    await cluster.ok('stop', '1');
    await cluster.ok('put', 'late', '1');
    await archiver.passed(wallClockMs());
    await archiver.stop();
    await cluster.ok('stop');
    unmount(cluster, 2, 3);
    const rescue = await holdAt(cluster, step, ['rescue', '--skip-unreadable', '--yes']);
    renameSync(archive, away);
    const refusal = await rescue.finish();
    expect(refusal.stderr).toContain('can no longer be read: its snapshots have disappeared');
    const retry = advised(refusal, 'rescue');
    expect((await paste(cluster, retry, 69)).stderr).toContain('may have later writes');
    renameSync(away, archive);
    await paste(cluster, retry);
    expect(await cluster.ok('get', 'late')).toBe('1');
  },
);

it('goes on when a survivor that "has not agreed" answers again', async () => {
  const [db1, db2] = await withTwoHostsLeft(5, '127.0.0.97');
  const oldId = clusterIdOf(db1);
  await untilLeaderless(db1);
  const rescue = await holdAt(db1, 'stopping node 1', ['rescue', '--yes']);
  await db2.ok('pause', '2');
  const refusal = await rescue.finish();
  await db2.ok('resume', '2');
  expect(refusal.stderr).toContain('has not agreed');
  expect(clusterIdOf(db1)).toBe(oldId);
  await paste(db1, advised(refusal, 'rescue'));
  expect(await db1.ok('get', 'early')).toBe('1');
});

it('keeps a saved disk on the way past a node that "has not stopped"', async () => {
  const cluster = await withStaleNode(3);
  const oldId = clusterIdOf(cluster);
  const preload = `--import=data:text/javascript,${encodeURIComponent(STALLED_STAT)}`;
  await paste(cluster, `export OMNIKV_NODE_OPTIONS="${preload}"; omnikv start 1 --no-wait`);
  await until(async () => {
    await pace();
    return (await cluster.run(['metrics', '1', '--timeout', '3s'])).status === 0;
  }, 'node 1');
  unmount(cluster, 2, 3);
  const refusal = await paste(cluster, 'omnikv rescue --from disk2 --yes', 69);
  expect(refusal.stderr).toContain('node 1 has not stopped');
  const why = await cluster.runAsTyped(printedIn(refusal, /omnikv why/));
  expect([why.status, clusterIdOf(cluster)]).toEqual([69, oldId]);
  await paste(cluster, advised(refusal, 'stop'));
  await paste(cluster, advised(refusal, 'rescue'));
  expect(await cluster.ok('get', 'late')).toBe('1');
});
