/** Backups, restores and the state behind an export. */

export { readSavedAuthority } from '../../io/certificates/index.js';
export { downloadSnapshot } from './download-snapshot.js';
export { nextTurn } from './ended.js';
export { openCurrentState, openNewSnapshot } from './new-snapshot.js';
export { nodeSource, readNodes, sourceOfNode, type NodeSource } from './node-source.js';
export { openBackup } from './open-backup.js';
export { readOpenSnapshot, readSnapshot } from './read-snapshot.js';
export { reportBackup } from './report-backup.js';
export { restoreCluster, type RestoreReport } from './restore-cluster.js';
export { saveBackup } from './save-backup.js';
export { sortRecords } from './sort-records.js';
export {
  backupSource,
  grantsOf,
  memorySource,
  sourceOfBackup,
  usersOf,
  type StateSource,
} from './state-source.js';
export { unlessBackupOf } from './earlier-backup.js';
export { takeBackup } from './take-backup.js';
export { verifyFiles } from './verify-files.js';
