/**
 * The default cluster loses the data of its nodes, and an operator pastes the commands that omnikv
 * prints. The tests build on each other.
 */

import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { afterAll, expect, it, vi } from 'vitest';

import { ArchiverProcess } from '../../support/archiver-process.ts';
import { discard, untilPrinted } from '../../support/kept-backup.ts';
import { filledIn, printedIn } from '../../support/printed-command.ts';
import {
  advised,
  clusterIdOf,
  paste,
  rescueSoon,
  rescueUntil,
} from '../../support/rescue-hosts.ts';
import { TempCluster } from '../../support/temp-cluster.ts';

const [cluster, safe] = [new TempCluster(), new TempCluster()];
const [archive, keyFile, backup] = [safe.path('archive'), safe.path('key'), safe.path('backup')];
let archiver: ArchiverProcess | undefined;

// A test starts many processes, and the first rescue waits until the archive has been quiet for 30 s.
vi.setConfig({ testTimeout: 600_000 });

afterAll(async () => {
  await archiver?.stop();
  // The cluster's own archiver writes to `safe` until the cluster has stopped.
  await discard(cluster, safe);
});

async function startArchiver(): Promise<void> {
  archiver = new ArchiverProcess(archive, ['--dir', cluster.directory, '--key-file', keyFile]);
  await archiver.upToDate();
}

async function lose(...pids: readonly number[]): Promise<void> {
  await cluster.ok('crash', pids.join());
  for (const pid of pids) rmSync(cluster.path('data', `node${pid}`), { recursive: true });
}

async function rescue(status: number, ...words: readonly string[]) {
  const result = await rescueSoon(cluster, words);
  expect(result.status, result.stderr).toBe(status);
  return result;
}

it('brings back three nodes with their settings, the archived writes, the users and the gateway', async () => {
  await cluster.ok('init', '--nodes', '3', '--redis');
  const settings = cluster.path('config', 'node3.toml');
  writeFileSync(
    settings,
    readFileSync(settings, 'utf8').replace('# batch_size = 1', 'batch_size = 2'),
  );
  await cluster.ok('start');
  await cluster.ok('access', 'password', 'shop', '--role', 'writer');
  await cluster.ok('backup', backup);
  await safe.ok('keygen', keyFile);
  await cluster.ok('put', 'lease', '1', '--ttl', '20s');
  await startArchiver();
  await cluster.ok('crash', '1');
  const { version } = await cluster.json('put', 'late', '1');
  await untilPrinted(safe, ['export', archive, '--key-file', keyFile, '--native-only'], '"late"');
  await lose(2, 3);

  const key = readFileSync(keyFile, 'utf8');
  const line = advised(await cluster.run(['status']), 'rescue');
  const locked = await paste(cluster, `${line} ${backup}`, 69);
  expect(locked.stderr).not.toContain('watching');
  const withFile = await paste(cluster, advised(locked, '--stdin'), 69, key);
  const misspelt = await paste(cluster, `${line} misspelt --stdin`, 69, key);
  expect(misspelt.stderr).not.toContain('omnikv rescue');
  const plan = await paste(cluster, advised(withFile, 'rescue'), 64, key);
  expect(plan.stdout).toMatch(/nodes 2 and 3 is gone.*All locks are lost/s);
  const { stdout } = await paste(cluster, advised(plan, '--yes'), 0, key);
  expect(stdout).toContain('serves again, with 3 nodes');
  expect(await cluster.ok('get', 'late')).toBe('1');
  expect((await cluster.json('get', 'lease')).ok).toBe(false);
  expect((await cluster.json('put', 'next', '1')).version).toBeGreaterThan(Number(version));
  expect(await cluster.ok('access', 'list')).toContain('shop');
  expect(readFileSync(settings, 'utf8')).toMatch(/^batch_size = 2/m);
  expect((await paste(cluster, 'redis-cli -s run/redis.sock set job 1')).stdout).toBe('OK\n');
  await archiver!.stop();
  await startArchiver();
  expect(archiver!.output).toContain(`${archive}/${clusterIdOf(cluster)}`);
});

it('keeps a saved disk in the command that goes on without the archive', async () => {
  await archiver!.stop();
  rmSync(archive, { recursive: true });
  await cluster.ok('crash', '1');
  await cluster.ok('put', 'later', '2');
  await cluster.ok('crash', '2');
  renameSync(cluster.path('data', 'node2'), safe.path('disk'));
  await lose(3);
  const refusal = await rescue(69, 'rescue', '--from', safe.path('disk'), '--yes');
  await rescue(0, ...printedIn(refusal, /--skip-unreadable/));
  expect(await cluster.ok('get', 'later')).toBe('2');
});

it('reports once what a killed command has done, and starts its nodes', async () => {
  const oldId = clusterIdOf(cluster);
  await lose(2, 3);
  const first = await rescueUntil(cluster, 'rename 1');
  expect(first.output).toMatch(/committed.json\nreached\n$/);
  await first.kill();
  expect(await cluster.json('rescue')).toMatchObject({
    outcome: 'restored',
    clusterId: clusterIdOf(cluster),
    predecessors: [oldId, expect.any(String), expect.any(String)],
    source: cluster.path('data', 'node1'),
    movedTo: expect.stringContaining('data.old-'),
    isServing: true,
  });
  expect((await paste(cluster, 'redis-cli -s run/redis.sock get job')).stdout).toBe('1\n');
  expect(await cluster.json('rescue')).toMatchObject({ outcome: 'unneeded' });
});

it('takes a backup file if no node is left', async () => {
  await cluster.ok('backup', safe.path('latest'));
  await lose(1, 2, 3);
  const words = printedIn(await rescue(69, 'rescue', '--yes'), /BACKUP/);
  await rescue(0, ...filledIn(words, { BACKUP: safe.path('latest') }));
  expect(await cluster.ok('get', 'later')).toBe('2');
});

it('keeps a source that is stored in data/rescue/', async () => {
  await cluster.ok('stop');
  const source = cluster.path('data', 'rescue', 'node2');
  cpSync(cluster.path('data', 'node2'), source, { recursive: true });
  for (const pid of [1, 2, 3]) rmSync(cluster.path('data', `node${pid}`), { recursive: true });
  await rescue(0, 'rescue', '--from', source, '--skip-unreadable', '--yes');
  expect(await cluster.ok('get', 'later')).toBe('2');
  expect(readdirSync(source)).toContain('IDENTITY');
});

it('means an empty working directory, and not its parent, in the form for a directory without a node', async () => {
  const folder = cluster.path('drill');
  mkdirSync(folder);
  const words = ['rescue', safe.path('latest'), '--advertise', '127.0.0.1'];
  const { stderr } = await cluster.run(words, { cwd: folder });
  expect(stderr).toContain(`${folder} has no node`);
});

it('takes the writes from an archive that was turned on while the survivor was down', async () => {
  await cluster.ok('crash', '3');
  await cluster.ok('start', '1,2', '--backup', safe.path('unreported'));
  await cluster.ok('put', 'archived', '3');
  await untilPrinted(safe, ['export', 'unreported', '--native-only'], '"archived"');
  await cluster.ok('stop');
  for (const pid of [1, 2]) rmSync(cluster.path('data', `node${pid}`), { recursive: true });
  await rescue(0, 'rescue', '--skip-unreadable', '--yes');
  expect(await cluster.ok('get', 'archived')).toBe('3');
});
