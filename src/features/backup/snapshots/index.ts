/** Backups, restores and the state behind an export. */

export { readSavedAuthority } from '../../hosts/certificates/index.ts';
export { downloadSnapshot } from './download-snapshot.ts';
export { nextTurn } from './ended.ts';
export { openCurrentState, openNewSnapshot } from './new-snapshot.ts';
export { nodeSource, readNodes, sourceOfNode, type NodeSource } from './node-source.ts';
export { openBackup } from './open-backup.ts';
export { readOpenSnapshot, readSnapshot } from './read-snapshot.ts';
export { reportBackup } from './report-backup.ts';
export { restoreCluster, type RestoreReport } from './restore-cluster.ts';
export { saveBackup } from './save-backup.ts';
export {
  backupSource,
  grantsOf,
  memorySource,
  sourceOfBackup,
  usersOf,
  type StateSource,
} from './state-source.ts';
export { takeBackup, unlessBackupOf } from './take-backup.ts';
export { verifyFiles } from './verify-files.ts';
