/** R8: with `asyncFiles`, a stalled disk holds back the calls of an open log, but not its caller. */

import { beforeEach, describe, expect, it, vi } from 'vitest';

import type { PersistentStorage } from '../../../../src/core/log/storage/index.ts';
import { MemoryFileSystem } from '../../../support/memory-file-system.ts';
import { entry, StorageBench } from '../../../support/storage-bench.ts';
import { until } from '../../../support/until.ts';
import { writeSnapshot } from '../../../support/write-snapshot.ts';

let bench: StorageBench;
let log: PersistentStorage<Uint8Array>;
/** Each of these completes one call that waits for the disk. */
let stalled: (() => void)[];
let freeBytes: number;
let blockingWriteCount: number;

beforeEach(async () => {
  const fileSystem = new MemoryFileSystem();
  const open = fileSystem.open.bind(fileSystem);
  fileSystem.open = (path, mode) => {
    const file = open(path, mode);
    const writeSync = file.writeSync.bind(file);
    return Object.assign(file, {
      writeSync(bytes: Uint8Array, position: number) {
        blockingWriteCount += 1;
        writeSync(bytes, position);
      },
    });
  };
  stalled = [];
  freeBytes = 0;
  bench = new StorageBench({
    fileSystem,
    asyncFiles: {
      create(path, done) {
        stalled.push(() => {
          open(path, 'create').close();
          done(undefined);
        });
      },
      replace: vi.fn(),
      freeBytes: (_, done) => void stalled.push(() => done(freeBytes)),
    },
  });
  log = await bench.create();
  blockingWriteCount = 0;
});

const snapshotNames = (): readonly string[] => bench.fileSystem.list('/data/snap');

describe('a log with asynchronous file calls (R8)', () => {
  it('keeps the last result about free space while one query waits for the disk', () => {
    expect(log.diskRoom()).toBe('enough');
    bench.scheduler.fire(1_000);
    expect([log.diskRoom(), log.diskRoom()]).toEqual(['enough', 'enough']);
    expect(stalled).toHaveLength(1);
    stalled.pop()!();
    expect(log.diskRoom()).toBe('none');
  });

  it('leaves even a small write to a thread', async () => {
    log.submit([{ kind: 'appendOnPrefix', fromIdx: 0, entries: [entry(1)] }]);
    expect(await log.flush()).toBe(1);
    expect(blockingWriteCount).toBe(0);
  });

  it('writes a snapshot once its file has been created', async () => {
    const written = writeSnapshot(log.snapshots, 3);
    await until(() => stalled.length === 1, 'the creation of the file');
    expect(snapshotNames()).toEqual([]);
    stalled.pop()!();
    await written;
    expect(log.hasSnapshot(3)).toBe(true);
  });

  it('removes the file of a snapshot that was abandoned during its creation', async () => {
    const writer = log.snapshots.create(3);
    writer.write(entry(1), vi.fn());
    await until(() => stalled.length === 1, 'the creation of the file');
    writer.abandon();
    stalled.pop()!();
    expect(snapshotNames()).toHaveLength(1);
    await until(() => snapshotNames().length === 0, 'the removal of the file');
    expect(log.failure).toBeUndefined();
  });
});
