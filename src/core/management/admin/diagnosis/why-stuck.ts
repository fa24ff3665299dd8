/**
 * Explains whether a cluster can make progress and, if not, what is missing and what would fix it.
 * This module is pure.
 *
 * A cluster is not stuck if some node reaches a quorum and just has not taken over yet, because the
 * user does not need to act.
 */

import {
  candidatesOf,
  quorumSize,
  type ClusterOverview,
  type SnapshotStep,
} from '../status/cluster-overview.js';
import { isStalled } from '../status/symptoms.js';
import { smallestRemedies, type SmallestRemedies } from './remedies.js';
import { cutLinks, diagnose, type Remark } from './diagnosis.js';
import { peersOf, type PeerAnswer } from './why-leader.js';

type DiskRemark = Extract<Remark, { readonly disks: unknown }>;

export type StuckExplanation =
  | {
      readonly kind: 'moves';
      readonly leader: number;
      /**
       * Running nodes that can neither hear the leader nor relay requests to it through a peer, so
       * their clients wait.
       */
      readonly stranded: readonly number[];
      /** The disks that are nearly full, and whether writes are rejected as a result (D19). */
      readonly disks: DiskRemark | undefined;
      /** Set if so many disks have stalled that nothing is decided, although a node leads. */
      readonly areWritesWaiting?: true;
      readonly snapshotSteps: readonly SnapshotStep[];
      /** Nodes that are joining and cannot vote yet. */
      readonly joining: readonly number[];
    }
  | {
      readonly kind: 'willMove';
      readonly candidates: readonly number[];
      readonly snapshotSteps: readonly SnapshotStep[];
    }
  | {
      readonly kind: 'stuck';
      readonly needed: number;
      readonly nodeCount: number;
      readonly down: readonly number[];
      /** Nodes whose data is missing, so that `recover` cannot bring them back. */
      readonly withoutData: readonly number[];
      readonly paused: readonly number[];
      readonly unreachable: readonly number[];
      /** Nodes that run, but store nothing. Absent if there are none. */
      readonly stalled?: readonly number[];
      readonly joining: readonly number[];
      readonly cutLinks: readonly string[];
      /** For each running node, how many nodes it reaches and why it misses the others. */
      readonly nodes: readonly {
        readonly pid: number;
        readonly reached: number;
        readonly missing: readonly PeerAnswer[];
      }[];
      readonly remedies: SmallestRemedies;
    };

const MAX_SETS = 6;

export function explainStuck(overview: ClusterOverview): StuckExplanation {
  const diagnosis = diagnose(overview);
  const { snapshotSteps, outsiders } = overview;
  const joining = outsiders.filter(({ standing }) => standing === 'joining').map(({ pid }) => pid);
  if (diagnosis.kind === 'leads') {
    const stranded = diagnosis.remarks.flatMap((remark) => {
      return remark.kind === 'unheard' || remark.kind === 'cutOff' ? remark.pids : [];
    });
    const disks = diagnosis.remarks.find((remark) => 'disks' in remark);
    const isWaiting = diagnosis.remarks.some(({ kind }) => kind === 'writesWait');
    const moves = { leader: diagnosis.pid, stranded, disks, snapshotSteps, joining };
    return { kind: 'moves', ...moves, ...(isWaiting && { areWritesWaiting: true }) };
  }
  const candidates = candidatesOf(overview).map(({ pid }) => pid);
  const running = overview.nodes.filter(({ state }) => state === 'running');
  if (candidates.length > 0 && running.length >= quorumSize(overview)) {
    return { kind: 'willMove', candidates, snapshotSteps };
  }
  const pidsThatAre = (state: string) =>
    overview.nodes.filter((node) => node.state === state).map(({ pid }) => pid);
  const stalled = running.filter((node) => isStalled(node.symptoms)).map(({ pid }) => pid);
  return {
    kind: 'stuck',
    needed: quorumSize(overview),
    nodeCount: overview.nodes.length,
    down: pidsThatAre('down'),
    withoutData: overview.nodes.filter(({ hasData }) => !hasData).map(({ pid }) => pid),
    paused: pidsThatAre('paused'),
    unreachable: pidsThatAre('unreachable'),
    ...(stalled.length > 0 && { stalled }),
    joining,
    cutLinks: cutLinks(overview),
    nodes: running.map((node) => ({
      pid: node.pid,
      reached: node.reaches.length + 1,
      missing: peersOf(overview, node).filter(({ answer }) => answer.kind !== 'answers'),
    })),
    remedies: smallestRemedies(overview, MAX_SETS),
  };
}
