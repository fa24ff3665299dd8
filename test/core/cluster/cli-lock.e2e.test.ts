/** Only one command holds the lock at a time, and a dead command does not block others (S8). */

import { existsSync, mkdirSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { beforeEach, describe, expect, it } from 'vitest';

import { LOCK_STALE_MS, withCliLock } from '../../../src/core/cluster/directory/cli-lock.ts';
import { machine } from '../../../src/core/base/platform/machine.ts';
import { fakeCluster, type FakeCluster } from '../../support/fake-cluster.ts';
import { until } from '../../support/until.ts';

let fake: FakeCluster;

beforeEach(async () => {
  fake = await fakeCluster({ nodeCount: 1 });
});

/** A lock of another process, last renewed `ageMs` ago. */
function foreignLock(ageMs: number, holder: object): void {
  const { layout } = fake.cluster;
  mkdirSync(layout.cliLockFile);
  const then = new Date(statSync(layout.cliLockFile).mtimeMs - ageMs);
  utimesSync(layout.cliLockFile, then, then);
  writeFileSync(`${layout.cliLockFile}.json`, JSON.stringify({ pid: 1, ...holder }));
}

describe('the lock of the cluster directory', () => {
  it('has one holder at a time, and is released after an error too', async () => {
    let holders = 0;
    let most = 0;
    const work = async () => {
      holders += 1;
      most = Math.max(most, holders);
      await new Promise((resolve) => setImmediate(resolve));
      holders -= 1;
    };
    await Promise.all([1, 2, 3, 4].map(() => withCliLock(fake.cluster, {}, work)));
    expect(most).toBe(1);
    const failing = withCliLock(fake.cluster, {}, () => {
      throw new Error('in the middle');
    });
    await expect(failing).rejects.toThrow('in the middle');
    expect(await withCliLock(fake.cluster, {}, () => 7)).toBe(7);
    expect(existsSync(fake.cluster.layout.cliLockFile)).toBe(false);
  });

  it('fails as busy if a live command keeps holding it', async () => {
    foreignLock(0, machine.processes.current());
    const locked = withCliLock(fake.cluster, { lockWaitMs: 100 }, () => undefined);
    await expect(locked).rejects.toMatchObject({
      code: 'OMNIKV_CLUSTER_BUSY',
      exit: 73,
      message: expect.stringContaining(`process ${process.pid} is changing`) as string,
    });
    rmSync(fake.cluster.layout.cliLockFile, { recursive: true });
  });

  it(
    'is taken over from a killed command without waiting for it to go stale',
    async () => {
      foreignLock(2_500, { ...machine.processes.current(), startTime: 1 });
      const steps: string[] = [];
      const options = { lockWaitMs: 100, onStep: (step: string) => steps.push(step) };
      expect(await withCliLock(fake.cluster, options, () => 'mine')).toBe('mine');
      expect(steps).toEqual(['waiting for the lock of a command that was killed']);
    },
    LOCK_STALE_MS,
  );

  it('stays with a live command that could not record its identity, as on a full disk', async () => {
    let [isHeld, isOver] = [false, false];
    const holder = withCliLock(fake.cluster, {}, async () => {
      rmSync(`${fake.cluster.layout.cliLockFile}.json`);
      isHeld = true;
      // Longer than a lock lasts without renewal.
      await new Promise((resolve) => setTimeout(resolve, 4_500));
      isOver = true;
    });
    await until(() => isHeld, 'the first one');
    expect(await withCliLock(fake.cluster, {}, () => isOver)).toBe(true);
    await holder;
  });

  it('is taken over from a command that was killed before it recorded its identity', async () => {
    foreignLock(3_500, {});
    rmSync(`${fake.cluster.layout.cliLockFile}.json`);
    expect(await withCliLock(fake.cluster, { lockWaitMs: 100 }, () => 'mine')).toBe('mine');
  });

  it('is taken over at once if its timestamp is in the future after the clock was set back', async () => {
    const hourMs = 3_600_000;
    const options = { lockWaitMs: 1_000 };
    foreignLock(-hourMs, { ...machine.processes.current(), startTime: 1 });
    expect(await withCliLock(fake.cluster, options, () => 'mine')).toBe('mine');
    // The holder was killed before it could record its identity.
    foreignLock(-hourMs, {});
    rmSync(`${fake.cluster.layout.cliLockFile}.json`);
    expect(await withCliLock(fake.cluster, options, () => 'mine')).toBe('mine');
    foreignLock(-hourMs, machine.processes.current());
    const locked = withCliLock(fake.cluster, { lockWaitMs: 100 }, () => undefined);
    await expect(locked).rejects.toMatchObject({ code: 'OMNIKV_CLUSTER_BUSY' });
    rmSync(fake.cluster.layout.cliLockFile, { recursive: true });
  });

  it('is recreated if run/ was removed', async () => {
    const { layout, fileSystem } = fake.cluster;
    fileSystem.remove(layout.runDirectory);
    expect(await withCliLock(fake.cluster, {}, () => 'ok')).toBe('ok');
  });
});
