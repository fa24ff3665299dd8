/** Archives: snapshots and the decided log after them, from which any moment can be restored. */

export type { ArchiveEvent } from './archiver.js';
export { formatTime, isArchive, type Catalog } from './catalog.js';
export { checkArchive, missingFiles } from './check-files.js';
export { followCluster } from './follow-cluster.js';
export { findKeyChanges } from './key-changes.js';
export {
  archiveSource,
  backupOf,
  describeRange,
  latestUsers,
  openCatalog,
  rangeOf,
  type ArchiveSource,
  type Moment,
} from './open-archive.js';
