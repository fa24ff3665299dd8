/** A rescue finds the mounts that would stop its swap before its point of no return. Mounting needs root. */

import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

import { TempCluster } from '../../support/temp-cluster.ts';

const canMount = spawnSync('unshare', ['--mount', 'true']).status === 0;

/** Returns a stopped cluster that has lost two of its three nodes. */
async function survivor() {
  const cluster = new TempCluster('c');
  const mounted = new Set<string>();
  onTestFinished(async () => {
    await cluster.run(['stop']);
    for (const path of mounted) spawnSync('umount', ['--lazy', path]);
    await cluster.dispose();
  });
  await cluster.ok('init', '--nodes', '3');
  await cluster.ok('start');
  await cluster.ok('put', 'key', '5');
  await cluster.ok('wait', '--for', 'synced');
  await cluster.ok('stop');
  for (const pid of [2, 3]) rmSync(cluster.path(`data/node${pid}`), { recursive: true });
  /** A bind mount has the device number of its parent, but no rename can cross it. */
  const mount = (name: string): void => {
    execFileSync('mount', ['--bind', cluster.path(name), cluster.path(name)]);
    mounted.add(cluster.path(name));
  };
  const unmount = (name: string): void => void execFileSync('umount', [cluster.path(name)]);
  return { cluster, mount, unmount };
}

/** Writes the marker as release 0.9.0 did, which plans a place beside `data/` whatever is mounted. */
async function leaveStuck(cluster: TempCluster): Promise<void> {
  const staged = cluster.path('data/rescue/new');
  await cluster.ok('restore', '--from', 'data/node1', '--nodes', '1', '--dir', staged);
  cpSync(cluster.path('config'), cluster.path('data/rescue/old/config'), { recursive: true });
  const files = ['cluster', 'node1', 'node2', 'node3'].map((name) => `config/${name}.toml`);
  const marker = { aside: 'data.old-20270101T000000', data: ['node1'], files };
  writeFileSync(cluster.path('data/rescue/committed.json'), JSON.stringify(marker));
  rmSync(cluster.path('config/cluster.toml'));
}

describe.skipIf(!canMount)('a rescue', () => {
  it('keeps the old data inside a data/ that is a bind mount', async () => {
    const { cluster, mount } = await survivor();
    mount('data');
    const { movedTo } = await cluster.json('rescue', '--yes');
    expect(dirname(String(movedTo))).toBe(cluster.path('data'));
    expect(basename(String(movedTo))).toMatch(/^old-/);
    expect(await cluster.ok('get', 'key')).toBe('5');
  });

  it('changes nothing if a mount is in its way, and names it', async () => {
    const { cluster, mount, unmount } = await survivor();
    const settings = readFileSync(cluster.path('config/cluster.toml'), 'utf8');
    mkdirSync(cluster.path('data/rescue'));
    for (const name of ['data/rescue', 'data/node1', 'config/node1.toml']) {
      mount(name);
      const { error } = await cluster.json('rescue', '--yes');
      expect(error?.message).toContain(`changed: ${cluster.path(name)} is a mount point`);
      expect(readFileSync(cluster.path('config/cluster.toml'), 'utf8')).toBe(settings);
      await cluster.run(['stop']);
      unmount(name);
    }
  });

  it('that 0.9.0 has left stuck is completed by a start, once no node is a mount point', async () => {
    const { cluster, mount, unmount } = await survivor();
    await leaveStuck(cluster);
    mount('data');
    mount('data/node1');
    expect((await cluster.run(['start'])).stderr).toContain('Mount that disk elsewhere');
    unmount('data/node1');
    await cluster.ok('start');
    expect(await cluster.ok('get', 'key')).toBe('5');
    expect(existsSync(cluster.path('data/old-20270101T000000/node1/IDENTITY'))).toBe(true);
  });
});
