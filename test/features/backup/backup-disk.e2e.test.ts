/** An archiver waits for a disk that is not mounted. Mounting needs root, and the tests build on each other. */

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { afterAll, describe, expect, it } from 'vitest';

import { untilArchiver, untilPrinted } from '../../support/kept-backup.ts';
import { TempCluster } from '../../support/temp-cluster.ts';

const cluster = new TempCluster('c');
const [disk, mountPoint] = [cluster.path('../disk'), cluster.path('../my mount')];
const archive = `${mountPoint}/archive`;
for (const path of [disk, mountPoint]) mkdirSync(path);
const canMount = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=20m', 'none', disk]).status === 0;
const mount = () => execFileSync('mount', ['--bind', disk, mountPoint]);
const unmount = () => execFileSync('umount', ['--lazy', mountPoint]);

async function expectWaiting(value: string): Promise<void> {
  await cluster.ok('put', 'key', value);
  expect(await untilPrinted(cluster, ['status'], '--accept-disk')).not.toContain('all well');
}

afterAll(async () => {
  await cluster.run(['stop']);
  for (const path of [mountPoint, disk]) spawnSync('umount', ['--lazy', path]);
  await cluster.dispose();
});

describe.skipIf(!canMount)("the backup's disk", () => {
  it('is awaited at a start, even with --backup again, and nothing is written under its mount point', async () => {
    mount();
    await cluster.ok('init', '--nodes', '1');
    await cluster.ok('start', '--backup', archive);
    await cluster.ok('stop');
    unmount();
    await cluster.ok('start', '--backup', archive);
    await expectWaiting('first');
    expect((await cluster.run(['stop'])).stderr).toContain('not mounted');
    expect(readdirSync(mountPoint)).toEqual([]);
  });

  it('gets the missed writes after the mount, in the same history', async () => {
    await cluster.ok('start');
    await expectWaiting('second');
    mount();
    await untilPrinted(cluster, ['export', archive, '--history', '1'], 'second');
    await untilPrinted(cluster, ['status'], 'all well');
  });

  it('is awaited if it vanishes under a running archiver', async () => {
    unmount();
    await expectWaiting('third');
    mount();
    await untilPrinted(cluster, ['export', archive], 'third');
  });

  it('gets a new archive without a question if it is mounted and empty', async () => {
    await cluster.ok('stop', 'backup');
    rmSync(archive, { recursive: true });
    await cluster.ok('start', 'backup');
    await untilPrinted(cluster, ['export', archive], 'third');
  });

  it('is given up with --accept-disk', async () => {
    await cluster.ok('stop', 'backup');
    unmount();
    await cluster.ok('start', 'backup');
    await expectWaiting('fourth');
    expect((await cluster.run(['backup', 'other', '--accept-disk'])).status).toBe(64);
    await cluster.ok('backup', `${archive}/`, '--accept-disk');
    await untilArchiver(cluster, 'running');
    expect(await cluster.ok('export', archive)).toContain('fourth');
  });
});
