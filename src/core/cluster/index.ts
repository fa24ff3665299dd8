/**
 * The door of the cluster room: a cluster directory and the processes on it.
 *
 * Nothing in this room prints; progress is told by `onStep`.
 */

export { CHAOS_KINDS, parseChaosKinds } from './chaos-draws.js';
export { runChaos, type ChaosAction, type ChaosReport } from './chaos.js';
export {
  collectStatus,
  type ClusterStatus,
  type NodeState,
  type NodeView,
} from '../admin/status/cluster-status.js';
export { connectToCluster } from './directory/connect-to-cluster.js';
export { destroyCluster } from './destroy-cluster.js';
export { discardCluster } from './discard-cluster.js';
export { findCluster, type Cluster, type ClusterEnvironment } from './directory/find-cluster.js';
export { runInForeground } from './processes/foreground.js';
export { DEFAULT_INIT_NODES, initCluster, initIfEmpty } from './init-cluster.js';
export type { LinkShape } from '../admin/faults/link-changes.js';
export {
  breakLinks,
  healLinks,
  linkFaultsOf,
  type LinksReport,
} from '../admin/faults/link-faults.js';
export {
  collectOverview,
  explainCluster,
  type ClusterExplanation,
} from '../admin/diagnosis/explain-cluster.js';
export { moveLeader } from '../admin/members/move-leader.js';
export { pauseNodes, type PauseReport } from './processes/pause-nodes.js';
export {
  changeMembers,
  type MemberChange,
  type MemberReport,
} from '../admin/members/change-members.js';
export { whoRuns } from '../admin/nodes/current-members.js';
export { recoverNodes, type RecoverReport } from './processes/recover-nodes.js';
export { resolveLinks } from '../admin/faults/resolve-links.js';
export { restartNodes } from './processes/restart-nodes.js';
export { resumeNodes, type ResumeReport } from './processes/resume-nodes.js';
export { runningClusters, type RunningCluster } from './running-clusters.js';
export { runScenario, type ScenarioReport } from '../admin/faults/scenario.js';
export { resolveSelectors } from '../admin/nodes/selectors.js';
export { startNodes, type StartReport } from './processes/start-nodes.js';
export { crashNodes, stopNodes, type StopReport } from './processes/stop-nodes.js';
export { validateCluster, type ConfigReport } from './directory/validate-cluster.js';
export {
  verifyCluster,
  type VerifiedNode,
  type VerifyReport,
} from '../admin/status/verify-cluster.js';
export { parseWaitCondition } from '../admin/diagnosis/wait-condition.js';
export { waitFor } from '../admin/diagnosis/wait-for.js';
export { watchCluster, type ClusterSample } from '../admin/status/watch-cluster.js';
export * as typedNames from '../admin/typed-names.js';
export { faultToJson, sentenceOn, statusToJson } from '../admin/diagnosis/status-json.js';
export { pastEventToJson } from '../admin/events/describe-events.js';
export { refusedWrites } from '../admin/diagnosis/describe-diagnosis.js';
