/** The entry point of the storage module: an in-memory and an on-disk log with one interface. */

export { MemoryStorage, type MemoryStorageOptions } from './memory-storage.js';
export { PersistentStorage, type OpenedStorage } from './persistent-storage.js';
export type { SavedSnapshot, StorageWithSnapshots } from './own-snapshots.js';
export {
  LogOptions,
  PersistentStorageConfig,
  type LogOptionFields,
  type PersistentStorageOptions,
  type PersistentStorageSettings,
  type StorageIdentity,
  type StoragePorts,
} from './format/persistent-storage-config.js';
export {
  checkDirectory,
  createDataDirectory,
  createNodeDirectory,
  listDataDirectory,
  readIdentity,
  snapshotFile,
  type CreateDataDirectoryOptions,
  type ReadIdentityOptions,
} from './directory/data-directory.js';
export {
  adoptMembershipFile,
  createJoiningDirectory,
  membershipRefusal,
  readMembershipFile,
} from './directory/membership-file.js';
export { ShortLogError } from './format/storage-errors.js';
export type { HeldDirectory } from './open-data.js';
export type {
  SnapshotDone,
  SnapshotReader,
  SnapshotStore,
  SnapshotWriter,
} from './snapshot/snapshot-store.js';
export type { DirectoryIdentity } from './format/identity.js';
export { bytesCodec, jsonCodec, type EntryCodec } from './format/entry-codec.js';
export {
  inspectLog,
  verifyLog,
  type InspectedItem,
  type InspectedOperation,
  type InspectionOptions,
  type LogProblem,
  type LogVerification,
} from './inspection.js';
