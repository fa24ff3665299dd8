/** The entry point of the storage module: an in-memory and an on-disk log with one interface. */

export { MemoryStorage, type MemoryStorageOptions } from './memory-storage.ts';
export { PersistentStorage, type OpenedStorage } from './persistent-storage.ts';
export type { SavedSnapshot, StorageWithSnapshots } from './own-snapshots.ts';
export {
  LogOptions,
  PersistentStorageConfig,
  type LogOptionFields,
  type PersistentStorageSettings,
  type StorageIdentity,
  type StoragePorts,
} from './format/persistent-storage-config.ts';
export type { PersistentStorageOptions } from './open-data.ts';
export {
  checkDirectory,
  createDataDirectory,
  createNodeDirectory,
  listDataDirectory,
  readIdentity,
  snapshotFile,
  type CreateDataDirectoryOptions,
  type ReadIdentityOptions,
} from './directory/data-directory.ts';
export {
  adoptMembershipFile,
  createJoiningDirectory,
  membershipRefusal,
  readMembershipFile,
} from './directory/membership-file.ts';
export { ShortLogError } from './format/storage-errors.ts';
export type { HeldDirectory } from './open-data.ts';
export type {
  SnapshotDone,
  SnapshotReader,
  SnapshotStore,
  SnapshotWriter,
} from './snapshot/snapshot-store.ts';
export type { DirectoryIdentity } from './format/identity.ts';
export { bytesCodec, jsonCodec, type EntryCodec } from './format/entry-codec.ts';
export {
  inspectLog,
  verifyLog,
  type InspectedItem,
  type InspectedOperation,
  type InspectionOptions,
  type LogProblem,
  type LogVerification,
} from './inspection.ts';
