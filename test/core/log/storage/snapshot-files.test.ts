/**
 * A snapshot on disk is either complete or absent, and the log names only complete ones (D25, D28,
 * D34, D35).
 */

import { beforeEach, describe, expect, it } from 'vitest';

import { DISK_RESERVE_SEGMENTS } from '../../../../src/core/base/limits.ts';
import { verifyLog, type PersistentStorage } from '../../../../src/core/log/storage/index.ts';
import { encodeIdentity } from '../../../../src/core/log/storage/format/identity.ts';
import { writeU32 } from '../../../../src/core/log/storage/format/little-endian.ts';
import { crc32 } from '../../../../src/core/base/codec/checksum.ts';
import { crashStates } from '../../../support/crash-states.ts';
import type { Call } from '../../../support/disk-faults.ts';
import { entry, StorageBench } from '../../../support/storage-bench.ts';
import {
  ended,
  readSnapshot,
  snapshotChunks,
  writeSnapshot,
} from '../../../support/write-snapshot.ts';

const NAMED = '/data/snap/0000000000000003.snap';

let bench: StorageBench;
let log: PersistentStorage<Uint8Array>;

beforeEach(async () => {
  bench = new StorageBench();
  log = await bench.create();
  log.submit([
    { kind: 'appendOnPrefix', fromIdx: 0, entries: [1, 2, 3, 4].map((i) => entry(i)) },
    { kind: 'setDecidedIdx', idx: 4 },
  ]);
  await log.flush();
});

const snapshotNames = (of = bench): readonly string[] => of.fileSystem.list('/data/snap');

function submitSnapshot(snapshotIdx: number): void {
  log.submit([{ kind: 'setSnapshot', snapshotIdx, compactedIdx: 0 }]);
}

/** Completes all pending disk calls. */
async function settle(): Promise<void> {
  for (let i = 0; i < 40; i++) await new Promise((resolve) => setImmediate(resolve));
}

function failAt(kind: string, path: RegExp, code: string): void {
  let isOver = false;
  bench.fileSystem.fault = (call: Call) => {
    if (isOver || call.kind !== kind || !path.test(call.path)) return undefined;
    isOver = true;
    return code;
  };
}

/** Abandons snapshot 3 after `calls` disk calls of its final phase. */
async function giveUpAtEnd(calls: number): Promise<void> {
  const slow = log.snapshots.create(3);
  for (let i = 0; i < 20; i++) await ended((done) => slow.write(entry('given up'), done));
  slow.finish(() => expect.fail('it was given up'));
  for (let i = 0; i < calls; i++) await new Promise((resolve) => setImmediate(resolve));
  slow.abandon();
}

describe('a snapshot', () => {
  it('is read back as it was written, also after a restart', async () => {
    const chunks = snapshotChunks(3, 5);
    await writeSnapshot(log.snapshots, 3, chunks);
    const whole = Buffer.concat(chunks);
    expect(Buffer.from(await readSnapshot(log.snapshots, 3))).toEqual(whole);
    submitSnapshot(3);
    await log.close();
    log = await bench.open();
    expect(log.state().snapshotIdx).toBe(3);
    expect(Buffer.from(await readSnapshot(log.snapshots, 3))).toEqual(whole);
  });

  it('does not exist before it is finished, or after a restart that found it incomplete', async () => {
    const writer = log.snapshots.create(3);
    await ended((done) => writer.write(entry('half'), done));
    expect(snapshotNames().filter((name) => name.endsWith('.snap'))).toEqual([]);
    expect(() => log.snapshots.open(3)).toThrow(/refers to is missing/);
    await log.close();
    expect(snapshotNames()).toHaveLength(1);
    await bench.open();
    expect(snapshotNames()).toEqual([]);
  });

  it('that the log does not name is removed at the next start (D34)', async () => {
    await writeSnapshot(log.snapshots, 3);
    submitSnapshot(3);
    await writeSnapshot(log.snapshots, 4);
    await log.close();
    await bench.open();
    expect(snapshotNames()).toEqual(['0000000000000003.snap']);
  });

  it('can be created even if a copy of the data omitted the empty directory', async () => {
    await log.close();
    bench.fileSystem.remove('/data/snap');
    log = await bench.open();
    await writeSnapshot(log.snapshots, 3);
    expect(snapshotNames()).toEqual(['0000000000000003.snap']);
  });

  it('that was abandoned leaves nothing, and another may begin at once', async () => {
    for (let i = 0; i < 3; i++) {
      const writer = log.snapshots.create(3);
      if (i > 0) await ended((done) => writer.write(entry('given up'), done));
      if (i > 1) writer.write(entry('under way'), () => expect.fail('it was given up'));
      expect(() => log.snapshots.create(4)).toThrow(/one snapshot/);
      writer.abandon();
      writer.abandon();
    }
    await writeSnapshot(log.snapshots, 3);
    await settle();
    expect(snapshotNames()).toEqual(['0000000000000003.snap']);
  });

  it.each([0, 1, 2, 3, 5, 8])(
    'that was abandoned %i calls into its final phase does not harm the next one of the same name',
    async (calls) => {
      await giveUpAtEnd(calls);
      await writeSnapshot(log.snapshots, 3, [entry('ours')]);
      submitSnapshot(3);
      await settle();
      await log.close();
      log = await bench.open();
      expect(Buffer.from(await readSnapshot(log.snapshots, 3)).toString()).toBe('ours');
    },
  );

  it.each([1, 2, 3, 4, 5, 6, 8, 10])(
    'that was abandoned %i calls into its final phase may be removed by a trim',
    async (calls) => {
      await giveUpAtEnd(calls);
      if (bench.fileSystem.status(NAMED) !== undefined) bench.fileSystem.remove(NAMED);
      await settle();
      expect([log.failure, snapshotNames()]).toEqual([undefined, []]);
    },
  );

  it('may already be gone when it is removed, because two removals can race', async () => {
    await writeSnapshot(log.snapshots, 3, [entry('received, and not needed')]);
    const writer = log.snapshots.create(3);
    await ended((done) => writer.write(entry('our own'), done));
    bench.fileSystem.remove('/data/snap/0000000000000003.snap');
    await ended((done) => writer.finish(done));
    expect(snapshotNames()).toEqual(['0000000000000003.snap']);
  });

  it('may be written again until the log names a later one', async () => {
    await writeSnapshot(log.snapshots, 3, [entry('received, and not needed')]);
    const writer = log.snapshots.create(3);
    expect(() => submitSnapshot(3)).toThrow(/on the disk before/);
    await ended((done) => writer.write(entry('our own'), done));
    await ended((done) => writer.finish(done));
    submitSnapshot(3);
    expect(Buffer.from(await readSnapshot(log.snapshots, 3)).toString()).toBe('our own');
    expect(() => log.snapshots.create(2)).toThrow(/names a later snapshot/);
  });

  it('D42: that the log names stays complete while it is replaced, even if the replacement is abandoned', async () => {
    await writeSnapshot(log.snapshots, 3, [entry('old')]);
    submitSnapshot(3);
    await log.flush();
    const found = new Set<string>();
    for (let calls = 0; calls < 12; calls++) {
      await giveUpAtEnd(calls);
      await settle();
      found.add(Buffer.from(await readSnapshot(log.snapshots, 3)).toString());
    }
    const textOf = (text: string): string => Buffer.from(entry(text)).toString();
    expect([...found]).toEqual([textOf('old'), textOf('given up').repeat(20)]);
  });

  it('is read back before it counts, and a mismatch stops the storage (D28)', async () => {
    const writer = log.snapshots.create(3);
    await ended((done) => writer.write(entry('written'), done));
    const finished = ended((done) => writer.finish(done));
    bench.fileSystem.fault = ({ kind }) => {
      if (kind === 'read') bench.fileSystem.bytesOf(NAMED)[2] = 0;
      return undefined;
    };
    await expect(finished).rejects.toMatchObject({ code: 'OMNIKV_CORRUPT_DATA' });
    expect(log.failure).toMatchObject({ code: 'OMNIKV_CORRUPT_DATA' });
    await expect(log.close()).rejects.toThrow(/does not return/);
  });

  it('must be on the disk before the log names it (D25)', async () => {
    const before = log.state();
    expect(() => submitSnapshot(3)).toThrow(/on the disk before the log names it/);
    expect(log.state()).toEqual(before);
    await writeSnapshot(log.snapshots, 3);
    submitSnapshot(3);
    expect(log.state().snapshotIdx).toBe(3);
  });

  it('that the log names but is missing is an error that asks to replace the node, and changes nothing', async () => {
    await writeSnapshot(log.snapshots, 3);
    submitSnapshot(3);
    await log.close();
    bench.fileSystem.remove(NAMED);
    bench.fileSystem.setBytes('/data/snap/x.tmp', entry('left over'));
    const before = bench.fileSystem.contents();
    const found = verifyLog({ fileSystem: bench.fileSystem, path: '/data' });
    expect(found).toMatchObject({ verdict: 'corrupt', problems: [{ file: NAMED }] });
    await expect(bench.open()).rejects.toMatchObject({
      code: 'OMNIKV_CORRUPT_DATA',
      suggestions: [expect.stringMatching(/^Replace this node/)],
    });
    expect(bench.fileSystem.contents()).toEqual(before);
  });
});

describe('a disk that is full', () => {
  it.each([
    ['create', /snap/],
    ['write', /snap/],
    ['sync', /snap/],
    ['rename', /snap/],
    ['syncDirectory', /snap/],
  ] as const)('at %s aborts the snapshot but not the node (D35)', async (kind, path) => {
    failAt(kind, path, 'ENOSPC');
    await expect(writeSnapshot(log.snapshots, 3)).rejects.toMatchObject({
      code: 'OMNIKV_DISK_FULL',
    });
    expect(snapshotNames()).toEqual([]);
    expect(log.failure).toBeUndefined();
    expect(bench.warnings.map(({ event }) => event)).toEqual(['storage.snapshotWithoutRoom']);
    await writeSnapshot(log.snapshots, 3);
    submitSnapshot(3);
    await log.close();
  });

  it('is reported early enough to leave space for the next snapshot (D35)', () => {
    const logReserve = DISK_RESERVE_SEGMENTS * 4_096;
    const refresh = (): boolean => {
      bench.scheduler.fire(100);
      return log.hasDiskReserve();
    };
    bench.fileSystem.free = logReserve + 999;
    expect(refresh()).toBe(true);
    log.snapshots.reserve(1_000);
    expect(refresh()).toBe(false);
    expect(log.diskSpace).toEqual({
      freeBytes: logReserve + 999,
      reserveBytes: logReserve + 1_000,
    });
    bench.fileSystem.free += 1;
    expect(refresh()).toBe(true);
  });
});

describe('a disk that fails', () => {
  it.each([
    ['write', /tmp/],
    ['sync', /tmp/],
    ['rename', /tmp/],
    ['syncDirectory', /snap/],
    ['read', /snap/],
  ] as const)('at %s stops the node, as it would for the log (D17)', async (kind, path) => {
    failAt(kind, path, 'EIO');
    await expect(writeSnapshot(log.snapshots, 3)).rejects.toMatchObject({ code: 'OMNIKV_IO' });
    expect(log.failure).toMatchObject({ code: 'OMNIKV_IO' });
    expect(() => submitSnapshot(3)).toThrow(/EIO/);
    await expect(log.close()).rejects.toThrow(/EIO/);
  });

  it('when a snapshot reader closes stops the node, and throws nothing', async () => {
    await writeSnapshot(log.snapshots, 3);
    const reader = log.snapshots.open(3);
    failAt('close', /snap/, 'EIO');
    reader.close();
    expect(log.failure).toMatchObject({ code: 'OMNIKV_IO' });
  });

  it('closing a reader waits for its read in progress (seed 0xc6d4)', async () => {
    await writeSnapshot(log.snapshots, 3);
    const reader = log.snapshots.open(3);
    const calls: string[] = [];
    bench.fileSystem.fault = ({ kind, path }: Call) => {
      if (path.includes('snap')) calls.push(kind);
      return undefined;
    };
    const read = ended((done) => reader.read(0, 4, (error) => done(error)));
    reader.close();
    await read;
    expect(log.failure).toBeUndefined();
    expect(calls).toEqual(['read', 'close']);
  });

  it('aborts work in progress when the log has failed, and writes nothing more', async () => {
    const writer = log.snapshots.create(3);
    await ended((done) => writer.write(entry('first'), done));
    failAt('sync', /\.seg/, 'EIO');
    log.submit([{ kind: 'setDecidedIdx', idx: 4 }]);
    const written = ended((done) => writer.write(entry('second'), done)).catch(
      (error: unknown) => error,
    );
    await expect(log.flush()).rejects.toThrow(/EIO/);
    expect(await written).toMatchObject({ code: 'OMNIKV_IO' });
    const { length } = bench.fileSystem.changes;
    await expect(writeSnapshot(log.snapshots, 4)).rejects.toThrow(/EIO/);
    await log.close().catch(() => undefined);
    expect(bench.fileSystem.changes).toHaveLength(length);
  });
});

describe('IDENTITY', () => {
  const bytes = (): Uint8Array => bench.fileSystem.readFile('/data/IDENTITY');

  const CONFIGURATION = {
    ...{ configurationId: 2, members: [1, 2, 4], lastPid: 4, sinceIdx: 4 },
    ...{ readQuorumSize: 2, writeQuorumSize: 2 },
  };

  /** Opens data as a version without snapshots would have created it. */
  async function openEarlierData(): Promise<void> {
    await log.close();
    const earlier = bytes().slice();
    writeU32(earlier, 12, 0);
    writeU32(earlier, 124, crc32(earlier.subarray(0, 124)));
    bench.fileSystem.setBytes('/data/IDENTITY', earlier);
    log = await bench.open();
  }

  it('of earlier data opens after any power cut, and requires a newer version before the log does (D4)', async () => {
    await openEarlierData();
    await log.close();
    bench = new StorageBench({ fileSystem: bench.fileSystem.copy() });
    log = await bench.open();
    await writeSnapshot(log.snapshots, 3);
    submitSnapshot(3);
    await log.close();
    const seen = new Set<string>();
    for (const { fileSystem, label } of crashStates(bench.fileSystem, {
      seed: 'flag',
      pairs: 4,
      mixtures: 4,
    })) {
      const flags = fileSystem.readFile('/data/IDENTITY')[12];
      const opened = await new StorageBench({ fileSystem }).open();
      expect(opened.state().acceptedIdx, label).toBe(4);
      seen.add(`flags ${flags}, snapshot ${opened.state().snapshotIdx}`);
      await opened.close();
    }
    expect([...seen].sort()).toEqual([
      'flags 0, snapshot 0',
      'flags 1, snapshot 0',
      'flags 1, snapshot 3',
    ]);
  });

  it('requires a version that knows snapshots, and in earlier data from the first snapshot on (D4)', async () => {
    const required = bytes();
    expect(required).toEqual(encodeIdentity(log.identity));
    await openEarlierData();
    await writeSnapshot(log.snapshots, 3);
    expect(bytes()).not.toEqual(required);
    submitSnapshot(3);
    expect(bytes()).toEqual(required);
    await log.close();
    expect((await bench.open()).identity).toEqual(log.identity);
  });

  it('is written before a membership change, so that writes need not wait for it', async () => {
    await writeSnapshot(log.snapshots, 3);
    const { length } = bench.fileSystem.changes;
    submitSnapshot(3);
    log.submit([{ kind: 'setConfiguration', configuration: CONFIGURATION }]);
    expect(bench.fileSystem.changes).toHaveLength(length);
  });

  it('that cannot be synced leaves the directory free for a retry', async () => {
    await log.close();
    failAt('syncDirectory', /^\/data$/, 'EIO');
    await expect(bench.open()).rejects.toThrow(/EIO/);
    log = await bench.open();
    expect(log.state().acceptedIdx).toBe(4);
  });

  it('stops the storage if it cannot be written', async () => {
    await openEarlierData();
    await writeSnapshot(log.snapshots, 3);
    failAt('rename', /IDENTITY/, 'EIO');
    expect(() => submitSnapshot(3)).toThrow(/EIO/);
    expect(log.failure).toBeDefined();
    expect(log.state().snapshotIdx).toBe(0);
  });
});
