/**
 * Whether a cluster can make progress; if not, what is missing and what would bring it back. Pure.
 *
 * Not stuck is also a cluster in which a node reaches a quorum and has yet to take over: nobody
 * needs to do anything.
 */

import {
  candidatesOf,
  quorumSize,
  type ClusterOverview,
  type SnapshotStep,
} from '../status/cluster-overview.js';
import { smallestRemedies, type SmallestRemedies } from './remedies.js';
import { cutLinks, diagnose, type Remark } from './diagnosis.js';
import { peersOf, type PeerAnswer } from './why-leader.js';

type DiskRemark = Extract<Remark, { readonly disks: unknown }>;

export type StuckExplanation =
  | {
      readonly kind: 'moves';
      readonly leader: number;
      /** Running nodes that can neither hear the leader nor relay: their own clients wait. */
      readonly stranded: readonly number[];
      /** Disks that are nearly full, and whether that leaves reads only (D19). */
      readonly disks: DiskRemark | undefined;
      readonly snapshotSteps: readonly SnapshotStep[];
      /** They have no vote yet. */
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
      /** Of the ones that are down: nothing brings them back. */
      readonly withoutData: readonly number[];
      readonly paused: readonly number[];
      readonly joining: readonly number[];
      readonly cutLinks: readonly string[];
      /** Running nodes, each with what it reaches and why not more. */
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
    return { kind: 'moves', leader: diagnosis.pid, stranded, disks, snapshotSteps, joining };
  }
  const candidates = candidatesOf(overview).map(({ pid }) => pid);
  const running = overview.nodes.filter(({ state }) => state === 'running');
  if (candidates.length > 0 && running.length >= quorumSize(overview)) {
    return { kind: 'willMove', candidates, snapshotSteps };
  }
  const pidsThatAre = (state: string) =>
    overview.nodes.filter((node) => node.state === state).map(({ pid }) => pid);
  return {
    kind: 'stuck',
    needed: quorumSize(overview),
    nodeCount: overview.nodes.length,
    down: pidsThatAre('down'),
    withoutData: overview.nodes.filter(({ hasData }) => !hasData).map(({ pid }) => pid),
    paused: pidsThatAre('paused'),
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
