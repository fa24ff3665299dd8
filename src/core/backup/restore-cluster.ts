/**
 * Makes a new cluster whose nodes all begin with the state of a backup, or of one old node.
 *
 * It has an id of its own, so that nodes of the old cluster never talk to it. Its log begins
 * RESTORED_DISTANCE above the old one: the version of a key is a log index, and one that a client
 * has seen must never be given to another value.
 */

import type { Cluster } from '../cluster/directory/find-cluster.js';
import { initCluster, type InitReport } from '../cluster/init-cluster.js';
import { membershipOf } from '../membership.js';
import { machine } from '../platform/machine.js';
import { nodeFileSystem } from '../platform/node/node-file-system.js';
import { nodeRandom } from '../platform/node/node-random.js';
import { nodeScheduler } from '../platform/node/node-scheduler.js';
import { bytesCodec, PersistentStorage } from '../storage/index.js';
import { SnapshotEncoder } from '../wire/snapshot-codec.js';
import { ended, stopIfAborted } from './ended.js';
import type { StateSource } from './state-source.js';

const RESTORED_DISTANCE = 2 ** 40;

export interface RestoreOptions {
  readonly source: StateSource;
  readonly directory: string;
  readonly nodeCount: number;
  /** `replace`: what is there is moved aside first. */
  readonly mode: 'new' | 'replace';
  /** What a person types for it, for advice. */
  readonly typed: string;
  readonly signal?: AbortSignal | undefined;
}

/** Throws what `initCluster` throws, OMNIKV_CORRUPT_DATA and OMNIKV_INTERRUPTED. */
export async function restoreCluster(options: RestoreOptions): Promise<InitReport> {
  const { directory, nodeCount, mode, typed } = options;
  return await initCluster({
    ...{ directory, nodeCount, mode, typed },
    fill: async (cluster) => {
      for (const pid of cluster.pids) await fillNode(cluster, pid, options);
    },
  });
}

async function fillNode(
  cluster: Cluster,
  pid: number,
  { source, signal }: RestoreOptions,
): Promise<void> {
  const { clusterId, layout } = cluster;
  const storage = await PersistentStorage.open<Uint8Array>({
    path: layout.nodeDataDirectory(pid),
    codec: bytesCodec,
    identity: { clusterId, pid },
    ports: {
      fileSystem: nodeFileSystem,
      guard: machine.guard,
      random: nodeRandom,
      scheduler: nodeScheduler,
      largeFiles: machine.largeFiles,
    },
  });
  try {
    const peers = cluster.pids.filter((other) => other !== pid);
    storage.holdToMembership(pid, membershipOf({ configurationId: 1, pid, peers }));
    const snapshotIdx = source.snapshotIdx + RESTORED_DISTANCE;
    const encoder = new SnapshotEncoder(snapshotIdx);
    const writer = storage.snapshots.create(snapshotIdx);
    for (const part of source.parts()) {
      // The members of the old cluster are not those of the new one.
      const own = part.kind === 'head' ? { ...part, clusterId, configuration: undefined } : part;
      const chunk = encoder.encode(own);
      await ended((done) => writer.write(chunk, done));
      stopIfAborted(signal, 'restore');
    }
    await ended((done) => writer.write(encoder.end(), done));
    await ended((done) => writer.finish(done));
    storage.submit([{ kind: 'setSnapshot', snapshotIdx, compactedIdx: snapshotIdx }]);
  } finally {
    await storage.close();
  }
}
