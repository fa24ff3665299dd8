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
} from '../../../core/admin/status/cluster-overview.ts';
import { isStalled } from '../../../core/admin/status/symptoms.ts';
import { smallestRemedies, type SmallestRemedies } from './remedies.ts';
import { cutLinks, diagnose } from '../../../core/admin/diagnosis/diagnosis.ts';
import { peersOf, type PeerAnswer } from './why-leader.ts';

export type StuckExplanation =
  | { readonly kind: 'moves'; readonly leader: number }
  | { readonly kind: 'willMove'; readonly candidates: readonly number[] }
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
  if (diagnosis.kind === 'leads') return { kind: 'moves', leader: diagnosis.pid };
  const candidates = candidatesOf(overview).map(({ pid }) => pid);
  const running = overview.nodes.filter(({ state }) => state === 'running');
  if (candidates.length > 0 && running.length >= quorumSize(overview)) {
    return { kind: 'willMove', candidates };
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
    cutLinks: cutLinks(overview),
    nodes: running.map((node) => ({
      pid: node.pid,
      reached: node.reaches.length + 1,
      missing: peersOf(overview, node).filter(({ answer }) => answer.kind !== 'answers'),
    })),
    remedies: smallestRemedies(overview, MAX_SETS),
  };
}
