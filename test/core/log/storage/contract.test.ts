/** Both built-in storages against the published contract. */

import { describe, expect, it, onTestFinished } from 'vitest';

import { MAX_UNDECIDED_BYTES } from '../../../../src/core/base/limits.ts';
import { storageContract } from '../../../../src/lab/testing/storage/storage-contract.ts';
import {
  jsonCodec,
  MemoryStorage,
  PersistentStorage,
} from '../../../../src/core/log/storage/index.ts';
import type {
  Storage,
  StorageBatch,
} from '../../../../src/core/log/omnipaxos/model/storage-port.ts';
import { entry, StorageBench } from '../../../support/storage-bench.ts';
import { writeSnapshot } from '../../../support/write-snapshot.ts';

interface KeyValue {
  readonly key: string;
  readonly value: bigint;
}

interface Subject {
  readonly create: () => Promise<Storage<KeyValue>>;
  readonly open: (() => Promise<Storage<KeyValue>>) | false;
}

const makeEntry = (number: number): KeyValue => ({
  key: `key ${number}`,
  value: 2n ** 64n - BigInt(number),
});

function persistent(tailCacheBytes: number | undefined): Subject {
  let bench: StorageBench;
  const options = () => ({ ...bench.options, codec: jsonCodec<KeyValue>(), tailCacheBytes });
  return {
    create: () => {
      bench = new StorageBench();
      return PersistentStorage.create(options());
    },
    open: () => PersistentStorage.open(options()),
  };
}

describe.each<[string, Subject]>([
  ['MemoryStorage', { create: () => Promise.resolve(new MemoryStorage()), open: false }],
  ['PersistentStorage', persistent(undefined)],
  ['PersistentStorage without a cache', persistent(0)],
])('%s', (_, subject) => {
  for (const { name, run } of storageContract({ ...subject, makeEntry })) it(name, run);

  // The contract takes MemoryStorage as its model, and omits batches that the protocol never submits.
  const entries = [0, 1, 2, 3].map(makeEntry);
  const ballot = (n: number) => ({ configurationId: 1, n, priority: 0, pid: 1 });
  const quorums = { readQuorumSize: 1, writeQuorumSize: 1 };
  const configuration = { configurationId: 2, members: [1], sinceIdx: 1, lastPid: 1, ...quorums };

  async function filled(): Promise<Storage<KeyValue>> {
    const storage = await subject.create();
    onTestFinished(() => storage.close());
    if (storage instanceof PersistentStorage) {
      for (const idx of [1, 2, 3]) await writeSnapshot(storage.snapshots, idx);
    }
    storage.submit([
      { kind: 'setPromise', ballot: ballot(5) },
      { kind: 'setAcceptedRound', ballot: ballot(4) },
      { kind: 'setDecidedRound', ballot: ballot(3) },
      { kind: 'appendOnPrefix', fromIdx: 0, entries: [0, 1, 7, 8, 9].map(makeEntry) },
      { kind: 'appendOnPrefix', fromIdx: 2, entries: entries.slice(2) },
      { kind: 'setSnapshot', snapshotIdx: 2, compactedIdx: 1 },
      { kind: 'setConfiguration', configuration },
    ]);
    return storage;
  }

  it.each<[string, StorageBatch<KeyValue>]>([
    ['an empty batch', []],
    ['an append beyond the log', [{ kind: 'appendOnPrefix', fromIdx: 5, entries }]],
    ['an append over a decided entry', [{ kind: 'appendOnPrefix', fromIdx: 1, entries }]],
    ['an older snapshot', [{ kind: 'setSnapshot', snapshotIdx: 1, compactedIdx: 1 }]],
    ['compaction beyond the snapshot', [{ kind: 'setSnapshot', snapshotIdx: 3, compactedIdx: 4 }]],
    ['a repeated configuration', [{ kind: 'setConfiguration', configuration }]],
  ])('%s throws and changes nothing', async (_name, batch) => {
    const storage = await filled();
    expect(() => storage.submit(batch)).toThrow();
    expect(storage.isUsed).toBe(true);
    expect(storage.state()).toEqual({
      promise: ballot(5),
      acceptedRound: ballot(4),
      decidedRound: ballot(3),
      compactedIdx: 1,
      snapshotIdx: 2,
      decidedIdx: 2,
      acceptedIdx: 4,
      configuration,
    });
    expect(storage.entries(1, 4)).toEqual(entries.slice(1));
    expect(storage.submit([{ kind: 'setDecidedIdx', idx: 3 }])).toBe(2);
  });

  it('decidedIdx is never above acceptedIdx (P6)', async () => {
    const storage = await filled();
    storage.submit([{ kind: 'setDecidedIdx', idx: 7 }]);
    expect(storage.state().decidedIdx).toBe(4);
  });

  it('startFlush returns before it calls back', async () => {
    const storage = await filled();
    const order: string[] = [];
    storage.startFlush(({ kind }) => order.push(kind));
    order.push('returned');
    await storage.flush();
    expect(order).toEqual(['returned', 'durable']);
  });
});

it('the undecided limit, filled with the smallest entries, fits in one record (L1)', async () => {
  const log = await new StorageBench().create();
  const count = Math.floor(MAX_UNDECIDED_BYTES / log.sizeOf(entry('x')));
  const entries = new Array<Uint8Array>(count).fill(entry('x'));
  log.submit([{ kind: 'appendOnPrefix', fromIdx: 0, entries }]);
  await log.close();
});
