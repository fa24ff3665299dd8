/** Compares the data of surviving nodes with an archive, so that a restore takes the newest (Y17). */

import { OmnikvError } from '../../../core/base/errors.ts';
import { newestOf, readLogEnd, type StoppedNode } from '../snapshots/node-source.ts';
import { latestPlace } from './model/plan-restore.ts';
import type { Catalog } from './read/catalog.ts';
import { compareLog } from './read/compare-log.ts';
import { runTask } from './real-store.ts';

/** Where the log of one source ends. */
export interface SourceEnd {
  readonly path: string;
  readonly endIdx: number;
  /** Undefined for a node whose log has no decided entry with a time. */
  readonly timeMs: number | undefined;
  /** False for a node whose log shares no index with the archive. */
  readonly isCompared: boolean;
}

export interface NewestSource {
  /** The nodes in their given order, and then the archive. */
  readonly ends: readonly SourceEnd[];
  /** Undefined if the archive has the newest data. */
  readonly survivor: StoppedNode | undefined;
}

/**
 * Changes nothing. Throws OMNIKV_USAGE if the sources belong to different clusters or their decided
 * entries differ, and the errors of `archiveSource`. `end` lets a damaged archive end with its last range.
 */
export async function findNewestSource(
  catalog: Catalog,
  nodes: readonly StoppedNode[],
  { end = latestPlace(catalog.contents), logOf = readLogEnd } = {},
): Promise<NewestSource> {
  const { location } = catalog.store;
  const { idx: endIdx } = end;
  const timeMs = catalog.contents.ranges.at(-1)!.toMs;
  const ends: SourceEnd[] = [];
  const newer: StoppedNode[] = [];
  for (const node of nodes) {
    const { path, state } = node;
    if (node.clusterId !== catalog.clusterId) {
      throw new OmnikvError('OMNIKV_USAGE', `${location} and ${path} are of different clusters`, {
        suggestions: ['Name only the data and the archive of the cluster to restore.'],
      });
    }
    const log = await logOf(node);
    const result = await runTask(compareLog(catalog, log, end));
    if (result.kind === 'conflict') {
      const message = `${location} and ${path} have different decided entries at index ${result.idx}, so one of them comes from a copy of the cluster`;
      throw new OmnikvError('OMNIKV_USAGE', message, {
        suggestions: ['Find out which one is right, and restore from that one alone.'],
      });
    }
    const { isCompared } = result;
    ends.push({ path, endIdx: state.acceptedIdx, timeMs: log.timeMs, isCompared });
    if (result.kind === 'survivor') newer.push(node);
  }
  ends.push({ path: location, endIdx, timeMs, isCompared: true });
  return { ends, survivor: newer.length === 0 ? undefined : newestOf(newer) };
}
