/**
 * Status, diagnosis, membership changes and injected faults of a running cluster.
 *
 * This module reaches the nodes only through `ManagedCluster`, and prints nothing.
 */

export {
  addSecondPassword,
  createInvitation,
  createUser,
  listUsers,
  revokeAccess,
  revokePassword,
  stateOfInvitation,
  type CreatedInvitation,
} from './members/access.js';
export {
  collectOverview,
  explainCluster,
  type ClusterExplanation,
} from './findings/explain-cluster.js';
export { describeFailures, findDeadNodes, withFailureRemedies } from './diagnosis/failures.js';
export { diskFaultToJson, faultToJson, sentenceOn, statusToJson } from './findings/status-json.js';
export { parseWaitCondition, waitFor } from './diagnosis/wait-for.js';
export { pastEventToJson } from './events/describe-events.js';
export { MAX_FAULT_DELAY_MS } from '../../io/config/links-file.js';
export {
  breakDisks,
  diskFaultsOf,
  healAll,
  healDisks,
  type DisksReport,
  type HealAllReport,
} from './faults/disk-faults.js';
export type { LinkShape } from './faults/link-changes.js';
export {
  breakLinks,
  healLinks,
  injectConfirmed,
  linkFaultsOf,
  type LinksReport,
} from './faults/link-faults.js';
export { resolveLinks } from './faults/resolve-links.js';
export { runScenario, type ScenarioReport } from './faults/scenario.js';
export { abandonMembers, checkAbandonment } from './members/abandon-members.js';
export type { Abandonment } from './members/abandon-plan.js';
export { changeMembers, type MemberChange, type MemberReport } from './members/change-members.js';
export { checkFinish, finishUpgrade, type FinishPlan } from './members/finish-upgrade.js';
export { noLeaderError } from './nodes/find-leader.js';
export {
  firstReleaseOf,
  obstacleToFinish,
  upgradeOf,
  type UpgradeOverview,
} from './status/upgrade-overview.js';
export {
  awaitSwitchable,
  finishRotation,
  readAuthorityOverview,
  rotateAuthority,
  switchAuthority,
  switchBack,
  whyNodesAreBehind,
  type AuthorityOverview,
  type StepOptions,
  type StepReport,
} from './members/rotate-authority.js';
export { replaceAuthority } from './members/replace-authority.js';
export {
  readRetiring,
  retiringEndsFor,
  retiringNodes,
  type RetiringReports,
} from './members/retiring.js';
export { moveLeader } from './members/move-leader.js';
export { whoRuns } from './nodes/current-members.js';
export { allPids, type ManagedCluster, type NodeState } from './nodes/managed-cluster.js';
export { findMembers } from './nodes/remote-contact.js';
export { nodesWithHosts } from './nodes/host-names.js';
export { hostsOf, resolveNode } from './nodes/named-nodes.js';
export { resolveSelectors, type ResolveSelectorsOptions } from './nodes/selectors.js';
export { describeReplacedHost, type ReplacedHost } from './members/replaced-host.js';
export { collectStatus, type ClusterStatus, type NodeView } from './status/cluster-status.js';
export { verifyCluster, type VerifiedNode, type VerifyReport } from './status/verify-cluster.js';
export { watchCluster, type ClusterSample } from './status/watch-cluster.js';
export * as typedNames from './typed-names.js';
export { logPositionOf, newestSurvivor, type LogPosition } from './diagnosis/newest-survivor.js';
export { findingsOf, hasRetired, summaryOf } from './findings/findings.js';
export { archiveLines } from './status/archive-health.js';
export { backupNotes } from './status/backup-overview.js';
export { nodesThatAre } from './nodes/node-contact.js';
export { forgetGateways } from './status/forget-gateways.js';
