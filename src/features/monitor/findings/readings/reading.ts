/** What every reading gets and returns. A reading is a pure function that looks for one condition. */

import type { Advice } from '../../../../core/base/advice/index.ts';
import { nodeList } from '../../../../core/admin/diagnosis/describe-diagnosis.ts';
import type { Diagnosis } from '../../../../core/admin/diagnosis/diagnosis.ts';
import type { FullOverview } from './full-overview.ts';
import type { NodeOverview } from '../../../../core/admin/status/cluster-overview.ts';
import type { ClusterStatus } from '../../../../core/admin/status/cluster-status.ts';

export interface Facts {
  readonly status: ClusterStatus;
  readonly overview: FullOverview;
  readonly diagnosis: Diagnosis;
  /** Undefined unless a node leads with a quorum. */
  readonly leader: NodeOverview | undefined;
}

/** One occurrence of a condition. */
export interface Occurrence {
  /** Absent if the condition concerns the whole cluster. */
  readonly nodes?: readonly number[];
  /** A short clause for the summary. It names no command. */
  readonly sentence: string;
  /** Lines that say the same at length, such as one for each node. */
  readonly details?: readonly string[];
  readonly actions?: readonly Advice[];
  /** Set if a gateway or an archiver that should work does not, which makes the cluster degraded. */
  readonly isServiceDown?: boolean;
}

export type Reading = (facts: Facts) => readonly Occurrence[];

export function pidsOf(nodes: readonly { readonly pid: number }[]): readonly number[] {
  return nodes.map(({ pid }) => pid);
}

/** Returns one occurrence for all of these nodes, or none if there are no nodes. */
export function together(
  nodes: readonly { readonly pid: number }[],
  describe: (pids: readonly number[]) => Omit<Occurrence, 'nodes'>,
): readonly Occurrence[] {
  const pids = [...new Set(pidsOf(nodes))];
  return pids.length === 0 ? [] : [{ nodes: pids, ...describe(pids) }];
}

/** Formats "node 2 is" or "nodes 1 and 3 are". */
export function withVerb(pids: readonly number[], singular = 'is', plural = 'are'): string {
  return `${nodeList(pids)} ${pids.length === 1 ? singular : plural}`;
}
