/**
 * Puts a running cluster into a partial partition around its current leader.
 *
 * All nodes on this host must be running, and existing faults are healed first. If the command is
 * killed before the partition is complete, it leaves at most one cut, which expires by itself.
 *
 * The hub is the one follower to which the other followers stay connected. The `constrained`
 * scenario first cuts it off from the leader, so that its log is out of date.
 */

import { nowMs, sleep } from '../../core/base/platform/node/real-time.ts';
import { breakLinks, type LinksReport } from './link-faults.ts';
import { NodeContact, requireRunning } from '../../core/admin/nodes/node-contact.ts';
import {
  parseScenario,
  planScenario,
  requireEnoughNodes,
  type ScenarioName,
  type ScenarioPlan,
  type ScenarioRole,
} from './scenario-plan.ts';
import { resolveSelectors } from '../../core/admin/nodes/selectors.ts';
import type { ManagedCluster, OnStep } from '../../core/admin/nodes/managed-cluster.ts';

export interface ScenarioOptions {
  /** The scenario name that the user typed. */
  readonly name: string;
  /** If undefined, the partition lasts until it is healed. */
  readonly durationMs?: number | undefined;
  readonly isReset?: boolean | undefined;
  readonly onStep?: OnStep | undefined;
}

export interface ScenarioReport extends LinksReport {
  readonly scenario: ScenarioName;
  readonly roles: readonly ScenarioRole[];
  /** For `constrained`, how far the hub was behind the leader; undefined if no lag was seen. */
  readonly lag: { readonly hubIdx: number; readonly leaderIdx: number } | undefined;
}

/** The longest time to wait for the hub to fall behind, before the leader loses all its links. */
const FALL_BEHIND_MS = 1_000;
/** The expiry of the first cut, in case the command is killed before it completes the partition. */
const FIRST_CUT_MS = 5_000;
const ASK_MS = 250;
const POLL_MS = 20;

/** Throws `OMNIKV_USAGE`, `OMNIKV_NODE_DOWN` if a node does not run, `OMNIKV_NO_QUORUM`. */
export async function runScenario(
  cluster: ManagedCluster,
  options: ScenarioOptions,
): Promise<ScenarioReport> {
  const name = parseScenario(options.name);
  const { pids } = cluster;
  requireEnoughNodes(pids);
  await requireRunning(cluster, (pid, kind) => {
    return `node ${pid} is ${kind}: a scenario needs all nodes to be running`;
  });
  const [leader = 0] = await resolveSelectors(cluster, { selectors: ['leader'], fallback: 'all' });
  const plan = planScenario(name, { pids, leader });
  const lag = plan.firstLinks.length === 0 ? undefined : await fallBehind(cluster, options, plan);
  const { durationMs, isReset, onStep } = options;
  const report = await breakLinks(cluster, {
    links: plan.links,
    change: { kind: 'cut' },
    before: 'healed',
    durationMs,
    isReset,
    onStep,
  });
  return { ...report, scenario: name, roles: plan.roles, lag };
}

/**
 * Cuts the hub off from the leader, and waits until it lacks a decided entry. Without writes that
 * never happens, and the wait times out.
 */
async function fallBehind(
  cluster: ManagedCluster,
  { onStep }: ScenarioOptions,
  plan: ScenarioPlan,
): Promise<ScenarioReport['lag']> {
  const pidOf = (role: ScenarioRole['role']) =>
    plan.roles.find((chosen) => chosen.role === role)?.pid ?? 0;
  const links = plan.firstLinks;
  const cut = { links, change: { kind: 'cut' }, before: 'healed' } as const;
  await breakLinks(cluster, { ...cut, durationMs: FIRST_CUT_MS, onStep });
  const deadlineMs = nowMs() + FALL_BEHIND_MS;
  using contact = new NodeContact(cluster);
  while (nowMs() < deadlineMs) {
    // Ask the leader first, so that an entry the hub lacks afterwards proves a real lag.
    const leaderIdx = (await contact.askOne(pidOf('leader'), ASK_MS)).status?.decidedIdx ?? 0;
    const hubIdx = (await contact.askOne(pidOf('hub'), ASK_MS)).status?.acceptedIdx ?? leaderIdx;
    if (hubIdx < leaderIdx) return { hubIdx, leaderIdx };
    await sleep(POLL_MS);
  }
  return undefined;
}
