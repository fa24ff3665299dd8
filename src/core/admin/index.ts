/**
 * Status, diagnosis and membership changes of a running cluster.
 *
 * This module reaches the nodes only through `ManagedCluster`, and prints nothing.
 */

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
export { moveLeader } from './members/move-leader.ts';
export { whoRuns } from './nodes/current-members.ts';
export { allPids, type ManagedCluster, type NodeState } from './nodes/managed-cluster.ts';
export { findMembers } from './nodes/remote-contact.ts';
export { nodesWithHosts } from './nodes/host-names.ts';
export { hostsOf, nodeNames, resolveNode } from './nodes/named-nodes.ts';
export { resolveSelectors, type ResolveSelectorsOptions } from './nodes/selectors.ts';
export { collectStatus, type ClusterStatus, type NodeView } from './status/cluster-status.ts';
export { verifyCluster, type VerifiedNode, type VerifyReport } from './status/verify-cluster.ts';
export { logPositionOf, newestSurvivor } from './diagnosis/newest-survivor.ts';
export { nodesThatAre } from './nodes/node-contact.ts';
