/** D50: a running log writes its deleted files again. */

import { describe, expect, it, vi } from 'vitest';
import { verifyLog } from '../../../../src/core/log/storage/inspection.ts';
import { crashStates } from '../../../support/crash-states.ts';
import { StorageBench } from '../../../support/storage-bench.ts';
import { ended, writeSnapshot } from '../../../support/write-snapshot.ts';
import {
  assertWhole,
  checkPowerCuts,
  checkUnnoticedDeletion,
  CHOICES,
  settle,
  watchedLog,
} from './deleted-files.ts';

const ALL = CHOICES['both directories'];
const LAST = CHOICES['the last segment'];

describe.each(Object.entries(CHOICES))('after a deletion of %s', (_, choose) => {
  it('no power cut during the repair leaves a shorter log', async () => {
    expect(await checkPowerCuts(choose)).toBeGreaterThan(0);
  });

  it.each([0, 10])('%i writes and a shutdown before the next check lose nothing', async (count) => {
    const { bench, log, append, remove } = await watchedLog();
    remove(choose);
    await assertWhole(log, 10);
    await append(count);
    await log.close();
    await assertWhole(await bench.open(), 10 + count);
  });
});

describe('the note of the last segment', () => {
  it('rejects a log whose node was killed before it missed that segment', async () => {
    await expect(checkUnnoticedDeletion()).resolves.toBeUndefined();
  });

  it('outlasts a restart, a shutdown and a rejected start, and is all that shows the loss', async () => {
    const { bench, disk, log, remove } = await watchedLog();
    await log.close();
    const restarted = await bench.open();
    restarted.repair.watch(100);
    await restarted.close();
    remove(LAST);
    await expect(bench.open()).rejects.toMatchObject({ code: 'OMNIKV_CORRUPT_DATA' });
    expect(verifyLog({ fileSystem: disk, path: '/data' }).verdict).toBe('corrupt');
    disk.remove('/data/LOCK');
    expect((await bench.open()).state().acceptedIdx).toBeLessThan(10);
  });

  it('rejects no intact log after a power cut', async () => {
    const { disk, append } = await watchedLog();
    const [from, before] = [disk.changes.length, disk.bytesOf('/data/LOCK').slice()];
    await append(5);
    expect(disk.bytesOf('/data/LOCK')).not.toEqual(before);
    for (const state of crashStates(disk, { seed: 'note', pairs: 0, mixtures: 2, from }))
      await assertWhole(await StorageBench.after(state.fileSystem).open(), 10);
  });

  it('is ignored if it is damaged', async () => {
    const { disk } = await watchedLog();
    for (const [at, byte] of disk.bytesOf('/data/LOCK').entries()) {
      const fileSystem = disk.copy();
      fileSystem.bytesOf('/data/LOCK')[at] = byte ^ 4;
      expect(verifyLog({ fileSystem, path: '/data' }).verdict).toBe('clean');
    }
  });
});

it.each(['list', 'readFile'])(
  'a %s without a free descriptor does not stop the log',
  async (call) => {
    const { disk, log } = await watchedLog();
    disk.fault = ({ kind }) => (kind === call ? 'EMFILE' : undefined);
    log.repair.check();
    expect([log.failure, log.repair.isRepairing]).toEqual([undefined, false]);
  },
);

it('a directory that vanishes during the check is repaired too', async () => {
  const { bench, disk, log, remove } = await watchedLog();
  remove((paths) => paths);
  disk.fault = ({ kind }) => {
    if (kind !== 'create') return undefined;
    disk.fault = () => undefined;
    disk.remove('/data/log');
    return 'ENOENT';
  };
  log.repair.check();
  await log.close();
  await assertWhole(await bench.open(), 10);
});

it('a full disk holds the writes, and the repair goes on when there is space', async () => {
  const { disk, log, append, remove } = await watchedLog();
  const position = log.durablePosition;
  remove(ALL);
  disk.free = 0;
  log.repair.check();
  const appended = append();
  await settle();
  expect([log.repair.obstacle, log.durablePosition]).toEqual(['the disk is full', position]);
  disk.free = 1e9;
  log.repair.check();
  await appended;
  await assertWhole(await StorageBench.after(disk.copy()).open(), 11);
});

it.each(['ENOSPC', 'EIO'])('a shutdown that cannot repair reports the %s', async (code) => {
  const { disk, log, remove } = await watchedLog();
  remove(LAST);
  disk.fault = ({ kind }) => (kind === 'write' ? code : undefined);
  log.repair.check();
  await settle();
  expect(log.failure !== undefined).toBe(code === 'EIO');
  await expect(log.close()).rejects.toThrow(code);
});

it('a file beyond the limit of handles holds the writes until it is put back', async () => {
  const { disk, log, append } = await watchedLog(2);
  const first = `/data/log/${disk.list('/data/log').toSorted()[0]}`;
  disk.rename(first, '/aside');
  log.repair.check();
  await settle();
  expect(log.repair.obstacle).toContain(first);
  disk.rename('/aside', first);
  log.repair.check();
  await append();
  await assertWhole(await StorageBench.after(disk.copy()).open(), 11);
});

it.each(['emptied', 'locked by another process'])(
  'a directory that is %s stays as it is',
  async (how) => {
    const { disk, log, remove } = await watchedLog();
    remove(ALL);
    if (how === 'emptied') disk.remove('/data/IDENTITY');
    else disk.setBytes('/data/g-1-2-3-0123abcd', new Uint8Array(0));
    const changeCount = disk.changes.length;
    log.repair.check();
    await settle();
    expect(disk.changes).toHaveLength(changeCount);
    expect(log.failure === undefined).toBe(how === 'emptied');
  },
);

describe('a new snapshot that differs when it is read back', () => {
  /** Calls `damage` directly after the snapshot has got its name. */
  async function finishDamaged(damage: (disk: StorageBench['fileSystem'], path: string) => void) {
    const { disk, log, append } = await watchedLog();
    const startSync = disk.startDirectorySync.bind(disk);
    vi.spyOn(disk, 'startDirectorySync').mockImplementationOnce((directory, done) => {
      damage(disk, '/data/snap/000000000000000a.snap');
      startSync(directory, done);
    });
    await expect(writeSnapshot(log.snapshots, 10)).rejects.toThrow('000000000000000a.snap');
    return { log, append };
  }

  it('ends only that attempt if another program has replaced the file', async () => {
    const { log, append } = await finishDamaged((disk, path) => {
      const { length } = disk.bytesOf(path);
      disk.remove(path);
      disk.setBytes(path, new Uint8Array(length));
    });
    await append(2);
    await writeSnapshot(log.snapshots, 10);
    expect(log.failure).toBeUndefined();
    await assertWhole(log, 12);
  });

  it('stops the log if the disk has changed the file that was written (D17)', async () => {
    const { log } = await finishDamaged((disk, path) => disk.bytesOf(path).fill(0));
    expect(log.failure?.message).toContain('the disk does not return what was written');
  });
});

it('a deleted unfinished snapshot ends only that attempt, and trimmed files stay away', async () => {
  const { disk, log, append, remove } = await watchedLog();
  const writer = log.snapshots.create(10);
  await ended((done) => writer.write(new Uint8Array(8), done));
  remove(ALL);
  await expect(ended((done) => writer.finish(done))).rejects.toThrow('was deleted');
  await writeSnapshot(log.snapshots, 10);
  log.submit([
    { kind: 'setDecidedIdx', idx: 10 },
    { kind: 'setSnapshot', snapshotIdx: 10, compactedIdx: 10 },
  ]);
  log.snapshots.removeCovered();
  await append(2);
  await settle();
  await log.close();
  expect(disk.list('/data/snap')).toEqual(['000000000000000a.snap']);
  expect(log.repair.repairCount).toBe(1);
});
