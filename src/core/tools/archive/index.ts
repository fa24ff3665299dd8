/** Archives: snapshots and the decided log after them, from which any moment can be restored. */

export { adoptArchive, followArchive } from './adopt-archive.js';
export { checkBackup, readBackupAccess, setVariables } from './backup-access.js';
export { continueArchive } from './continue-archive.js';
export { archiverNameOf, outageIfLockedOut } from './enrolled-archiver.js';
export { forgetAllArchives, forgetArchive } from './forget-archive.js';
export { describeRange, formatTime, objectsOf, sizeOf } from './model/contents.js';
export { numberOf } from './model/names.js';
export type { Moment } from './model/plan-restore.js';
export { countParts } from './model/runs.js';
export { findNewestSource, type SourceEnd } from './newest-source.js';
export {
  archiveSource,
  backupOf,
  checkArchive,
  isArchive,
  latestUsers,
  openCatalog,
  searchArchive,
  type ArchiveSource,
} from './open-archive.js';
export type { Catalog } from './read/catalog.js';
export type { Change, Search } from './read/search.js';
export {
  awaitArchive,
  findChangesAfter,
  findFlushAt,
  findRecentFlushes,
  importBackup,
  importInstead,
  flushesOf,
  indexAfterLastFlush,
  nearbyOf,
  readArchivedEntries,
  type DatabaseChange,
  type Flush,
  type RecentFlushes,
} from './recent-flushes.js';
export { findContinuation } from './successor-places.js';
export { tryBackup } from './try-backup.js';
export type { ArchiveEvent, GapCause } from './write/context.js';
export { describeDivergence } from './write/divergence.js';
