/**
 * On a full disk, writes are rejected, reads continue, nothing is lost, and the cluster recovers
 * once there is space (D19).
 *
 * The test needs its own small file system. If none can be mounted, it is skipped, and only the
 * replica's tests cover the rule.
 */

import { execFileSync, spawnSync } from 'node:child_process';
import {
  closeSync,
  openSync,
  readdirSync,
  rmSync,
  statfsSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { Redis } from 'ioredis';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { TempCluster } from '../../support/temp-cluster.ts';
import { during, until } from '../../support/until.ts';

const MiB = 1024 * 1024;
const cluster = new TempCluster('small');

function tryMount(): boolean {
  const mount = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=250m', 'none', cluster.directory]);
  return mount.status === 0;
}

const isMounted = tryMount();

afterAll(async () => {
  await cluster.run(['destroy', '--yes']);
  if (isMounted) execFileSync('umount', [cluster.directory]);
  await cluster.dispose();
});

async function putUntil(status: number): Promise<void> {
  await until(async () => {
    return (await cluster.run(['put', 'probe', '1'])).status === status;
  }, `put ends with ${status}`);
}

describe.skipIf(!isMounted)('a full disk', () => {
  it('refuses writes with an id and a next step, serves reads, and heals by itself (D19)', async () => {
    await cluster.ok('init', '--nodes', '1');
    await cluster.ok('start');
    await cluster.ok('put', 'key', '5');
    const fill = cluster.path('fill');
    const { bavail, bsize } = statfsSync(cluster.directory);
    writeFileSync(fill, Buffer.alloc(Math.max(bavail * bsize - MiB, MiB)));
    await putUntil(74);
    const refused = await cluster.json('put', 'key', '6');
    expect([refused.status, refused.error?.code]).toEqual([74, 'OMNIKV_DISK_FULL']);
    expect(refused.error?.suggestions).not.toEqual([]);
    expect(await cluster.ok('get', 'key')).toBe('5');
    const why = 'writes are refused: the disk of node 1 is nearly full';
    const status = await cluster.run(['status']);
    expect([status.status, status.stdout]).toEqual([3, expect.stringContaining(why)]);
    expect(status.stdout).toMatch(/\(\d+\.\d MB free, \d+\.\d MB reserved\)/);
    const json = await cluster.json('status');
    expect(json).toMatchObject({ health: 'degraded', error: { code: 'OMNIKV_DEGRADED' } });
    for (const command of [['why'], ['top', '--for', '100ms']]) {
      const { status: exit, stdout } = await cluster.run(command);
      expect([exit, stdout]).toEqual([3, expect.stringContaining(why)]);
    }
    rmSync(fill);
    await putUntil(0);
    await cluster.ok('status');
    expect(await cluster.ok('get', 'key')).toBe('5');
  });

  it('accepts deletes, which free space (D19)', async () => {
    const value = cluster.path('value');
    writeFileSync(value, Buffer.alloc(MiB, 'x'));
    const keys = Array.from({ length: 40 }, (_, i) => `large:${i}`);
    for (const key of keys) await cluster.ok('put', key, '--file', value);
    const lookAtDisk = async () => {
      const { nodes } = await cluster.json('status');
      const [{ disk }] = nodes as [{ disk: { freeBytes: number; reserveBytes: number } }];
      return disk;
    };
    const untilLater = async () => {
      await during(2_500, async () => {
        await cluster.ok('get', 'key');
      });
    };
    // Wait until the reserve covers a snapshot of the new values.
    await until(async () => (await lookAtDisk()).reserveBytes > 30 * MiB, 'a snapshot');
    // Log segments are still created and removed, and nodes check their disk once a second.
    await untilLater();
    const { freeBytes, reserveBytes } = await lookAtDisk();
    const fill = cluster.path('fill');
    writeFileSync(fill, Buffer.alloc(freeBytes - reserveBytes + 4 * MiB));
    await putUntil(74);
    // Meanwhile, no snapshot that would free nothing may use up the remaining space.
    await untilLater();
    await cluster.ok('del', ...keys);
    await putUntil(0);
    for (const file of [fill, value]) rmSync(file);
  });

  it('does not prevent stop and destroy, which may be the way to free it (S8)', async () => {
    const fill = openSync(cluster.path('fill'), 'w');
    expect(() => {
      for (;;) writeSync(fill, Buffer.alloc(4_096));
    }).toThrow('ENOSPC');
    closeSync(fill);
    expect((await cluster.run(['restart'])).status).toBe(74);
    expect(await cluster.ok('get', 'key')).toBe('5');
    expect(await cluster.ok('stop')).toBe('node 1 stopped');
    await cluster.ok('destroy', '--yes');
    expect(readdirSync(cluster.directory)).toEqual(['fill']);
  });

  it('is not filled by a new node, which reports it, waits, and joins once there is space (X13)', async () => {
    const [value, fill] = [cluster.path('value'), cluster.path('fill')];
    rmSync(fill, { force: true });
    await cluster.ok('init', '--nodes', '1');
    await cluster.ok('start');
    writeFileSync(value, Buffer.alloc(MiB, 'x'));
    for (let i = 0; i < 30; i++) await cluster.ok('put', `large:${i}`, '--file', value);
    await cluster.ok('backup', `${cluster.root}/backup`);
    // After the restart, no old files remain that could free space later.
    await cluster.ok('restart');
    await cluster.ok('put', 'key', '5');
    const { bavail, bsize } = statfsSync(cluster.directory);
    writeFileSync(fill, Buffer.alloc(bavail * bsize - 50 * MiB));
    const { error } = await cluster.json('member', 'add');
    const why = /node 2 needs a snapshot of 31\.\d MB and is waiting for disk space/;
    expect([error?.code, error?.message]).toEqual(['OMNIKV_DISK_FULL', expect.stringMatching(why)]);
    const { stdout } = await cluster.run(['why']);
    expect(stdout).toMatch(why);
    expect(stdout).toContain('node 2 is not a member yet');
    for (const file of [fill, value]) rmSync(file);
    await until(async () => (await cluster.run(['member', 'add'])).status === 0, 'node 2 is in');
    expect(await cluster.json('member', 'list')).toMatchObject({ members: [1, 2] });
  });

  it('takes the space of a kept flush back without rejecting a write, and undo says so (Y51)', async () => {
    await cluster.run(['destroy', '--yes']);
    execFileSync('mount', ['-o', 'remount,size=800m', cluster.directory]);
    await cluster.ok('init', '--nodes', '1', '--redis');
    await cluster.ok('start');
    const redis = new Redis({ path: cluster.path('run', 'redis.sock') });
    onTestFinished(() => redis.disconnect());
    const snapshots = () => readdirSync(cluster.path('data', 'node1', 'snap'));
    for (let i = 0; i < 30; i++) await redis.set(`large:${i}`, Buffer.alloc(MiB, 'x'));
    await cluster.ok('backup', `${cluster.root}/before-flush`);
    await redis.flushall();
    await cluster.ok('backup', `${cluster.root}/after-flush`);
    await cluster.ok('restart');
    expect(snapshots()).toHaveLength(2);
    expect(await cluster.json('undo', '--dry-run')).toMatchObject({ status: 0 });
    // The free space is now below the reserve, unless the kept snapshot counts as free.
    const { nodes } = await cluster.json('status');
    const [{ disk }] = nodes as [{ disk: { reserveBytes: number } }];
    const { blocks, bavail, bsize } = statfsSync(cluster.directory);
    const sizeBytes = (blocks - bavail) * bsize + disk.reserveBytes - 4 * MiB;
    execFileSync('mount', ['-o', `remount,size=${sizeBytes}`, cluster.directory]);
    await until(async () => {
      await redis.incr('writes');
      return snapshots().length === 1;
    }, 'the removal of the kept snapshot');
    await cluster.ok('put', 'key', '5');
    expect((await cluster.run(['undo', '--dry-run'])).stderr).toMatch(/disk/);
  });
});
