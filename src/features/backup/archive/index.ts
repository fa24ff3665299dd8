/** Archives: snapshots and the decided log after them, from which any moment can be restored. */

export { adoptArchive, followArchive } from './adopt-archive.ts';
export { checkBackup, readBackupAccess, setVariables } from './backup-access.ts';
export { continueArchive } from './continue-archive.ts';
export { archiverNameOf, outageIfLockedOut } from './enrolled-archiver.ts';
export { forgetAllArchives, forgetArchive } from './forget-archive.ts';
export { describeRange, formatTime, objectsOf, sizeOf } from './model/contents.ts';
export { numberOf } from './model/names.ts';
export type { Moment } from './model/plan-restore.ts';
export { countParts } from './model/runs.ts';
export { findNewestSource, type SourceEnd } from './newest-source.ts';
export {
  archiveSource,
  backupOf,
  checkArchive,
  isArchive,
  latestUsers,
  openCatalog,
  searchArchive,
  type ArchiveSource,
} from './open-archive.ts';
export type { Catalog } from './read/catalog.ts';
export type { Change, Search } from './read/search.ts';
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
} from './recent-flushes.ts';
export { findContinuation } from './successor-places.ts';
export { tryBackup } from './try-backup.ts';
export type { ArchiveEvent, GapCause } from './write/context.ts';
export { describeDivergence } from './write/divergence.ts';
