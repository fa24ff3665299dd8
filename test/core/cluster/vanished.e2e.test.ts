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
import { afterEach, describe, expect, it } from 'vitest';
import { removeDirectoryInUse } from '../../support/remove-directory.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

const SOCKETLESS = fileURLToPath(new URL('../../support/socketless-disk.c', import.meta.url));
const hasCompiler = spawnSync('cc', ['--version']).status === 0;
if (!hasCompiler) process.stdout.write('left out: a socketless disk needs a C compiler (cc)\n');

const made: TempCluster[] = [];

afterEach(async () => {
  for (const cluster of made.splice(0).reverse()) await cluster.dispose();
});

async function started(name = ''): Promise<TempCluster> {
  const cluster = new TempCluster(name);
  made.push(cluster);
  await cluster.ok('init', '--nodes', '3');
  await cluster.ok('start');
  await cluster.ok('put', 'key', '5');
  return cluster;
}

describe('files in run/', () => {
  const commands = ['stop', 'crash 3', 'restart 3', 'destroy --yes'];
  it.each(commands)(
    "are not needed by %s to find a running node's process (D29, S5)",
    async (command) => {
      const cluster = await started();
      const before = cluster.livingProcesses();
      const { nodes } = await cluster.json('status');
      const { osPid } = (nodes as { osPid: number }[])[2]!;
      for (const name of ['node3.json', 'node3.spawn.json']) rmSync(cluster.path('run', name));
      await cluster.ok(...command.split(' '));
      expect(before).toContain(osPid);
      expect(cluster.livingProcesses()).not.toContain(osPid);
    },
  );
});

describe('a running cluster recreates (S12)', () => {
  it('all of run/, so that commands reach the nodes and the nodes reach each other', async () => {
    const cluster = await started();
    const before = cluster.livingProcesses();
    removeDirectoryInUse(cluster.path('run'));
    const socketOf = (pid: number): string => cluster.path('run', `node${pid}.sock`);
    await until(() => [1, 2, 3].every((pid) => existsSync(socketOf(pid))), 'sockets made again');
    expect(await cluster.ok('get', 'key')).toBe('5');
    expect((await cluster.statusOnce(0)).health).toBe('healthy');
    // Broken links are redialled at the new sockets.
    await cluster.ok('restart', '1');
    await cluster.ok('wait', '--for', 'synced');
    expect(cluster.livingProcesses()).toEqual(expect.arrayContaining(before.slice(1)));
    expect((await cluster.statusOnce(0)).health).toBe('healthy');
  });

  it('the short socket directory, in the same place or in one that start chooses (N2)', async () => {
    const cluster = await started('deep/'.repeat(24));
    const pointer = cluster.path('run', 'sockets');
    const pointed = () => readFileSync(pointer, 'utf8').split('\n')[0] ?? '';
    const first = pointed();
    removeDirectoryInUse(first);
    const socketOf = (pid: number): string => join(first, `node${pid}.sock`);
    await until(() => [1, 2, 3].every((pid) => existsSync(socketOf(pid))), 'sockets made again');
    expect(await cluster.ok('get', 'key')).toBe('5');
    // An earlier version put the sockets in the runtime directory, which is removed at logout.
    const login = join(cluster.root, 'login');
    mkdirSync(login);
    const [, owner = ''] = readFileSync(pointer, 'utf8').split('\n');
    writeFileSync(pointer, `${login}/omnikv-x\n${owner}\n`);
    await until(() => existsSync(`${login}/omnikv-x/node3.sock`), 'a socket where it was');
    removeDirectoryInUse(login);
    expect((await cluster.run(['get', 'key', '--timeout', '100ms'])).status).toBe(69);
    const processes = cluster.livingProcesses();
    await cluster.ok('start');
    expect(pointed()).toBe(first);
    expect(await cluster.ok('get', 'key')).toBe('5');
    expect(cluster.livingProcesses()).toEqual(processes);
  });
});

it('a log that is deleted on all nodes is written again, and survives their crash (D50)', async () => {
  const cluster = await started();
  for (const pid of [1, 2, 3]) {
    // One rename removes all files at once, so the test does not race with the repair.
    renameSync(cluster.path(`data/node${pid}/log`), cluster.path('deleted'));
    rmSync(cluster.path('deleted'), { recursive: true });
  }
  await cluster.ok('put', 'during', '6');
  for (const pid of ['1', '2', '3'])
    await until(async () => (await cluster.ok('logs', pid)).includes('filesRewritten'), 'a repair');
  expect(JSON.stringify((await cluster.json('status')).findings)).toContain('filesRewritten');
  await cluster.ok('put', 'after', '7');
  await cluster.ok('crash', 'all');
  await cluster.ok('recover');
  for (const [key, value] of Object.entries({ key: '5', during: '6', after: '7' }))
    expect(await cluster.ok('get', key)).toBe(value);
});

describe('an older copy of the last segment on all nodes (D50)', () => {
  async function withCopies() {
    const cluster = await started();
    const copies = [1, 2, 3].map((pid) => {
      const log = cluster.path(`data/node${pid}/log`);
      const path = join(
        log,
        readdirSync(log).find((name) => name.endsWith('.seg'))!,
      );
      return { pid, path, bytes: readFileSync(path) };
    });
    // The value is longer than the block that a later direct write would put back.
    await cluster.ok('put', 'long', 'x'.repeat(10_000));
    await cluster.ok('put', 'key', '6');
    await cluster.ok('wait', '--for', 'synced');
    return { cluster, copies };
  }

  it('costs no write if it takes the name, and is set aside', async () => {
    const { cluster, copies } = await withCopies();
    for (const { path, bytes } of copies) {
      writeFileSync(cluster.path('copy'), bytes);
      renameSync(cluster.path('copy'), path);
    }
    await cluster.ok('incr', 'key');
    await cluster.ok('stop');
    await cluster.ok('start');
    expect(await cluster.ok('get', 'key')).toBe('7');
    for (const { path, bytes } of copies)
      expect(readFileSync(`${path}.1.aside`).equals(bytes)).toBe(true);
  });
});

describe('a loss that cannot be repaired is reported (S12)', () => {
  it('a node whose data directory is removed exits instead of writing to unlinked files', async () => {
    const cluster = await started();
    removeDirectoryInUse(cluster.path('data', 'node2'));
    await cluster.ok('wait', '--for', 'node=2:down');
    expect(await cluster.ok('logs', '2')).toContain('OMNIKV_DATA_MISSING');
    expect(await cluster.ok('get', 'key')).toBe('5');
    expect((await cluster.json('recover', '2')).error?.code).toBe('OMNIKV_DATA_MISSING');
  });

  it('nodes exit when their cluster directory is removed, and do not recreate it', async () => {
    const cluster = await started('lab');
    removeDirectoryInUse(cluster.path());
    await until(() => cluster.livingProcesses().length === 0, 'all nodes end');
    expect(existsSync(cluster.path())).toBe(false);
    mkdirSync(cluster.path());
  });
});

describe('a cluster directory that is copied while it runs', () => {
  it('is a separate, stopped cluster, and neither cluster can control the other', async () => {
    const cluster = await started('lab');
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

  it('refuses to start if its nodes were copied at different times', async () => {
    const cluster = await started('lab');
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
    await cluster.ok('destroy', '--yes', '--dir', copy);
  });
});

describe('a shared folder that does not support sockets', () => {
  it.runIf(hasCompiler)('holds a cluster whose sockets are in a short directory (N2)', async () => {
    const cluster = new TempCluster();
    made.push(cluster);
    const library = join(mkdtempSync(join(cluster.root, 'library-')), 'socketless-disk.so');
    execFileSync('cc', ['-shared', '-fPIC', '-o', library, SOCKETLESS, '-ldl']);
    const environment = { LD_PRELOAD: library, SOCKETLESS: cluster.root };
    for (const command of ['init --nodes 3', 'start', 'put key 5', 'restart 2', 'status']) {
      const { status, stderr } = await cluster.run(command.split(' '), { environment });
      expect(status, `${command}: ${stderr}`).toBe(0);
    }
    const [directory = ''] = readFileSync(cluster.path('run', 'sockets'), 'utf8').split('\n');
    expect(existsSync(join(directory, 'node1.sock'))).toBe(true);
    // Commands need no variable to find the nodes.
    expect(await cluster.ok('get', 'key')).toBe('5');
    await cluster.ok('destroy', '--yes');
    expect(existsSync(directory)).toBe(false);
  });
});
