/** The door of this room. */

export { openNewSnapshot } from './new-snapshot.js';
export { nodeSource } from './node-source.js';
export { readItems } from './read-items.js';
export { readOpenSnapshot, readSnapshot, type ReadPart } from './read-snapshot.js';
export { restoreCluster } from './restore-cluster.js';
export { backupSource } from './state-source.js';
export { takeBackup } from './take-backup.js';
export { verifyFiles } from './verify-files.js';
