/**
 * Opens the data directory that `init` created. It is never created here, because a node that has
 * lost its data must not restart with an empty log (P10, D3).
 */

import { resolve } from 'node:path';

import { restoreShortLog } from '../../base/advice/index.ts';
import type { ClusterLayout } from '../../config/cluster-layout.ts';
import type { NodeConfig } from '../../config/node-config.ts';
import { adviceFor, OmnikvError } from '../../base/errors.ts';
import { machine } from '../../base/platform/machine.ts';
import { nodeAsyncFiles } from '../../base/platform/node/node-async-files.ts';
import { nodeFileSystem } from '../../base/platform/node/node-file-system.ts';
import { nodeRandom } from '../../base/platform/node/node-random.ts';
import { nodeScheduler } from '../../base/platform/node/node-scheduler.ts';
import {
  MeasuredSyncPace,
  type SyncObserver,
} from '../../base/platform/node/measured-sync-pace.ts';
import { nodeClock } from '../../base/platform/node/node-clock.ts';
import type { Logger } from '../../base/platform/ports/index.ts';
import {
  adoptMembershipFile,
  bytesCodec,
  LogOptions,
  PersistentStorage,
  ShortLogError,
  type PersistentStorageOptions,
  type StorageIdentity,
} from '../../log/storage/index.ts';
import type { FaultyDisk } from './faulty-disk.ts';
import { keepForUndo } from '../../store/undo/undo-files.ts';

export interface OpenNodeStorageOptions {
  readonly layout: ClusterLayout;
  readonly config: NodeConfig;
  readonly clusterId: string;
  readonly logger: Logger;
  /** Applies injected faults to the storage's syncs. */
  readonly disk?: FaultyDisk;
  /** Called after each sync of the log. */
  readonly onSync: (durationMs: number) => void;
  /** Is also told of a sync that has not ended. */
  readonly observer?: SyncObserver;
}

/** Opens the storage, which holds the directory lock until it is closed (D29). */
export async function openNodeStorage(
  options: OpenNodeStorageOptions,
): Promise<PersistentStorage<Uint8Array>> {
  const { layout, config, clusterId, logger, onSync, observer } = options;
  const { pid } = config.omniPaxos;
  const { segmentBytes, sync } = config;
  const path = layout.nodeDataDirectory(pid);
  if (!config.isNetworkDiskAllowed) refuseNetworkDisk(path, pid, machine.networkDiskOf(path));
  const real = storageOptionsOf({ path, identity: { clusterId, pid }, logger, onSync, observer });
  const storage = await PersistentStorage.open<Uint8Array>({
    ...real,
    ports: options.disk?.wrap(real.ports) ?? real.ports,
    keptLogBytes: config.keptLogBytes,
    retention: keepForUndo(config),
    logOptions: new LogOptions({ segmentBytes, sync }),
  }).catch((error: unknown) => {
    if (!(error instanceof ShortLogError)) throw error;
    const last = restoreShortLog(resolve(path), layout.pids().length);
    const suggestions = [adviceFor(error.code), last];
    throw new OmnikvError(error.code, error.message, { suggestions, cause: error });
  });
  adoptMembershipFile(nodeFileSystem, { from: `${path}.members.json`, dataPath: path });
  return storage;
}

/** The options that put a node's log on the real disk. */
export function storageOptionsOf(options: {
  readonly path: string;
  readonly identity: StorageIdentity;
  readonly logger: Logger;
  readonly onSync?: (durationMs: number) => void;
  readonly observer?: SyncObserver;
}): PersistentStorageOptions<Uint8Array> {
  const { path, identity, logger, onSync, observer } = options;
  const { osPid, startTime, bootId } = machine.processes.current();
  return {
    path,
    codec: bytesCodec,
    identity,
    retention: keepForUndo(),
    lockText: `pid ${osPid}\nstart time ${startTime}\nboot id ${bootId}\n`,
    ports: {
      fileSystem: nodeFileSystem,
      guard: machine.guard,
      random: nodeRandom,
      scheduler: nodeScheduler,
      logger,
      syncPace: new MeasuredSyncPace(nodeClock, onSync, observer),
      directFiles: machine.newDirectFiles(),
      largeFiles: machine.largeFiles,
      asyncFiles: nodeAsyncFiles,
    },
  };
}

/**
 * Rejects a network file system of type `kind`, on which the directory lock cannot exclude other
 * machines. `kind` is undefined for a local disk (D37).
 */
function refuseNetworkDisk(path: string, pid: number, kind: string | undefined): void {
  if (kind === undefined) return;
  throw new OmnikvError('OMNIKV_NETWORK_DISK', `${path} is on a network disk (${kind})`, {
    suggestions: [
      'Move the cluster directory to a local disk, which is also faster.',
      `If no other machine opens it: allow_network_disk = true under [storage] in config/node${pid}.toml`,
    ],
  });
}
