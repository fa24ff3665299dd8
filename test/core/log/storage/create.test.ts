/** A data directory is created only where nothing exists, and atomically. */

import { describe, expect, it } from 'vitest';

import { membershipOf } from '../../../../src/core/base/membership.ts';
import {
  createDataDirectory,
  createJoiningDirectory,
  LogOptions,
  PersistentStorage,
  PersistentStorageConfig,
  readIdentity,
  readMembershipFile,
} from '../../../../src/core/log/storage/index.ts';
import { CLUSTER_ID, CountingRandom, entry, StorageBench } from '../../../support/storage-bench.ts';

const random = new CountingRandom();
const identity = { clusterId: CLUSTER_ID, pid: 2 };

describe('createDataDirectory (D3)', () => {
  it('creates an identity and an empty log that can be opened', async () => {
    const bench = new StorageBench({ identity });
    const { fileSystem } = bench;
    const made = createDataDirectory({ fileSystem, random, path: '/data', identity });
    expect(made).toMatchObject(identity);
    expect(readIdentity({ fileSystem, path: '/data' })).toEqual(made);
    expect(fileSystem.list('/data').toSorted()).toEqual(['IDENTITY', 'log', 'snap']);
    const log = await bench.open();
    expect(log.identity).toEqual(made);
    expect(log.isUsed).toBe(false);
    await log.close();
  });

  it('draws a different directory id every time', () => {
    const { fileSystem } = new StorageBench();
    const ids = ['/a', '/b'].map(
      (path) => createDataDirectory({ fileSystem, random, path, identity }).dirId,
    );
    expect(new Set(ids).size).toBe(2);
  });

  it('accepts an empty directory, and rejects anything else at the path', () => {
    const { fileSystem } = new StorageBench();
    fileSystem.makeDirectory('/empty');
    createDataDirectory({ fileSystem, random, path: '/empty', identity });
    fileSystem.makeDirectory('/log-only');
    fileSystem.makeDirectory('/log-only/log');
    fileSystem.setBytes('/file', Uint8Array.of(1));
    const before = fileSystem.contents();
    for (const path of ['/empty', '/log-only', '/file']) {
      expect(() => createDataDirectory({ fileSystem, random, path, identity })).toThrow(
        expect.objectContaining({ code: 'OMNIKV_STORAGE_EXISTS' }),
      );
    }
    expect(fileSystem.contents()).toEqual(before);
  });

  it('removes the remains of a crashed creation, but no foreign files', () => {
    const { fileSystem } = new StorageBench();
    createDataDirectory({ fileSystem, random, path: '/half', identity });
    fileSystem.rename('/half', '/data.tmp');
    createDataDirectory({ fileSystem, random, path: '/data', identity });
    fileSystem.makeDirectory('/other.tmp');
    fileSystem.setBytes('/other.tmp/thesis.txt', Uint8Array.of(1));
    expect(() => createDataDirectory({ fileSystem, random, path: '/other', identity })).toThrow(
      /thesis\.txt is in the way/,
    );
    expect(fileSystem.contents().has('/other.tmp/thesis.txt')).toBe(true);
  });

  it('is completed by the next command, whichever call failed for a joining node', () => {
    const membership = membershipOf({ configurationId: 3, pid: 1, peers: [3] });
    let hasFailed = true;
    for (let failing = 0; hasFailed; failing++) {
      const { fileSystem } = new StorageBench();
      const options = { fileSystem, random, path: '/data', identity };
      hasFailed = false;
      fileSystem.fault = ({ number }) => {
        if (number !== failing) return undefined;
        hasFailed = true;
        return 'ENOSPC';
      };
      try {
        createJoiningDirectory(options, membership);
      } catch {
        // The directory is now as a crash at that call would leave it.
      }
      fileSystem.fault = () => undefined;
      if (fileSystem.status('/data') === undefined) createJoiningDirectory(options, membership);
      expect(readMembershipFile(fileSystem, '/data')?.isJoining).toBe(true);
    }
  });

  it('rejects an invalid pid or cluster id', () => {
    const { fileSystem } = new StorageBench();
    for (const wrong of [
      { clusterId: CLUSTER_ID, pid: 0 },
      { clusterId: CLUSTER_ID, pid: 2 ** 32 },
      { clusterId: 'abc', pid: 1 },
    ]) {
      expect(() =>
        createDataDirectory({ fileSystem, random, path: '/data', identity: wrong }),
      ).toThrow(expect.objectContaining({ code: 'OMNIKV_INVALID_CONFIG' }));
    }
    expect(fileSystem.contents().size).toBe(0);
  });
});

describe('PersistentStorage', () => {
  it('create refuses an existing log, open a missing one, openOrCreate says which it did', async () => {
    const bench = new StorageBench({ path: '/deep/down/data' });
    await expect(bench.open()).rejects.toMatchObject({ code: 'OMNIKV_DATA_MISSING' });
    const first = await PersistentStorage.openOrCreate(bench.options);
    expect(first.origin).toBe('created');
    first.storage.submit([{ kind: 'appendOnPrefix', fromIdx: 0, entries: [entry(1)] }]);
    await first.storage.close();
    await expect(bench.create()).rejects.toMatchObject({ code: 'OMNIKV_STORAGE_EXISTS' });
    const second = await PersistentStorage.openOrCreate(bench.options);
    expect(second.origin).toBe('opened');
    expect(second.storage.state().acceptedIdx).toBe(1);
    await second.storage.close();
  });

  it('openOrCreate never creates a log where data was lost', async () => {
    const bench = new StorageBench();
    await (await bench.create()).close();
    bench.fileSystem.remove('/data/IDENTITY');
    await expect(PersistentStorage.openOrCreate(bench.options)).rejects.toMatchObject({
      code: 'OMNIKV_DATA_MISSING',
    });
  });

  it('an identity is generated if none is given, and is checked afterwards', async () => {
    const { ports } = new StorageBench().options;
    const options = { path: '/library', ports };
    const log = await PersistentStorage.create(options);
    expect(log.identity.pid).toBe(0);
    expect(log.identity.clusterId).toMatch(/^[0-9a-f]{32}$/);
    await log.close();
    await (await PersistentStorage.open(options)).close();
    await expect(PersistentStorage.open({ ...options, identity })).rejects.toMatchObject({
      code: 'OMNIKV_IDENTITY_MISMATCH',
    });
  });

  it('is configured as in the tutorial: setPath, setCommitlogOptions', async () => {
    interface KeyValue {
      readonly key: string;
      readonly value: bigint;
    }
    const { ports } = new StorageBench().options;
    const config = new PersistentStorageConfig<KeyValue>();
    expect(() => config.path).toThrow(expect.objectContaining({ code: 'OMNIKV_INVALID_CONFIG' }));
    config.setPath('/my_path').setCommitlogOptions(new LogOptions({ segmentBytes: 8_192 }));
    const { path, logOptions } = config;
    const log = await PersistentStorage.create<KeyValue>({ path, logOptions, ports });
    const pair = { key: 'a', value: 2n ** 64n - 1n };
    log.submit([{ kind: 'appendOnPrefix', fromIdx: 0, entries: [pair] }]);
    await log.close();
    const again = await PersistentStorage.open<KeyValue>({ path, logOptions, ports });
    expect(again.entries(0, 1)).toEqual([pair]);
    await again.close();
  });

  it('refuses a segment size that is out of bounds', async () => {
    for (const segmentBytes of [0, 4_095, 4_097, 2 ** 40, Number.NaN]) {
      const bench = new StorageBench({ logOptions: { segmentBytes } });
      await expect(bench.create()).rejects.toMatchObject({ code: 'OMNIKV_INVALID_CONFIG' });
      expect(bench.fileSystem.contents().size).toBe(0);
    }
  });
});
