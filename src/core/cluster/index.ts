/**
 * Finds a cluster, and manages its directory and the processes of its nodes on this machine.
 *
 * This module prints nothing; it reports progress through `onStep`.
 */

export { adoptCluster } from './adopt-cluster.ts';
export { destroyCluster, finishDestroy, type DestroyReport } from './destroy-cluster.ts';
export { addressBookOf, knownAddresses } from './directory/cluster-addresses.ts';
export {
  identifyCluster,
  isForeignArchive,
  requireSeparate,
} from './directory/cluster-identity.ts';
export { shareSockets } from './directory/shared-run.ts';
export { homeOf, isNested } from './directory/cluster-home.ts';
export { connectToCluster } from './directory/connect-to-cluster.ts';
export {
  chooseCluster,
  findCluster,
  identityOf,
  isRemote,
  localDirectoryOf,
  locateCluster,
  withResolvedLinks,
} from './directory/find-cluster.ts';
export type {
  Cluster,
  ClusterEnvironment,
  ClusterLocation,
  RemoteCluster,
} from './directory/cluster-handle.ts';
export { ownerOf, requireNames } from './directory/own-files.ts';
export {
  checkNodeFiles,
  validateCluster,
  type ConfigReport,
} from './directory/validate-cluster.ts';
export { discardCluster } from './discard-cluster.ts';
export {
  extendCluster,
  DEFAULT_INIT_NODES,
  initCluster,
  initIfEmpty,
  type ExtendReport,
  type InitReport,
} from './init-cluster.ts';
export { localProvisioner, NO_PROVISIONER } from './local-members.ts';
export { runInForeground } from './processes/foreground.ts';
export { manage, openCluster, type LocalCluster } from './processes/local-cluster.ts';
export { supervisedAudienceOf } from './processes/node-process.ts';
export { awaitOrphans } from './processes/orphaned-nodes.ts';
export { pauseNodes, type PauseReport } from './processes/pause-nodes.ts';
export { recoverNodes, type RecoverReport } from './processes/recover-nodes.ts';
export { checkRestart, restartNodes } from './processes/restart-nodes.ts';
export { resumeNodes, type ResumeReport } from './processes/resume-nodes.ts';
export { NodesFailedError } from './processes/start-failures.ts';
export { startNodes, type StartReport } from './processes/start-nodes.ts';
export { crashNodes, stopNodes, type StopReport } from './processes/stop-nodes.ts';
export { dataDirectoryOf, reach, type ReachedCluster } from './reach-cluster.ts';
export { placementToWrite, type Placement } from '../config/placement.ts';
export type { StopOutcome } from './companions/companion-process.ts';
export { requireSavedData } from './processes/require-saved-data.ts';
