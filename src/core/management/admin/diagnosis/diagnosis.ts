/**
 * Classifies the state of a cluster. This module is pure; describe-diagnosis.ts has the wording.
 *
 * The first matching row of this table gives the diagnosis. Its conditions are who claims to lead,
 * and which nodes are connected to a quorum. Candidates are the other nodes that could take over.
 *
 * | leader                        | quorum-connected     | diagnosis                             |
 * |-------------------------------|----------------------|---------------------------------------|
 * | a node with its quorum        |                      | leads, with remarks on the others     |
 * | (any)                         | all nodes are down   | stopped                               |
 * | (any)                         | too few are reached  | tooFewReached                         |
 * | (any)                         | too few nodes run    | tooFewRun                             |
 * | a node, not serving yet       | that node            | takingOver                            |
 * | a node without its quorum     | some, or none        | leaderWithoutQuorum, with candidates  |
 * | none                          | some, or none        | noLeader, with candidates             |
 */

import { gatewayWarning } from '../status/gateway-overview.js';
import type { DiskSpace } from '../../../logic/wire/node-status.js';
import type { NodeState } from '../nodes/managed-cluster.js';
import {
  candidatesOf,
  claimantOf,
  nodeIn,
  quorumSize,
  sickNodesOf,
  type ClusterOverview,
  type NodeOverview,
  type SnapshotStep,
} from '../status/cluster-overview.js';
import type { Difference } from '../status/compare-states.js';
import { isStalled, type SickNode } from '../status/symptoms.js';

export type Diagnosis = Leadership & {
  /** Set if there are sick nodes and no node leads. With a leader, they are among the remarks. */
  readonly sickNodes?: readonly SickNode[];
};

type Leadership =
  | {
      readonly kind: 'leads';
      readonly pid: number;
      readonly n: number | undefined;
      readonly remarks: readonly Remark[];
      /**
       * How many more nodes, in any combination, may fail. Undefined if that is not known yet, or
       * if the cluster has only one node.
       */
      readonly spare: number | undefined;
    }
  | { readonly kind: 'stopped' }
  | {
      readonly kind: 'tooFewRun';
      readonly running: number;
      readonly of: number;
      readonly needed: number;
      readonly paused: readonly number[];
    }
  /** The nodes on other hosts that do not answer may be running, and may even have a leader. */
  | {
      readonly kind: 'tooFewReached';
      readonly of: number;
      readonly needed: number;
      readonly running: number;
      readonly unreachable: readonly number[];
    }
  | { readonly kind: 'takingOver'; readonly pid: number; readonly n: number | undefined }
  | {
      readonly kind: 'leaderWithoutQuorum';
      readonly pid: number;
      readonly n: number | undefined;
      readonly candidates: readonly number[];
    }
  | {
      readonly kind: 'noLeader';
      readonly candidates: readonly number[];
      readonly needed: number;
      readonly runsWhole: boolean;
    };

export interface FullDisk {
  readonly pid: number;
  /** Undefined if the node does not report its disk space. */
  readonly space: DiskSpace | undefined;
}

export type Remark =
  | ({ readonly kind: 'statesDiffer' } & Difference)
  /** The leader's disk is full, or so many disks are full that no write quorum is left (D19). */
  | { readonly kind: 'writesRefused'; readonly disks: readonly FullDisk[] }
  | { readonly kind: 'fullDisks'; readonly disks: readonly FullDisk[] }
  | { readonly kind: 'sick'; readonly node: SickNode }
  /** So many disks have stalled that no write quorum is left. */
  | { readonly kind: 'writesWait' }
  /** A former leader that has not noticed the new one. */
  | { readonly kind: 'oldLeader'; readonly pid: number; readonly n: number | undefined }
  | { readonly kind: 'cutOff'; readonly pids: readonly number[] }
  | { readonly kind: 'relayed'; readonly pid: number; readonly through: number }
  | { readonly kind: 'unheard'; readonly pids: readonly number[] }
  | { readonly kind: 'absent'; readonly state: AbsentState; readonly pids: readonly number[] }
  | { readonly kind: 'silent'; readonly pids: readonly number[] }
  | { readonly kind: 'behind'; readonly pid: number; readonly lag: number }
  | { readonly kind: 'archive' | 'gateway' | 'zone'; readonly warning: string }
  | { readonly kind: 'warnings'; readonly pids: readonly number[] }
  | SnapshotStep
  | { readonly kind: 'harmlessCuts'; readonly links: readonly string[] }
  | { readonly kind: 'faultyLinks'; readonly links: readonly string[] };

type AbsentState = Exclude<NodeState, 'running'>;

const ABSENT_STATES: readonly AbsentState[] = [
  'down',
  'paused',
  'starting',
  'stale',
  'unreachable',
];
/** Smaller lags are not reported, because under load a follower is always slightly behind. */
const LAG_TO_MENTION = 10_000;

export function diagnose(overview: ClusterOverview): Diagnosis {
  const leader = nodeIn(overview, overview.leader);
  if (leader?.isQuorumConnected === true) {
    const { pid, ballot } = leader;
    const remarks = remarksOn(overview, leader);
    // Warnings do not affect how many nodes may fail.
    const spare = spareOf(overview, remarks);
    remarks.push(...warningRemarks(overview));
    const warning = overview.archiveWarning;
    if (warning !== undefined) remarks.push({ kind: 'archive', warning });
    const ofGateways = gatewayWarning(overview.gateways);
    if (ofGateways !== undefined) remarks.push({ kind: 'gateway', warning: ofGateways });
    const ofZones = overview.zones?.warning ?? undefined;
    if (ofZones !== undefined) remarks.push({ kind: 'zone', warning: ofZones });
    return { kind: 'leads', pid, n: ballot?.n, remarks, spare };
  }
  const sickNodes = sickNodesOf(overview);
  return { ...diagnoseNoLeader(overview, leader), ...(sickNodes.length > 0 && { sickNodes }) };
}

function diagnoseNoLeader(overview: ClusterOverview, leader: NodeOverview | undefined): Leadership {
  const { nodes } = overview;
  const running = nodes.filter((node) => node.state === 'running').length;
  const needed = quorumSize(overview);
  const paused = pidsOf(nodes.filter((node) => node.state === 'paused'));
  if (nodes.every((node) => node.state === 'down')) return { kind: 'stopped' };
  const unreachable = pidsOf(nodes.filter((node) => node.state === 'unreachable'));
  if (running < needed && unreachable.length > 0) {
    return { kind: 'tooFewReached', running, of: nodes.length, needed, unreachable };
  }
  if (running < needed) return { kind: 'tooFewRun', running, of: nodes.length, needed, paused };
  const claimant = leader ?? claimantOf(overview);
  const candidates = pidsOf(candidatesOf(overview)).filter((pid) => pid !== claimant?.pid);
  if (claimant === undefined) {
    return { kind: 'noLeader', candidates, needed, runsWhole: running === nodes.length };
  }
  const { pid, ballot } = claimant;
  if (claimant.isQuorumConnected) return { kind: 'takingOver', pid, n: ballot?.n };
  return { kind: 'leaderWithoutQuorum', pid, n: ballot?.n, candidates };
}

function spareOf(overview: ClusterOverview, remarks: readonly Remark[]): number | undefined {
  const most = overview.nodes.length - quorumSize(overview);
  const spare = spareNodes(overview);
  // With no failed node, a low count only means that some heartbeat replies are still on their way.
  const isHarmless = (remark: Remark): boolean =>
    remark.kind === 'sick' && ['slowDisk', 'starved'].includes(remark.node.kind);
  const isSettling = remarks.every(isHarmless) && spare < most;
  // A single-node cluster obviously tolerates no failure, so the count is omitted.
  return overview.nodes.length === 1 || isSettling ? undefined : spare;
}

function remarksOn(overview: ClusterOverview, leader: NodeOverview): Remark[] {
  const others = overview.nodes.filter((node) => node.pid !== leader.pid);
  const answering = others.filter((node) => node.isAnswering);
  const remarks: Remark[] = [...diskRemarks(overview, leader), ...symptomRemarks(overview)];
  if (overview.difference !== undefined)
    remarks.unshift({ kind: 'statesDiffer', ...overview.difference });
  for (const { pid, ballot } of answering.filter((node) => node.isLeader)) {
    remarks.push({ kind: 'oldLeader', pid, n: ballot?.n });
  }
  const cutOff = answering.filter((node) => node.isCutOff && !node.isLeader);
  if (cutOff.length > 0) remarks.push({ kind: 'cutOff', pids: pidsOf(cutOff) });
  const deaf = answering.filter(
    (node) => !node.isLeader && !node.isCutOff && lacksLeaderContact(node, leader),
  );
  for (const { pid, relaysThrough } of deaf) {
    if (relaysThrough !== undefined) remarks.push({ kind: 'relayed', pid, through: relaysThrough });
  }
  const unheard = deaf.filter((node) => node.relaysThrough === undefined);
  if (unheard.length > 0) remarks.push({ kind: 'unheard', pids: pidsOf(unheard) });
  for (const state of ABSENT_STATES) {
    const absent = others.filter((node) => node.state === state);
    if (absent.length > 0) remarks.push({ kind: 'absent', state, pids: pidsOf(absent) });
  }
  const silent = overview.nodes.filter((node) => {
    return node.state === 'running' && !node.isAnswering && node.symptoms === undefined;
  });
  if (silent.length > 0) remarks.push({ kind: 'silent', pids: pidsOf(silent) });
  for (const { pid, lag = 0 } of answering) {
    if (lag >= LAG_TO_MENTION) remarks.push({ kind: 'behind', pid, lag });
  }
  return [...remarks, ...overview.snapshotSteps, ...linkRemarks(overview, remarks)];
}

function warningRemarks(overview: ClusterOverview): Remark[] {
  const pids = pidsOf(overview.nodes.filter((node) => node.hasWarning));
  return pids.length === 0 ? [] : [{ kind: 'warnings', pids }];
}

function symptomRemarks(overview: ClusterOverview): Remark[] {
  const remarks = sickNodesOf(overview).map((node): Remark => ({ kind: 'sick', node }));
  // A node that this host cannot reach may still serve the leader.
  const heard = overview.nodes.find((node) => node.pid === overview.leader)?.reaches ?? [];
  const running = overview.nodes.filter(
    ({ pid, state }) => state === 'running' || (state === 'unreachable' && heard.includes(pid)),
  );
  const working = running.filter((node) => !isStalled(node.symptoms));
  const isStuck =
    working.length < running.length && working.length < overview.quorum.writeQuorumSize;
  return isStuck ? [...remarks, { kind: 'writesWait' }] : remarks;
}

function diskRemarks(overview: ClusterOverview, leader: NodeOverview): Remark[] {
  const full = overview.nodes.filter((node) => node.isDiskFull);
  if (full.length === 0) return [];
  const accepting = overview.nodes.filter((node) => node.isAnswering && !node.isDiskFull).length;
  const areRefused = leader.isDiskFull || accepting < overview.quorum.writeQuorumSize;
  const disks = full.map(({ pid, disk }) => ({ pid, space: disk }));
  return [{ kind: areRefused ? 'writesRefused' : 'fullDisks', disks }];
}

/**
 * Whether a follower has no direct contact with the leader. A node that follows a different leader
 * does not count as hearing this one.
 */
function lacksLeaderContact(node: NodeOverview, leader: NodeOverview): boolean {
  if (node.relaysThrough !== undefined) return true;
  if (!leader.reaches.includes(node.pid) && !node.reaches.includes(leader.pid)) {
    return !(node.follows === leader.pid && node.hearsLeader);
  }
  return false;
}

/**
 * Remarks on links with injected faults. Cuts are listed only if they have no visible effect, which
 * means that all of `remarks` are about absent, lagging or sick nodes.
 */
function linkRemarks(overview: ClusterOverview, remarks: readonly Remark[]): Remark[] {
  const faulty = linkNames(overview.links.filter((link) => link.state === 'faulty'));
  const more: Remark[] = faulty.length === 0 ? [] : [{ kind: 'faultyLinks', links: faulty }];
  const isHarmless = remarks.every(({ kind }) => ['absent', 'behind', 'sick'].includes(kind));
  const links = isHarmless ? cutLinks(overview) : [];
  return links.length === 0 ? more : [{ kind: 'harmlessCuts', links }, ...more];
}

/**
 * Names the cut links as `cut` and `heal` accept them: `1-3` for both directions, `1>3` for one.
 */
export function cutLinks(overview: ClusterOverview): readonly string[] {
  return linkNames(overview.links.filter((link) => link.fault?.isCut === true));
}

/** Names links, merging the two directions `1>3` and `3>1` into `1-3`. */
export function linkNames(links: readonly { from: number; to: number }[]): readonly string[] {
  const has = (from: number, to: number) => links.some((at) => at.from === from && at.to === to);
  return links.flatMap(({ from, to }) => {
    if (!has(to, from)) return [`${from}>${to}`];
    return from < to ? [`${from}-${to}`] : [];
  });
}

function pidsOf(nodes: readonly NodeOverview[]): readonly number[] {
  return nodes.map((node) => node.pid);
}

/** How many arbitrary nodes may fail, with the links as they are, before no node can lead. */
function spareNodes(overview: ClusterOverview): number {
  const needed = quorumSize(overview);
  // A node with a full or stalled disk accepts no entries, so it counts as failed.
  const failed = pidsOf(overview.nodes.filter((at) => at.isDiskFull || isStalled(at.symptoms)));
  const nodes = overview.nodes.filter((node) => node.isAnswering && !failed.includes(node.pid));
  const canLead = (gone: readonly number[]) =>
    nodes.some(({ pid, reaches }) => {
      const heard = reaches.filter((peer) => ![...gone, ...failed].includes(peer)).length;
      return !gone.includes(pid) && heard + 1 >= needed;
    });
  const survivesAny = (count: number, gone: readonly number[] = [], from = 0): boolean => {
    if (gone.length === count) return canLead(gone);
    const rest = nodes.slice(from);
    return rest.every(({ pid }, index) => survivesAny(count, [...gone, pid], from + index + 1));
  };
  let count = 0;
  while (count < nodes.length && survivesAny(count + 1)) count += 1;
  return canLead([]) ? count : 0;
}
