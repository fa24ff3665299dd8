/**
 * Explains why the leader leads and why no other node takes over (E3), or why no node can lead.
 * This module is pure.
 */

import { formatBallot, type Ballot } from '../../../core/log/omnipaxos/model/ballot.ts';
import {
  candidatesOf,
  claimantOf,
  compareShown,
  nodeIn,
  quorumSize,
  type ClusterOverview,
  type NodeOverview,
} from '../../../core/admin/status/cluster-overview.ts';
import type { NodeState } from '../../../core/admin/nodes/managed-cluster.ts';
import { isStalled } from '../../../core/admin/status/symptoms.ts';
import { linkNames } from '../../../core/admin/diagnosis/diagnosis.ts';

/** A ballot in the form that `why --json` prints. */
interface ShownBallot {
  readonly order: readonly number[];
  readonly n: number;
  readonly pid: number;
  readonly text: string;
}

/** How a peer responds to the heartbeats of the leader, or of a would-be leader. */
export type Answer =
  | { readonly kind: 'follows' }
  /** The peer responds, but follows a different ballot. */
  | { readonly kind: 'followsOther'; readonly ballot: ShownBallot }
  | { readonly kind: 'answers' }
  | { readonly kind: 'notRunning'; readonly state: NodeState }
  | { readonly kind: 'cut'; readonly links: readonly string[] }
  /** There is no connection, or the peer has not responded yet. */
  | { readonly kind: 'silent' };

export interface PeerAnswer {
  readonly pid: number;
  readonly answer: Answer;
}

/** Why a running node does not take over the leadership. */
export type Restraint =
  | { readonly kind: 'hearsLeader' }
  /**
   * This node does not hear the leader, but hears peers (`through`) that report a working leader.
   * This is the chained scenario of the OmniPaxos paper.
   */
  | { readonly kind: 'hearsHappy'; readonly through: readonly number[] }
  | { readonly kind: 'noQuorum'; readonly reached: number }
  /** Nothing prevents a takeover, which may happen in the next heartbeat rounds. */
  | { readonly kind: 'none' };

export interface LeaderExplanation {
  readonly kind: 'leads';
  readonly pid: number;
  readonly ballot: ShownBallot | undefined;
  readonly peers: readonly PeerAnswer[];
  /** The number of nodes that follow the leader, including the leader. */
  readonly followCount: number;
  readonly needed: number;
  readonly hasQuorum: boolean;
  readonly restraints: readonly { readonly pid: number; readonly restraint: Restraint }[];
}

export interface NoLeaderExplanation {
  readonly kind: 'noLeader';
  readonly needed: number;
  readonly nodes: readonly {
    readonly pid: number;
    readonly state: NodeState;
    /** The number of nodes that this node reaches, including itself. */
    readonly reached: number;
    readonly peers: readonly PeerAnswer[];
    readonly isCandidate: boolean;
  }[];
}

export function explainLeader(overview: ClusterOverview): LeaderExplanation | NoLeaderExplanation {
  const leader = nodeIn(overview, overview.leader) ?? claimantOf(overview);
  if (leader === undefined) return explainNone(overview);
  const { pid, ballot, isQuorumConnected: hasQuorum } = leader;
  const others = overview.nodes.filter((node) => node.pid !== pid);
  const peers = others.map((node) => ({ pid: node.pid, answer: answerOf(overview, leader, node) }));
  return {
    kind: 'leads',
    pid,
    ballot: ballot && shown(ballot),
    peers,
    followCount: peers.filter(({ answer }) => answer.kind === 'follows').length + 1,
    needed: overview.quorum.writeQuorumSize,
    hasQuorum,
    restraints: others
      .filter((node) => node.isAnswering && !isStalled(node.symptoms))
      .map((node) => ({ pid: node.pid, restraint: restraintOf(overview, leader, node) })),
  };
}

function explainNone(overview: ClusterOverview): NoLeaderExplanation {
  return {
    kind: 'noLeader',
    needed: quorumSize(overview),
    nodes: overview.nodes.map((node) => ({
      pid: node.pid,
      state: node.state,
      reached: node.reaches.length + 1,
      peers: peersOf(overview, node),
      isCandidate: candidatesOf(overview).includes(node),
    })),
  };
}

/** Returns how each of the other members responds to `node`. */
export function peersOf(overview: ClusterOverview, node: NodeOverview): readonly PeerAnswer[] {
  return overview.nodes
    .filter(({ pid }) => pid !== node.pid)
    .map((peer) => ({ pid: peer.pid, answer: reachOf(overview, node, peer) }));
}

function answerOf(overview: ClusterOverview, leader: NodeOverview, peer: NodeOverview): Answer {
  const reach = reachOf(overview, leader, peer);
  const ballot = peer.ballot ?? leader.heartbeats.find(({ pid }) => pid === peer.pid)?.follows;
  const isSame = peer.follows === leader.pid || compareShown(ballot, leader.ballot) === 0;
  const isStill = reach.kind === 'silent' && peer.follows === leader.pid && peer.hearsLeader;
  if (reach.kind !== 'answers' && !isStill) return reach;
  if (isSame) return { kind: 'follows' };
  return ballot === undefined
    ? { kind: 'answers' }
    : { kind: 'followsOther', ballot: shown(ballot) };
}

function shown(ballot: Ballot): ShownBallot {
  const { configurationId, n, priority, pid } = ballot;
  return { order: [configurationId, n, priority, pid], n, pid, text: formatBallot(ballot) };
}

function reachOf(overview: ClusterOverview, from: NodeOverview, to: NodeOverview): Answer {
  if (to.state !== 'running') return { kind: 'notRunning', state: to.state };
  if (from.reaches.includes(to.pid)) return { kind: 'answers' };
  const links = overview.links.filter(
    (link) =>
      link.fault?.isCut === true &&
      [link.from, link.to].every((end) => end === from.pid || end === to.pid),
  );
  return links.length > 0 ? { kind: 'cut', links: linkNames(links) } : { kind: 'silent' };
}

function restraintOf(
  overview: ClusterOverview,
  leader: NodeOverview,
  node: NodeOverview,
): Restraint {
  if (leader.isQuorumConnected) {
    if (node.reaches.includes(leader.pid) || (node.hearsLeader && node.follows === leader.pid)) {
      return { kind: 'hearsLeader' };
    }
    const through = node.reaches.filter((pid) => nodeIn(overview, pid)?.isHappy !== false);
    if (node.isQuorumConnected && through.length > 0) return { kind: 'hearsHappy', through };
  }
  const reached = node.reaches.length + 1;
  return node.isQuorumConnected ? { kind: 'none' } : { kind: 'noQuorum', reached };
}
