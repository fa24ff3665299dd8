/**
 * An operator pastes the command of each refusal of `rescue` on several hosts, and no write is lost.
 * The tests build on each other. `rescue-one-machine.e2e.test.ts` has the refusals about sources,
 * `rescue-races.test.ts` those about nodes that are busy, old or returning, and
 * `lost-site-drill.test.ts` those about an archive on another host.
 */

import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';

import { ArchiverProcess } from '../support/archiver-process.ts';
import { RUN_JS } from '../support/cli.ts';
import {
  advised,
  clusterIdOf,
  paste,
  rescueQuickly,
  startHosts,
  Watched,
} from '../support/rescue-hosts.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { pace, until } from '../support/until.ts';

const [db1, db2, db3] = [new TempCluster(), new TempCluster(), new TempCluster()];
const [safe, local] = [new TempCluster(), new TempCluster()];
const archive = safe.path('archive');
let addresses: string[];
let archiver: ArchiverProcess | undefined;

// A test starts many processes, and a rescue waits for 30 s of silence.
vi.setConfig({ testTimeout: 900_000 });

afterAll(async () => {
  await archiver?.stop();
  await Promise.all([db1, db2, db3, safe, local].map((host) => host.dispose()));
});

/** Archives a write, and stops the archiver. */
async function putArchived(host: TempCluster, key: string, location = archive): Promise<void> {
  await host.ok('put', key, '1');
  archiver = new ArchiverProcess(location, ['--dir', host.directory]);
  await archiver.upToDate();
  await archiver.stop();
}

async function startAlone(host: TempCluster, pid: number): Promise<void> {
  await host.ok('start', '--no-wait');
  await until(async () => {
    await pace();
    return (await host.run(['metrics', String(pid), '--timeout', '3s'])).status === 0;
  }, `node ${pid}`);
}

const exported = (host: TempCluster, data: string) => host.ok('export', '--from', data);

it('restores both named sources if tls/ was not saved', async () => {
  addresses = await startHosts([db1, db2, db3], '127.0.0.93');
  await putArchived(db1, 'early');
  await db1.ok('stop');
  await db2.ok('put', 'late', '1');
  for (const host of [db2, db3]) await host.ok('crash', 'all');
  for (const name of ['data', 'tls'])
    await paste(db2, `cp -a ${name} ${safe.path(`saved-${name}`)}`);
  mkdirSync(safe.path('new'));
  const line = `omnikv rescue ${archive} --from saved-data --advertise ${addresses[1]} --dir new --yes`;
  await paste(safe, advised(await paste(safe, line, 64), '--new-authority'));
  expect(await exported(safe, 'new/data')).toContain('"late"');
});

it('keeps a saved disk on the way to the survivor, and past its agreement', async () => {
  await startAlone(db1, 1);
  // This file says that node 1 has agreed to a rescue on db3.
  writeFileSync(db1.path('data', 'node1', 'rescuer'), '3\n');

  const incomplete = await paste(safe, 'omnikv rescue --from saved-data --yes', 64);
  const line = advised(incomplete, 'rescue')
    .replace('HOST', addresses[1]!)
    .replace(/DIR$/, 'saved-tls');
  const misplaced = await paste(safe, line, 69);
  // A host whose own data is unreadable advises the same command.
  renameSync(db3.path('data', 'node3', 'log'), db3.path('log'));
  const damaged = await paste(db3, `omnikv rescue --from ${safe.path('saved-data')}`, 69);
  renameSync(db3.path('log'), db3.path('data', 'node3', 'log'));
  expect(damaged.stderr).toContain('has survived too');
  expect(advised(damaged, 'rescue')).toBe(advised(misplaced, 'rescue'));
  const agreed = await paste(db1, `${advised(misplaced, 'rescue')} --yes`, 69);
  const { stdout } = await paste(db1, advised(agreed, '--take-over'));
  expect(stdout).toMatch(/are refused, which may mean a stopped node or a firewall/);
  expect(await db1.ok('get', 'late')).toBe('1');
  await paste(db1, advised(await paste(db2, 'omnikv rescue --yes', 69), 'status'));
});

it('lets two clusters that were rescued from the same one name each other, and save their keys', async () => {
  await db1.ok('stop');
  await paste(db2, 'omnikv rescue --yes');
  await db2.ok('put', 'forked', '1');
  await db1.ok('start');
  const findingOn = (host: TempCluster) =>
    until(async () => {
      await pace();
      const { stdout, stderr } = await host.run(['why']);
      return /each was restored to replace/.test(stdout) && stdout + stderr;
    }, 'the finding');
  expect(await findingOn(db2)).toContain(`${clusterIdOf(db1)} at ${addresses[0]}, began at`);
  await paste(db2, advised({ stderr: await findingOn(db1) }, 'export'));
  expect(readFileSync(db2.path('other.jsonl'), 'utf8')).toContain('"forked"');
  await db2.ok('stop');
});

it('brings back the writes of a lost successor, on an old host and in an empty directory', async () => {
  await putArchived(db1, 'latest');
  await db1.ok('stop');
  const replaced = await paste(db3, 'omnikv rescue --yes', 69);
  await paste(db3, advised(replaced, 'stop'));
  await paste(db3, advised(replaced, '--cluster'));
  expect(await exported(db3, 'rescued/data')).toContain('"latest"');

  const flags = `--advertise ${addresses[1]} --keep-authority saved-tls --yes`;
  await paste(
    safe,
    advised(await paste(safe, `omnikv rescue --from saved-data ${flags}`, 69), '--cluster'),
  );
  expect(await exported(safe, 'data')).toContain('"latest"');
});

it('lets a retired node join the new cluster', async () => {
  await db1.ok('start');
  expect((await db3.json('start')).error?.code).toBe('OMNIKV_CLUSTER_REPLACED');
  const { stderr } = await paste(db3, 'omnikv rescue', 69);
  const { stdout } = await paste(db1, /omnikv invite node/.exec(stderr)![0]);
  await paste(db3, `${/^omnikv join \S+/.exec(stdout)![0]} --force --listen ${addresses[2]}`);
  await db3.ok('start');
  expect(await db3.ok('get', 'latest')).toBe('1');
});

it('leaves the start of a node to its supervisor, and then changes nothing', async () => {
  await db3.ok('stop');
  let node = new Watched(db3, [RUN_JS, 'run']);
  onTestFinished(() => node.kill());
  await db1.ok('wait', '--for', 'leader');
  await db1.ok('put', 'supervised', '1');
  await node.kill();
  const refusal = await paste(db3, 'omnikv rescue --yes', 69);
  expect(refusal.stderr).toContain('no write is lost if');
  node = new Watched(db3, [RUN_JS, 'run']);
  await db1.ok('wait', '--for', 'leader');
  expect(await db1.ok('get', 'supervised')).toBe('1');
  expect((await paste(db3, advised(refusal, 'rescue'))).stdout).toContain('nothing was changed');
});

it('restores the successor of a cluster without a port, if an old copy is rescued', async () => {
  await local.ok('start');
  await putArchived(local, 'first', local.path('archive'));
  await local.ok('stop');
  await paste(local, 'rm -r data/node2 data/node3 && mkdir old && cp -a config data old');
  expect(await rescueQuickly(local)).toMatch(/^restored/);
  await local.ok('start');
  await putArchived(local, 'second', local.path('archive'));
  await paste(local, advised(await paste(local, 'omnikv rescue --dir old --yes', 69), 'restore'));
  expect(await exported(local, 'old/rescued/data')).toContain('"second"');
});

it('sends the operator to an intact survivor if the snapshot of this one is damaged', async () => {
  const hosts = Array.from({ length: 5 }, () => new TempCluster());
  onTestFinished(async () => void (await Promise.all(hosts.map((host) => host.dispose()))));
  const [damaged, intact] = hosts as [TempCluster, TempCluster];
  await startHosts(hosts, '127.0.0.94');
  await damaged.ok('leader', 'move', '1');
  await damaged.ok('put', 'kept', '1');
  await damaged.ok('backup', 'only-for-a-snapshot');
  await damaged.ok('verify');
  for (const host of hosts.slice(2)) await host.ok('crash', 'all');
  // A running node would rewrite its snapshot.
  await damaged.ok('stop');
  await paste(damaged, 'truncate -s 100 data/node1/snap/*.snap');
  const refusal = await paste(damaged, 'omnikv rescue --skip-unreadable --yes', 69);
  expect(refusal.stderr).toContain('another node has survived');
  await paste(damaged, advised(refusal, 'stop'));
  await paste(intact, `${advised(refusal, 'rescue')} --yes`);
  expect(await intact.ok('get', 'kept')).toBe('1');
});
