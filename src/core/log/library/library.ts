/**
 * Binds `PersistentStorage` to the real file system for users of the library. The storage module
 * itself depends only on ports, so that tests and the simulator can supply their own.
 */

import { machine } from '../../base/platform/machine.ts';
import { nodeFileSystem } from '../../base/platform/node/node-file-system.ts';
import { nodeRandom } from '../../base/platform/node/node-random.ts';
import { nodeScheduler } from '../../base/platform/node/node-scheduler.ts';
import {
  LogOptions,
  PersistentStorage as PortableStorage,
  type OpenedStorage,
  type PersistentStorageOptions,
  type PersistentStorageSettings,
  type StoragePorts,
} from '../storage/index.ts';
import { rejectUnknownSettings } from '../storage/format/persistent-storage-config.ts';
import { adviseProgram, throwAdvised } from './library-advice.ts';

const sharedPorts: StoragePorts = {
  fileSystem: nodeFileSystem,
  guard: machine.guard,
  random: nodeRandom,
  scheduler: nodeScheduler,
  largeFiles: machine.largeFiles,
};

/** A log on disk, returned by `create`, `open` or `openOrCreate`. */
export interface PersistentStorage<T> extends PortableStorage<T> {}

/** Opens logs on disk. Only one process at a time can have a given log open. */
export const PersistentStorage = Object.freeze({
  /**
   * Creates a new log. Throws OMNIKV_STORAGE_EXISTS if one exists already. The path may be a mount
   * point. Files in its `lost+found` prevent a new log, but only if your process can read that folder.
   */
  async create<T>(config: PersistentStorageSettings<T>): Promise<PersistentStorage<T>> {
    return await PortableStorage.create(withPorts(config)).catch(throwAdvised);
  },

  /** Opens an existing log. Throws OMNIKV_DATA_MISSING if there is none. */
  async open<T>(config: PersistentStorageSettings<T>): Promise<PersistentStorage<T>> {
    return await PortableStorage.open(withPorts(config)).catch(throwAdvised);
  },

  /** Opens the log, or creates it if there is none. The result tells which of the two happened. */
  async openOrCreate<T>(config: PersistentStorageSettings<T>): Promise<OpenedStorage<T>> {
    return await PortableStorage.openOrCreate(withPorts(config)).catch(throwAdvised);
  },
});

/** Reads each field by name, because spreading would miss getters on a config's prototype. */
function withPorts<T>(config: PersistentStorageSettings<T>): PersistentStorageOptions<T> {
  rejectUnknownSettings(config);
  const { path, logOptions, codec, identity, tailCacheBytes, lockText } = config;
  return {
    path,
    // Copy `logOptions` and `identity`, because opening is asynchronous and reads them later.
    logOptions: new LogOptions(logOptions),
    codec,
    identity: identity && { clusterId: identity.clusterId, pid: identity.pid },
    isCopying: true,
    advise: adviseProgram,
    tailCacheBytes,
    lockText,
    ports: { ...sharedPorts, directFiles: machine.newDirectFiles() },
  };
}
