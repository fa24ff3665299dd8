/** Both built-in storages against the published contract. */

import { it } from 'vitest';

import { MAX_UNDECIDED_BYTES } from '../../../src/core/base/limits.js';
import { jsonCodec, MemoryStorage, PersistentStorage } from '../../../src/core/io/storage/index.js';
import { storageContract, type StorageSubject } from '../../support/storage-contract.js';
import { entry, StorageBench } from '../../support/storage-bench.js';
import { writeSnapshot } from '../../support/write-snapshot.js';

interface KeyValue {
  readonly key: string;
  readonly value: bigint;
}

const entries = {
  makeEntry: (number: number): KeyValue => ({
    key: `key ${String(number).padStart(3, '0')}`,
    value: 2n ** 64n - 1_000n + BigInt(number),
  }),
  nameEntry: ({ value }: KeyValue): number => Number(value - (2n ** 64n - 1_000n)),
};

storageContract<KeyValue>({
  name: 'MemoryStorage',
  create: () => Promise.resolve({ storage: new MemoryStorage<KeyValue>() }),
  ...entries,
});

function persistent(tailCacheBytes: number | undefined): () => Promise<StorageSubject<KeyValue>> {
  return async () => {
    const { options } = new StorageBench();
    const own = { ...options, codec: jsonCodec<KeyValue>(), tailCacheBytes };
    let storage = await PersistentStorage.create<KeyValue>(own);
    return {
      storage,
      reopen: async () => {
        await storage.close();
        storage = await PersistentStorage.open<KeyValue>(own);
        return storage;
      },
      dispose: () => storage.close(),
      writeSnapshot: (snapshotIdx) => writeSnapshot(storage.snapshots, snapshotIdx),
    };
  };
}

storageContract<KeyValue>({
  name: 'PersistentStorage',
  create: persistent(undefined),
  ...entries,
});

storageContract<KeyValue>({
  name: 'PersistentStorage that keeps nothing in memory',
  create: persistent(0),
  ...entries,
});

it('the undecided limit, filled with the smallest entries, fits in one record (L1)', async () => {
  const log = await new StorageBench().create();
  const count = Math.floor(MAX_UNDECIDED_BYTES / log.sizeOf(entry('x')));
  const entries = new Array<Uint8Array>(count).fill(entry('x'));
  log.submit([{ kind: 'appendOnPrefix', fromIdx: 0, entries }]);
  await log.close();
});
