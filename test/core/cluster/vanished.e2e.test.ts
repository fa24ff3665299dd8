/**
 * A running cluster can lose its files in `run/`, its sockets or its directory. Each is recreated
 * or reported, no process is left behind, and no other cluster is affected.
 */

import { execFileSync, spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { removeDirectoryInUse } from '../../support/remove-directory.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

const SOCKETLESS = fileURLToPath(new URL('../../support/socketless-disk.c', import.meta.url));
const hasCompiler = spawnSync('cc', ['--version']).status === 0;
if (!hasCompiler) process.stdout.write('left out: a socketless disk needs a C compiler (cc)\n');

async function start(cluster: TempCluster, nodeCount: number): Promise<void> {
  await cluster.ok('init', '--nodes', `${nodeCount}`);
  await cluster.ok('start');
  await cluster.ok('put', 'key', '5');
}

function newCluster(name: string): TempCluster {
  const cluster = new TempCluster(name);
  onTestFinished(() => cluster.dispose());
  return cluster;
}

describe('a running cluster of three nodes', () => {
  const cluster = new TempCluster('lab');
  beforeAll(() => start(cluster, 3));
  afterAll(() => cluster.dispose());

  it('recreates all of run/, so that commands reach the nodes and the nodes reach each other (S12)', async () => {
    const before = cluster.livingProcesses();
    removeDirectoryInUse(cluster.path('run'));
    const socketOf = (pid: number): string => cluster.path('run', `node${pid}.sock`);
    await until(() => [1, 2, 3].every((pid) => existsSync(socketOf(pid))), 'sockets made again');
    expect(await cluster.ok('get', 'key')).toBe('5');
    expect((await cluster.statusOnce(0)).health).toBe('healthy');
    // Broken links are redialled at the new sockets.
    await cluster.ok('restart', '1');
    await cluster.ok('wait', '--for', 'synced');
    expect(cluster.livingProcesses().filter((osPid) => before.includes(osPid))).toHaveLength(2);
    expect((await cluster.statusOnce(0)).health).toBe('healthy');
  });

  it('loses no write if older copies take the names of its last segments, and sets them aside (D50)', async () => {
    const copies = [1, 2, 3].map((pid) => {
      const log = cluster.path(`data/node${pid}/log`);
      const name = readdirSync(log).findLast((each) => each.endsWith('.seg'))!;
      return { path: join(log, name), bytes: readFileSync(join(log, name)) };
    });
    // The value is longer than the block that a later direct write would put back.
    await cluster.ok('put', 'long', 'x'.repeat(10_000));
    await cluster.ok('put', 'count', '6');
    await cluster.ok('wait', '--for', 'synced');
    for (const { path, bytes } of copies) {
      writeFileSync(cluster.path('copy'), bytes);
      renameSync(cluster.path('copy'), path);
    }
    await cluster.ok('incr', 'count');
    await cluster.ok('stop');
    await cluster.ok('start');
    expect(await cluster.ok('get', 'count')).toBe('7');
    for (const { path, bytes } of copies)
      expect(readFileSync(`${path}.1.aside`).equals(bytes)).toBe(true);
  });

  it('writes a log again that is deleted on all nodes, which then survives their crash (D50)', async () => {
    const repairsOf = (pid: number) =>
      readFileSync(cluster.path(`logs/node${pid}.log`), 'utf8').split('filesRewritten').length;
    const before = [1, 2, 3].map(repairsOf);
    for (const pid of [1, 2, 3]) {
      // One rename removes all files at once, so the test does not race with the repair.
      renameSync(cluster.path(`data/node${pid}/log`), cluster.path('deleted'));
      rmSync(cluster.path('deleted'), { recursive: true });
    }
    await cluster.ok('put', 'during', '6');
    await until(() => before.every((count, at) => repairsOf(at + 1) > count), 'the repairs');
    expect(JSON.stringify((await cluster.json('status')).findings)).toContain('filesRewritten');
    await cluster.ok('put', 'after', '7');
    await cluster.ok('crash', 'all');
    await cluster.ok('recover');
    for (const [key, value] of Object.entries({ key: '5', during: '6', after: '7' }))
      expect(await cluster.ok('get', key)).toBe(value);
  });

  it('has no copy that starts if its nodes were copied at different times', async () => {
    const copy = cluster.path('../copy');
    execFileSync('cp', ['-r', cluster.path(), copy]);
    for (let index = 0; index < 20; index++) await cluster.ok('incr', 'n');
    rmSync(join(copy, 'data', 'node2'), { recursive: true });
    execFileSync('cp', ['-r', cluster.path('data', 'node2'), join(copy, 'data')]);
    for (const command of ['start', 'recover']) {
      const refused = await cluster.json(command, '--dir', copy);
      expect([refused.status, refused.error?.code]).toEqual([65, 'OMNIKV_INCONSISTENT_COPY']);
    }
    // Follow the advice in the error.
    await cluster.ok('stop');
    rmSync(copy, { recursive: true });
    execFileSync('cp', ['-r', cluster.path(), copy]);
    for (const directory of [copy, cluster.path()]) {
      await cluster.ok('start', '--dir', directory);
      expect(await cluster.ok('incr', 'n', '--dir', directory)).toBe('21');
    }
    expect(cluster.livingProcesses()).toHaveLength(6);
    await cluster.ok('destroy', '--yes', '--dir', copy);
    expect(cluster.livingProcesses()).toHaveLength(3);
  });

  it('serves on while a node whose data is removed exits, instead of writing to unlinked files (S12)', async () => {
    removeDirectoryInUse(cluster.path('data', 'node2'));
    await cluster.ok('wait', '--for', 'node=2:down');
    expect(await cluster.ok('logs', '2')).toContain('OMNIKV_DATA_MISSING');
    expect(await cluster.ok('get', 'key')).toBe('5');
    expect((await cluster.json('recover', '2')).error?.code).toBe('OMNIKV_DATA_MISSING');
  });

  it('exits when its directory is removed, and does not recreate it (S12)', async () => {
    removeDirectoryInUse(cluster.path());
    await until(() => cluster.livingProcesses().length === 0, 'all nodes end');
    expect(existsSync(cluster.path())).toBe(false);
    mkdirSync(cluster.path());
  });
});

describe('a running cluster of one node', () => {
  const cluster = new TempCluster('lab');
  beforeAll(() => start(cluster, 1));
  afterAll(() => cluster.dispose());

  it('has a copy that is a separate, stopped cluster, and neither can control the other', async () => {
    const before = cluster.livingProcesses();
    execFileSync('cp', ['-r', cluster.path(), cluster.path('../copy')]);
    const inCopy = ['--dir', '../copy'];
    expect((await cluster.run(['get', 'key', ...inCopy])).status).toBe(69);
    expect((await cluster.run(['stop', ...inCopy])).status).toBe(0);
    await cluster.ok('start', ...inCopy);
    await cluster.ok('put', 'key', '6', ...inCopy);
    expect(await cluster.ok('get', 'key')).toBe('5');
    expect(await cluster.ok('get', 'key', ...inCopy)).toBe('6');
    await cluster.ok('destroy', '--yes', ...inCopy);
    expect(cluster.livingProcesses()).toEqual(before);
    expect(await cluster.ok('get', 'key')).toBe('5');
  });
});

describe('a running cluster of two nodes', () => {
  const cluster = new TempCluster('lab');
  beforeAll(() => start(cluster, 2));
  afterAll(() => cluster.dispose());

  it.each(['stop', 'crash 2', 'restart 2', 'destroy --yes'])(
    "needs no file in run/ for %s to find the last node's process (D29, S5)",
    async (command) => {
      await cluster.ok('start');
      const { nodes } = await cluster.json('status');
      const { osPid } = (nodes as { osPid: number }[])[1]!;
      expect(cluster.livingProcesses()).toContain(osPid);
      for (const name of ['node2.json', 'node2.spawn.json']) rmSync(cluster.path('run', name));
      await cluster.ok(...command.split(' '));
      expect(cluster.livingProcesses()).not.toContain(osPid);
    },
  );
});

describe('the short socket directory (N2)', () => {
  it('is recreated in the same place, or in one that start chooses (S12)', async () => {
    const cluster = newCluster('deep/'.repeat(24));
    await start(cluster, 2);
    const pointer = cluster.path('run', 'sockets');
    const pointed = () => readFileSync(pointer, 'utf8').split('\n')[0] ?? '';
    const first = pointed();
    removeDirectoryInUse(first);
    const hasSockets = (directory: string) =>
      [1, 2].every((pid) => existsSync(join(directory, `node${pid}.sock`)));
    await until(() => hasSockets(first), 'sockets made again');
    expect(await cluster.ok('get', 'key')).toBe('5');
    // An earlier version put the sockets in the runtime directory, which is removed at logout.
    const login = join(cluster.root, 'login');
    mkdirSync(login);
    const [, owner = ''] = readFileSync(pointer, 'utf8').split('\n');
    writeFileSync(pointer, `${login}/omnikv-x\n${owner}\n`);
    await until(() => hasSockets(`${login}/omnikv-x`), 'sockets where they were');
    removeDirectoryInUse(login);
    expect((await cluster.run(['get', 'key', '--timeout', '100ms'])).status).toBe(69);
    const processes = cluster.livingProcesses();
    await cluster.ok('start');
    expect(pointed()).toBe(first);
    expect(await cluster.ok('get', 'key')).toBe('5');
    expect(cluster.livingProcesses()).toEqual(processes);
  });

  it.runIf(hasCompiler)(
    'serves a cluster in a shared folder that does not support sockets',
    async () => {
      const cluster = newCluster('');
      const library = join(mkdtempSync(join(cluster.root, 'library-')), 'socketless-disk.so');
      execFileSync('cc', ['-shared', '-fPIC', '-o', library, SOCKETLESS, '-ldl']);
      const environment = { LD_PRELOAD: library, SOCKETLESS: cluster.root };
      const ok = async (line: string) => {
        const { status, stderr } = await cluster.run(line.split(' '), { environment });
        expect(status, `${line}: ${stderr}`).toBe(0);
      };
      for (const line of ['init --nodes 2', 'start', 'put key 5', 'restart 2']) await ok(line);
      await until(
        async () => (await cluster.run(['status'], { environment })).status === 0,
        'health',
      );
      const [directory = ''] = readFileSync(cluster.path('run', 'sockets'), 'utf8').split('\n');
      expect(existsSync(join(directory, 'node1.sock'))).toBe(true);
      // Commands need no variable to find the nodes.
      expect(await cluster.ok('get', 'key')).toBe('5');
      await cluster.ok('destroy', '--yes');
      expect(existsSync(directory)).toBe(false);
    },
  );
});
