/**
 * The status of a synthetic cluster, as real nodes would report it a few heartbeat rounds after the
 * faults were set. Which nodes hear each other follows from what is down, paused and cut.
 */

import { findingsOf, type Finding } from '../../src/features/monitor/findings/findings.ts';
import { sentenceOn } from '../../src/features/monitor/findings/status-json.ts';
import type { ClusterStatus, NodeView } from '../../src/core/admin/status/cluster-status.ts';
import type { NodeState } from '../../src/core/admin/nodes/managed-cluster.ts';
import {
  fullOverviewOf,
  type FullOverview,
} from '../../src/features/monitor/findings/readings/full-overview.ts';
import {
  CUT,
  NO_FAULT,
  type DirectedFault,
  type LinkFault,
} from '../../src/core/store/wire/link-fault.ts';
import type {
  HeartbeatStatus,
  LinkStatus,
  NodeStatus,
} from '../../src/core/store/wire/node-status.ts';

export interface Lab {
  readonly nodes: number;
  /** Undefined if there is no leader. */
  readonly leader?: number | undefined;
  readonly n?: number;
  /** Whether the leader reports itself as serving. */
  readonly isServing?: boolean;
  readonly phase?: NodeStatus['phase'];
  /** Deposed leaders that have not noticed yet, as pid → n. */
  readonly oldLeaders?: Readonly<Record<number, number>>;
  readonly down?: readonly number[];
  /** The stopped nodes that have also lost their data. */
  readonly withoutData?: readonly number[];
  readonly paused?: readonly number[];
  /** Nodes that run but do not respond to `status`. */
  readonly silent?: readonly number[];
  /** `1-3` cuts both directions, and `1>3` cuts one. */
  readonly cut?: readonly string[];
  readonly faults?: Readonly<Record<string, Partial<LinkFault>>>;
  /** Connections that are down without an injected fault. */
  readonly lost?: readonly string[];
  readonly relays?: Readonly<Record<number, number>>;
  /** Overrides the leader that a node follows. Null means that it knows none. */
  readonly follows?: Readonly<Record<number, number | null>>;
  readonly unhappy?: readonly number[];
  readonly decided?: Readonly<Record<number, number>>;
  readonly full?: readonly number[];
  /** Overrides other status fields of these nodes. */
  readonly says?: Readonly<Record<number, Partial<NodeStatus>>>;
  /** The faults are so new that no heartbeat round shows them. */
  readonly isJustNow?: boolean;
  /** Undefined if no node reports the membership. */
  readonly configurationId?: number;
  /** Whether the nodes run a version that reports no heartbeats. */
  readonly isOld?: boolean;
}

export function labPicture(lab: Lab): FullOverview {
  return fullOverviewOf(labStatus(lab));
}

export function labFindings(lab: Lab): readonly Finding[] {
  return findingsOf(labStatus(lab));
}

export function labSummary(lab: Lab): string {
  return sentenceOn(labStatus(lab));
}

export function labStatus(lab: Lab): ClusterStatus {
  const pids = Array.from({ length: lab.nodes }, (_, index) => index + 1);
  const size = Math.floor(lab.nodes / 2) + 1;
  const nodes = pids.map((pid) => viewOf(lab, pids, pid));
  const runningCount = nodes.filter(({ state }) => state === 'running').length;
  const leader = nodes.find(({ pid, status }) => pid === lab.leader && status?.isServing);
  const isServed = leader !== undefined && runningCount >= size;
  return {
    clusterId: 'c',
    atEpochMs: 0,
    health: !isServed ? 'noQuorum' : runningCount === lab.nodes ? 'healthy' : 'degraded',
    leader: isServed ? leader.pid : undefined,
    configuration:
      lab.configurationId === undefined
        ? undefined
        : {
            ...{ configurationId: lab.configurationId, members: pids, sinceIdx: 0 },
            ...{ lastPid: lab.nodes, readQuorumSize: size, writeQuorumSize: size },
          },
    runningCount,
    quorum: { readQuorumSize: size, writeQuorumSize: size },
    faults: pids.flatMap((from) => pids.flatMap((to) => faultOf(lab, from, to))),
    nodes,
  };
}

function faultOf(lab: Lab, from: number, to: number): DirectedFault[] {
  const fault = from === to ? undefined : shapeOf(lab, from, to);
  return fault === undefined ? [] : [{ from, to, fault, expiresAtEpochMs: undefined }];
}

function viewOf(lab: Lab, pids: readonly number[], pid: number): NodeView {
  const state = stateOf(lab, pid);
  const isAnswering = state === 'running' && lab.silent?.includes(pid) !== true;
  return {
    pid,
    standing: 'member',
    state,
    zone: lab.says?.[pid]?.zone,
    osPid: state === 'down' ? undefined : 1_000 + pid,
    startedAt: undefined,
    version: '0.1.0',
    status: isAnswering ? statusOf(lab, pids, pid) : undefined,
    problem: undefined,
    isConfigChanged: false,
    hasData: lab.withoutData?.includes(pid) !== true,
    isDataOpenToAll: false,
  };
}

function stateOf(lab: Lab, pid: number): NodeState {
  if (lab.down?.includes(pid) === true) return 'down';
  return lab.paused?.includes(pid) === true ? 'paused' : 'running';
}

function statusOf(lab: Lab, pids: readonly number[], pid: number): NodeStatus {
  const isLeader = pid === lab.leader || lab.oldLeaders?.[pid] !== undefined;
  const n = pid === lab.leader ? (lab.n ?? 4) : (lab.oldLeaders?.[pid] ?? 0);
  const others = pids.filter((other) => other !== pid);
  const links = others.map((other) => [String(other), linkOf(lab, pid, other)] as const);
  const promise = lab.leader === undefined ? 'c1.n3.p0@1' : `c1.n${lab.n ?? 4}.p0@${lab.leader}`;
  const ballot = `c1.n${n}.p0@${pid}`;
  const follows = lab.follows?.[pid];
  const decidedIdx = lab.decided?.[pid] ?? 1_204;
  return {
    pid,
    osPid: 1_000 + pid,
    state: 'running',
    role: isLeader ? 'leader' : 'follower',
    phase: pid === lab.leader ? (lab.phase ?? 'accept') : 'accept',
    leader: isLeader ? pid : follows === undefined ? (lab.leader ?? null) : follows,
    isServing: pid === lab.leader && (lab.isServing ?? true),
    ballot,
    promise: isLeader ? ballot : promise,
    acceptedRound: promise,
    decidedIdx,
    acceptedIdx: decidedIdx,
    compactedIdx: 0,
    appliedIdx: decidedIdx,
    uptimeMs: 61_000,
    version: '0.1.0',
    links: Object.fromEntries(links),
    configDigest: 'x',
    highestLevel: 8,
    leaderPriority: 0,
    isLoading: false,
    snapshotIdx: 0,
    memoryBytes: 50e6,
    assertionFailureCount: 0,
    clientTraffic: [],
    conditions: [],
    warnings: [],
    symptoms: [],
    ...(lab.isOld === true ? {} : electionOf(lab, pid, isLeader ? ballot : promise)),
    relaysThrough: lab.relays?.[pid] ?? null,
    recovered: null,
    isDiskFull: lab.full?.includes(pid) ?? false,
    disk: { freeBytes: lab.full?.includes(pid) ? 1e6 : 1e9, reserveBytes: 16e6 },
    ...lab.says?.[pid],
  };
}

function electionOf(lab: Lab, pid: number, leader: string): Pick<NodeStatus, 'election'> {
  const isHappy = lab.unhappy?.includes(pid) !== true && lab.leader !== undefined;
  const hasQuorum = pid === lab.leader && (lab.isServing ?? true);
  return { election: { ballot: `c1.n0.p0@${pid}`, leader, isHappy, hasQuorum } };
}

function linkOf(lab: Lab, from: number, to: number): LinkStatus {
  const cut = isNamed(lab.cut, from, to);
  const fault = shapeOf(lab, from, to);
  const isLost = isNamed(lab.lost, from, to) || stateOf(lab, to) === 'down';
  const isSilent = stateOf(lab, to) !== 'running' || cut || isNamed(lab.cut, to, from) || isLost;
  return {
    state: isLost ? 'down' : 'connected',
    ...(lab.isOld === true ? {} : { isHeard: lab.isJustNow === true || !isSilent }),
    ...(lab.isOld === true || isSilent ? {} : { heartbeat: heartbeatOf(lab, to) }),
    ...(fault === undefined ? {} : { fault }),
  };
}

function heartbeatOf(lab: Lab, pid: number): HeartbeatStatus {
  const isHappy = lab.unhappy?.includes(pid) !== true && lab.leader !== undefined;
  const leader = lab.leader === undefined ? 'c1.n3.p0@1' : `c1.n${lab.n ?? 4}.p0@${lab.leader}`;
  return { ballot: `c1.n0.p0@${pid}`, leader, isHappy };
}

function shapeOf(lab: Lab, from: number, to: number): LinkFault | undefined {
  if (isNamed(lab.cut, from, to)) return CUT;
  const shape = lab.faults?.[`${from}>${to}`] ?? lab.faults?.[pairOf(from, to)];
  return shape === undefined ? undefined : { ...NO_FAULT, ...shape };
}

function isNamed(links: readonly string[] | undefined, from: number, to: number): boolean {
  return links?.some((name) => name === `${from}>${to}` || name === pairOf(from, to)) ?? false;
}

function pairOf(a: number, b: number): string {
  return `${Math.min(a, b)}-${Math.max(a, b)}`;
}
