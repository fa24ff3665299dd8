/**
 * Chooses the nodes and the links to cut for each partial partition of the OmniPaxos paper (section
 * 1, figure 1). This module is pure, and every cut applies to both directions.
 *
 * In `quorum-loss` and `constrained`, one follower is the hub: the only node to which the other
 * followers stay connected.
 */

import { SCENARIOS } from '../../core/admin/nodes/fault-names.ts';
import { omnikv } from '../../core/base/advice/index.ts';
import { nearest } from '../../core/base/text.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { linksOfSplit, type DirectedLink } from './link-spec.ts';

export type ScenarioName = (typeof SCENARIOS)[number];

/** A node that has a special role in a scenario. */
export interface ScenarioRole {
  readonly role: 'leader' | 'hub' | 'cut-off';
  readonly pid: number;
  /** A phrase that says why the node was chosen and which links it keeps. */
  readonly why: string;
}

export interface ScenarioPlan {
  readonly roles: readonly ScenarioRole[];
  /** The links to cut shortly before the others, so that the hub's log falls behind. */
  readonly firstLinks: readonly DirectedLink[];
  readonly links: readonly DirectedLink[];
}

export interface ScenarioNodes {
  /** The nodes to partition, ascending. `runScenario` passes those on this host. */
  readonly pids: readonly number[];
  /** The current leader, which is one of `pids`. */
  readonly leader: number;
}

const MIN_NODES = 3;

/** Throws `OMNIKV_USAGE`. */
export function parseScenario(text: string): ScenarioName {
  const name = SCENARIOS.find((candidate) => candidate === text);
  if (name !== undefined) return name;
  const shown = JSON.stringify(text.length > 60 ? `${text.slice(0, 60)}…` : text);
  const message = `${shown} is not a scenario; choose from ${SCENARIOS.join(', ')}`;
  const guess = nearest(text, SCENARIOS) ?? 'chained';
  throw new OmnikvError('OMNIKV_USAGE', message, { suggestions: [omnikv`scenario ${guess}`] });
}

/** Throws `OMNIKV_USAGE` for fewer than three nodes, which cannot be partially partitioned. */
export function requireEnoughNodes(pids: readonly number[]): void {
  if (pids.length >= MIN_NODES) return;
  const has = `this cluster has ${pids.length}`;
  const message = `a scenario needs ${MIN_NODES} nodes or more: ${has}`;
  throw new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: [omnikv`init --nodes 5 --dir lab`],
  });
}

export function planScenario(name: ScenarioName, nodes: ScenarioNodes): ScenarioPlan {
  requireEnoughNodes(nodes.pids);
  switch (name) {
    case 'quorum-loss':
      return planQuorumLoss(nodes);
    case 'constrained':
      return planConstrained(nodes);
    case 'chained':
      return planChained(nodes);
  }
}

/** The hub keeps all its links. Every other node keeps only its link to the hub. */
function planQuorumLoss({ pids, leader }: ScenarioNodes): ScenarioPlan {
  const { first: hub, others } = followersOf({ pids, leader });
  const links = linksOfSplit([[leader], ...others.map((pid) => [pid])]);
  const isSmall = pids.length === MIN_NODES;
  const leaderWhy = isSmall
    ? `serves now; with 3 nodes it and node ${hub} are still a quorum, which makes this the chained cut`
    : `serves now; reaches only node ${hub} and so loses its quorum`;
  const roles: ScenarioRole[] = [
    { role: 'leader', pid: leader, why: leaderWhy },
    {
      role: 'hub',
      pid: hub,
      why: 'the follower with the lowest number; the only node that keeps all its links',
    },
  ];
  return { roles, firstLinks: [], links };
}

/** The leader loses all links. The other nodes reach only the hub, whose log is behind theirs. */
function planConstrained({ pids, leader }: ScenarioNodes): ScenarioPlan {
  const { first: hub, others } = followersOf({ pids, leader });
  const alone = linksOfSplit([[leader], ...others.map((pid) => [pid])]);
  const firstLinks = linksOfSplit([[leader], [hub]]);
  const reach =
    pids.length === MIN_NODES
      ? `then it and node ${others[0]} are the quorum`
      : 'then the only node that reaches a quorum';
  const roles: ScenarioRole[] = [
    { role: 'leader', pid: leader, why: 'serves now; loses every link' },
    {
      role: 'hub',
      pid: hub,
      why: `the follower with the lowest number; first cut off from the leader, so that its log falls behind, ${reach}`,
    },
  ];
  return { roles, firstLinks, links: [...alone, ...firstLinks] };
}

/** Cuts the link between the leader and one follower, which stay connected through the others. */
function planChained({ pids, leader }: ScenarioNodes): ScenarioPlan {
  const { last } = followersOf({ pids, leader });
  const roles: ScenarioRole[] = [
    { role: 'leader', pid: leader, why: `serves now; loses only its link to node ${last}` },
    {
      role: 'cut-off',
      pid: last,
      why: 'the follower with the highest number; reaches the leader through the others only',
    },
  ];
  return { roles, firstLinks: [], links: linksOfSplit([[leader], [last]]) };
}

/** Returns the first and the last follower, and in `others` all followers but the first. */
function followersOf({ pids, leader }: ScenarioNodes) {
  const followers = pids.filter((pid) => pid !== leader);
  const [first = leader, ...others] = followers;
  return { first, others, last: others.at(-1) ?? first };
}
