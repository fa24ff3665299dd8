/** The code that `replicate` loads at its first call. */

export { startNode } from './embedded/start-node.ts';
export { openMachineSource } from './machine-source.ts';
export { writeRegularFile } from '../../core/files/output.ts';
export { askCluster } from './embedded/cluster-status.ts';
