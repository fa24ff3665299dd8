/**
 * The persistent storage for users of the library: the same class, on this machine's ports.
 *
 * The storage room itself names no file system, so that tests and the simulator can bring theirs.
 */

import { machine } from '../platform/machine.js';
import { nodeFileSystem } from '../platform/node/node-file-system.js';
import { nodeRandom } from '../platform/node/node-random.js';
import { nodeScheduler } from '../platform/node/node-scheduler.js';
import {
  LogOptions,
  PersistentStorage as PortableStorage,
  type OpenedStorage,
  type PersistentStorageOptions,
  type PersistentStorageSettings,
  type StoragePorts,
} from '../storage/index.js';

const sharedPorts: StoragePorts = {
  fileSystem: nodeFileSystem,
  guard: machine.guard,
  random: nodeRandom,
  scheduler: nodeScheduler,
  largeFiles: machine.largeFiles,
};

/** A log on disk; made by `create`, `open` or `openOrCreate`. */
export interface PersistentStorage<T> extends PortableStorage<T> {}

/** Opens logs on disk. One process at a time holds one. */
export const PersistentStorage = Object.freeze({
  /** Makes a new one. Throws OMNIKV_STORAGE_EXISTS if there is one already. */
  create<T>(config: PersistentStorageSettings<T>): Promise<PersistentStorage<T>> {
    return PortableStorage.create(withPorts(config));
  },

  /** Opens an existing one. Throws OMNIKV_DATA_MISSING if there is none. */
  open<T>(config: PersistentStorageSettings<T>): Promise<PersistentStorage<T>> {
    return PortableStorage.open(withPorts(config));
  },

  /** Says which of the two it did. */
  openOrCreate<T>(config: PersistentStorageSettings<T>): Promise<OpenedStorage<T>> {
    return PortableStorage.openOrCreate(withPorts(config));
  },
});

/** Field by field: a config may be an object whose fields are getters of its class. */
function withPorts<T>(config: PersistentStorageSettings<T>): PersistentStorageOptions<T> {
  const { path, logOptions, codec, identity, tailCacheBytes, lockText } = config;
  return {
    path,
    // Opening is asynchronous, and reads these two later.
    logOptions: new LogOptions(logOptions),
    codec,
    identity: identity && { clusterId: identity.clusterId, pid: identity.pid },
    isCopying: true,
    tailCacheBytes,
    lockText,
    ports: { ...sharedPorts, directFiles: machine.newDirectFiles() },
  };
}
