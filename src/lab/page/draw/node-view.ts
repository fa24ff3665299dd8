/**
 * Derives a node's drawn state and its labels. No state is shown by colour alone. The table gives
 * the sign inside the node and the outline for each `NodeKind`:
 *
 * | kind      | sign | outline                       | meaning                            |
 * |-----------|------|-------------------------------|------------------------------------|
 * | leads     | ★    | gold; dashed without a quorum | the leader with the highest ballot |
 * | connected | ●    | solid, with a second ring     | reaches a quorum                   |
 * | alone     | ○    | dashed                        | does not reach a quorum            |
 * | paused    | ‖    | grey                          | the process is suspended           |
 * | down      | ✕    | grey, dotted                  | the process is not running         |
 * | silent    | ?    | grey, dashed                  | starting, or not responding        |
 * | outside   | +    | dotted                        | joining or removed; has no vote    |
 */

import type {
  ClusterOverview,
  NodeOverview,
  NodeSymptom,
  NonMemberOverview,
} from '../state/api-types.ts';
import { countdownText, entriesText } from './format.ts';

export type NodeKind = 'leads' | 'connected' | 'alone' | 'paused' | 'down' | 'silent' | 'outside';

export interface NodeView {
  readonly pid: number;
  readonly kind: NodeKind;
  readonly hasQuorum: boolean;
  /** The short name of the node's host. Absent if all nodes share this one. */
  readonly host?: string;
  /** The first text line: the node's role or state, in a few words. */
  readonly label: string;
  /** The second text line: a symptom, the progress of the node's log, or a non-member's process state. */
  readonly note: string;
}

/** Under load a follower is always a little behind, so a smaller lag is not shown. */
const LAG_TO_SHOW = 1_000;
const MAX_HOST_LENGTH = 15;

/** Returns the members and then the non-members, each sorted by id. */
export function nodeViews(overview: ClusterOverview): readonly NodeView[] {
  const leader = leaderShown(overview);
  return [
    ...overview.nodes.map((node) => viewOf(overview, node, leader)),
    ...overview.outsiders.map(nonMemberView),
  ];
}

/** Returns the serving leader, or else the self-declared leader with the highest ballot. */
export function leaderShown(overview: ClusterOverview): number | undefined {
  const claimants = overview.nodes.filter((node) => node.isLeader);
  const [first] = claimants.sort((a, b) => compareBallots(b.ballot, a.ballot));
  return overview.leader ?? first?.pid;
}

/** Ballot numbers restart in each configuration, so the configuration id is compared first. */
function compareBallots(a: NodeOverview['ballot'], b: NodeOverview['ballot']): number {
  const configurations = (a?.configurationId ?? 0) - (b?.configurationId ?? 0);
  return configurations || (a?.n ?? 0) - (b?.n ?? 0);
}

function viewOf(
  overview: ClusterOverview,
  node: NodeOverview,
  leader: number | undefined,
): NodeView {
  const kind = kindOf(node, leader);
  const { pid, isQuorumConnected: hasQuorum } = node;
  const note = noteOf(node, diskFaultText(overview, pid));
  const host =
    overview.nodes.some(({ isRemote }) => isRemote) && node.address?.replace(/:\d+$/, '');
  const label = labelOf(overview, node, kind);
  return { pid, kind, hasQuorum, label, note, ...(host && { host: shortHost(host) }) };
}

/** Drops the domain of a name. A long one keeps its end, where the hosts' numbers usually are. */
function shortHost(host: string): string {
  const name = /^[\d.]+$/.test(host) ? host : host.split('.')[0]!;
  return name.length > MAX_HOST_LENGTH ? `…${name.slice(1 - MAX_HOST_LENGTH)}` : name;
}

function kindOf(node: NodeOverview, leader: number | undefined): NodeKind {
  if (node.state === 'paused' || node.state === 'down') return node.state;
  if (!node.isAnswering) return 'silent';
  if (node.pid === leader) return 'leads';
  return node.isQuorumConnected ? 'connected' : 'alone';
}

function labelOf(overview: ClusterOverview, node: NodeOverview, kind: NodeKind): string {
  switch (kind) {
    case 'paused':
    case 'down':
      return kind;
    case 'silent':
      if (node.isRemote === true) return 'unreachable';
      return node.state === 'starting' ? 'starting' : 'no response';
    case 'outside':
      return 'no vote';
    case 'leads':
      if (!node.isQuorumConnected) return 'leader, no quorum';
      return node.isServing ? 'leader' : 'taking over';
    case 'connected':
    case 'alone':
      return followerLabel(overview, node);
  }
}

function followerLabel(overview: ClusterOverview, node: NodeOverview): string {
  if (node.isLeader) return 'stale leader';
  if (node.relaysThrough !== undefined) return `relays via node ${node.relaysThrough}`;
  if (node.isQuorumConnected && !hasLeader(overview)) return 'candidate';
  if (node.isCutOff) return 'cut off';
  if (node.follows === undefined) return 'no leader';
  return node.follows === leaderShown(overview) ? 'follower' : `follows node ${node.follows}`;
}

/** Whether a leader reaches a quorum, even if it is not serving yet. */
function hasLeader(overview: ClusterOverview): boolean {
  const leader = leaderShown(overview);
  return overview.nodes.some(({ pid, isQuorumConnected }) => pid === leader && isQuorumConnected);
}

const SYMPTOM_LABELS: Readonly<Record<NodeSymptom['kind'], string>> = {
  slowDisk: 'slow disk',
  stalledDisk: 'disk stalled',
  starved: 'starved of CPU',
  blocked: 'blocked',
  busy: 'busy',
};

/** Formats each symptom of a node as `slow disk: 300 ms` or `disk stalled: 8 s`. */
export function symptomTexts({ symptoms = [] }: NodeOverview): readonly string[] {
  return symptoms.map(({ kind, durationMs }) => {
    const time = durationMs < 2_000 ? `${durationMs} ms` : countdownText(durationMs - 500);
    return `${SYMPTOM_LABELS[kind]}: ${time}`;
  });
}

/** Describes the fault that is injected into a node's disk. An idle node shows no symptom of it. */
export function diskFaultText({ diskFaults }: ClusterOverview, pid: number): string | undefined {
  const fault = diskFaults?.find((at) => at.pid === pid)?.fault;
  if (fault === undefined) return undefined;
  return fault.kind === 'stall' ? 'disk set to stall' : `disk delay: ${fault.delayMs} ms`;
}

function noteOf(node: NodeOverview, diskFault: string | undefined): string {
  const { decidedIdx, lag = 0, hearsLeader, isLeader } = node;
  const [symptom = diskFault] = symptomTexts(node);
  if (symptom !== undefined) return symptom;
  if (decidedIdx === undefined) return '';
  if (node.staleForMs !== undefined) return 'log: may be behind';
  const isBehind = lag >= LAG_TO_SHOW || (lag > 0 && !hearsLeader && !isLeader);
  return isBehind ? `${entriesText(lag)} behind` : `log: ${entriesText(decidedIdx)}`;
}

function nonMemberView({ pid, standing, learned, state }: NonMemberOverview): NodeView {
  const isJoining = standing === 'joining';
  const part = learned === undefined ? state : `${Math.floor(learned * 100)} % of the log`;
  return {
    pid,
    kind: 'outside',
    hasQuorum: false,
    label: isJoining ? 'joining' : 'removed',
    note: isJoining ? part : state,
  };
}

/** Describes a node for screen readers. */
export function describeNode(overview: ClusterOverview, { pid, label }: NodeView): string {
  const node = overview.nodes.find((candidate) => candidate.pid === pid);
  const name = [`node ${pid}`, label, ...(node === undefined ? [] : symptomTexts(node))].join(', ');
  if (node?.isAnswering !== true) return name;
  return `${name}, reaches ${node.reaches.length + 1} of ${overview.nodes.length}`;
}
