/**
 * Real files with a small state in them: a backup, and the data directory of a node.
 */

import { writeFileSync } from 'node:fs';
import { KvStateMachine } from '../../src/core/store/kv/kv-state-machine.ts';
import type { Value } from '../../src/core/store/kv/model/value.ts';
import type { StorageOperation } from '../../src/core/log/omnipaxos/model/storage-port.ts';
import { machine } from '../../src/core/base/platform/machine.ts';
import { nodeFileSystem } from '../../src/core/base/platform/node/node-file-system.ts';
import { nodeRandom } from '../../src/core/base/platform/node/node-random.ts';
import { nodeScheduler } from '../../src/core/base/platform/node/node-scheduler.ts';
import { bytesCodec, PersistentStorage } from '../../src/core/log/storage/index.ts';
import { decodeCommand, encodeCommand } from '../../src/core/store/kv/operations/command-codec.ts';
import { nonceOf } from '../core/store/kv/arbitraries.ts';
import { chunksOf } from './snapshot-chunks.ts';
import { writeSnapshot } from './write-snapshot.ts';

export const CLUSTER_ID = '00112233445566778899aabbccddeeff';

export const CONFIGURE = encodeCommand({ kind: 'configure', sessionLimit: 8, oneShotLimit: 100 });

/** A log entry that stores `value`. `at` identifies the request, and must be unique. */
export function putEntry(at: number, key: string, value: Value): Uint8Array {
  const operation = { kind: 'put' as const, key, value, condition: undefined };
  return encodeCommand({ kind: 'oneShot', nonce: nonceOf(at), floorIdx: at, operation });
}

/** `configure`, and then key1 = 1, key2 = 2 … */
export function countingEntries(count: number): Uint8Array[] {
  const puts = Array.from({ length: count - 1 }, (_, i) =>
    putEntry(i + 1, `key${i + 1}`, { kind: 'u64', value: BigInt(i + 1) }),
  );
  return [CONFIGURE, ...puts];
}

/** The chunks of a snapshot that holds these entries. */
export function stateChunks(entries: readonly Uint8Array[]): Uint8Array[] {
  const stateMachine = new KvStateMachine();
  for (const entry of entries) {
    const command = decodeCommand(entry);
    if (!command.ok) throw new Error(command.error.reason);
    stateMachine.apply(stateMachine.appliedIdx, command.value);
  }
  return chunksOf(stateMachine.freeze(), { head: { clusterId: CLUSTER_ID, loggedBytes: 0 } });
}

export function writeBackup(path: string, entries: readonly Uint8Array[]): Uint8Array {
  const bytes = Buffer.concat(stateChunks(entries));
  writeFileSync(path, bytes);
  return bytes;
}

export interface NodeData {
  readonly storage: PersistentStorage<Uint8Array>;
  /** Writes one batch, and resolves when it is durable. */
  readonly write: (...operations: readonly StorageOperation<Uint8Array>[]) => Promise<void>;
  /** Records a snapshot of these entries, and trims them from the log. */
  readonly snapshot: (entries: readonly Uint8Array[]) => Promise<void>;
}

/** Creates the data directory of a stopped node, with the content that `fill` writes. */
export async function writeNodeData(
  path: string,
  fill: (data: NodeData) => Promise<void>,
  clusterId = CLUSTER_ID,
): Promise<void> {
  const storage = await PersistentStorage.create<Uint8Array>({
    path,
    identity: { clusterId, pid: 1 },
    codec: bytesCodec,
    logOptions: { segmentBytes: 16_384 },
    ports: {
      fileSystem: nodeFileSystem,
      guard: machine.guard,
      random: nodeRandom,
      scheduler: nodeScheduler,
    },
  });
  const write: NodeData['write'] = async (...operations) => {
    storage.submit(operations);
    await storage.flush();
  };
  try {
    await fill({
      storage,
      write,
      snapshot: async (entries) => {
        const snapshotIdx = entries.length;
        await writeSnapshot(storage.snapshots, snapshotIdx, stateChunks(entries));
        await write({ kind: 'setSnapshot', snapshotIdx, compactedIdx: snapshotIdx });
      },
    });
  } finally {
    await storage.close();
  }
}
