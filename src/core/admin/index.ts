/**
 * Status, diagnosis and membership changes of a running cluster.
 *
 * This module reaches the nodes only through `ManagedCluster`, and prints nothing.
 */

export {
  createInvitation,
  listUsers,
  revokeAccess,
  revokePassword,
  stateOfInvitation,
  type CreatedInvitation,
} from './members/access.ts';
export { describeFailures, findDeadNodes, withFailureRemedies } from './diagnosis/failures.ts';
export { parseWaitCondition, waitFor } from './diagnosis/wait-for.ts';
export { MAX_FAULT_DELAY_MS } from '../config/links-file.ts';
export { abandonMembers, checkAbandonment } from './members/abandon-members.ts';
export type { Abandonment } from './members/abandon-plan.ts';
export { changeMembers, type MemberChange, type MemberReport } from './members/change-members.ts';
export { checkFinish, finishUpgrade, type FinishPlan } from './members/finish-upgrade.ts';
export { noLeaderError } from './nodes/find-leader.ts';
export {
  firstReleaseOf,
  obstacleToFinish,
  upgradeOf,
  type UpgradeOverview,
} from './status/upgrade-overview.ts';
export {
  readRetiring,
  retiringEndsFor,
  retiringNodes,
  type RetiringReports,
} from './members/retiring.ts';
export { moveLeader } from './members/move-leader.ts';
export { whoRuns } from './nodes/current-members.ts';
export { allPids, type ManagedCluster, type NodeState } from './nodes/managed-cluster.ts';
export { findMembers } from './nodes/remote-contact.ts';
export { nodesWithHosts } from './nodes/host-names.ts';
export { hostsOf, nodeNames, resolveNode } from './nodes/named-nodes.ts';
export { resolveSelectors, type ResolveSelectorsOptions } from './nodes/selectors.ts';
export { describeReplacedHost, type ReplacedHost } from './members/replaced-host.ts';
export { collectStatus, type ClusterStatus, type NodeView } from './status/cluster-status.ts';
export { verifyCluster, type VerifiedNode, type VerifyReport } from './status/verify-cluster.ts';
export { watchCluster, type ClusterSample } from './status/watch-cluster.ts';
export { logPositionOf, newestSurvivor, type LogPosition } from './diagnosis/newest-survivor.ts';
export { archiveLines } from './status/archive-health.ts';
export { backupNotes } from './status/backup-overview.ts';
export { nodesThatAre } from './nodes/node-contact.ts';
