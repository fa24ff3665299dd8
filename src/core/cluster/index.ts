/**
 * Finds a cluster, and manages its directory and the processes of its nodes on this machine.
 *
 * This module prints nothing; it reports progress through `onStep`.
 */

export { adoptCluster } from './adopt-cluster.ts';
export { CHAOS_KINDS, DEFAULT_CHAOS_MIX, parseChaosKinds } from '../../lab/faults/chaos-draws.ts';
export { runChaos, type ChaosAction, type ChaosReport } from '../../lab/faults/chaos.ts';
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
  locateCluster,
  withResolvedLinks,
  type Cluster,
  type ClusterEnvironment,
  type ClusterLocation,
  type RemoteCluster,
} from './directory/find-cluster.ts';
export { removeGroupAccess } from './directory/group-access.ts';
export {
  ownerOf,
  requireBackupNames,
  requireGatewayNames,
  requireNames,
} from './directory/own-files.ts';
export { loopbackWarning } from './loopback-name.ts';
export {
  checkNodeFiles,
  validateCluster,
  type ConfigReport,
} from './directory/validate-cluster.ts';
export { discardCluster } from './discard-cluster.ts';
export { ignoreSuccessor } from '../../features/backup/cluster/ignore-successor.ts';
export {
  extendCluster,
  DEFAULT_INIT_NODES,
  initCluster,
  initIfEmpty,
  type GatewayReport,
} from './init-cluster.ts';
export { foundOrJoin } from '../../features/hosts/cluster/found-or-join.ts';
export {
  joinCluster,
  rejoinIfPassedOver,
  type JoinReport,
} from '../../features/hosts/cluster/join-cluster.ts';
export { localProvisioner, NO_PROVISIONER } from './local-members.ts';
export { runInForeground } from './processes/foreground.ts';
export { manage, openCluster, type LocalCluster } from './processes/local-cluster.ts';
export { supervisedAudienceOf } from './processes/node-process.ts';
export { awaitOrphans } from './processes/orphaned-nodes.ts';
export { pauseNodes, type PauseReport } from './processes/pause-nodes.ts';
export { recoverNodes, type RecoverReport } from './processes/recover-nodes.ts';
export { checkRestart, restartNodes } from './processes/restart-nodes.ts';
export { resumeNodes, type ResumeReport } from './processes/resume-nodes.ts';
export { lastReplacementMs, replaceIfDamaged } from './replace-damaged.ts';
export { replacerOf } from './replace-live.ts';
export { awaitRescue, completeRescue, requireSwappable, RescueHold } from './rescue-hold.ts';
export { runHere } from './run-here.ts';
export { NodesFailedError } from './processes/start-failures.ts';
export { startNodes, type StartReport } from './processes/start-nodes.ts';
export { crashNodes, stopNodes, type StopReport } from './processes/stop-nodes.ts';
export {
  configuredSettings,
  renewSupervisedGateway,
  requireValidGateway,
  startGateway,
  stopGateway,
  type StartedGateway,
} from '../../features/redis/cluster/gateway-process.ts';
export {
  findGateway,
  gatewayDirectoryOf,
  isGatewayConfigured,
  type GatewayAddress,
} from '../../features/redis/cluster/gateway-record.ts';
export { dataDirectoryOf, reach, type ReachedCluster } from './reach-cluster.ts';
export { runningClusters, type RunningCluster } from './running-clusters.ts';
export { placementToWrite, type Placement } from '../config/placement.ts';
export {
  fetchRenewedFile,
  renewCredentials,
} from '../../features/hosts/renewal/renew-credentials.ts';
export { findSuccessor, moveToSuccessor } from '../../features/hosts/renewal/find-successor.ts';
export {
  hasQuorum,
  reachesQuorum,
  withCredential,
} from '../../features/hosts/cluster/with-credential.ts';
export { logRedisFiles, redisFilesNote } from './directory/redis-files.ts';
export type { StopOutcome } from './companions/companion-process.ts';
export {
  awaitArchiver,
  restartArchiver,
  startArchiver,
  stopArchiver,
  type StartedArchiver,
} from '../../features/backup/cluster/archiver-process.ts';
export {
  configuredLocation,
  findArchiver,
  isBackupConfigured,
} from './directory/archiver-record.ts';
export { storeMountPoint } from './directory/backup-disks.ts';
export { requireSavedData } from './processes/require-saved-data.ts';
export { saveAuthority } from '../../features/hosts/certificates/index.ts';
export {
  readOwnAuthority,
  requireFreeForCopy,
} from '../../features/hosts/cluster/authority-copy.ts';
