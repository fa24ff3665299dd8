/** Compares the data of surviving nodes with an archive, so that a restore takes the newest (Y17). */

import { crc32 } from '../../base/codec/checksum.js';
import { OmnikvError } from '../../base/errors.js';
import { newestOf, readLogEnd, type StoppedNode } from '../backup/node-source.js';
import { compareSurvivor, type LogEnd } from './model/compare-survivor.js';
import type { Range } from './model/contents.js';
import { latestPlace } from './model/plan-restore.js';
import type { Catalog } from './read/catalog.js';
import { readEntries } from './read/read-entries.js';
import { runTask } from './real-store.js';

/** Where the log of one source ends. */
export interface SourceEnd {
  readonly path: string;
  readonly endIdx: number;
  /** Undefined for a node whose log has no entry with a time. */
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
 * entries differ, and the errors of `archiveSource`.
 */
export async function findNewestSource(
  catalog: Catalog,
  nodes: readonly StoppedNode[],
): Promise<NewestSource> {
  const { location } = catalog.store;
  // This throws unless the archive can restore its latest state.
  latestPlace(catalog.contents);
  const range = catalog.contents.ranges.at(-1)!;
  const ends: SourceEnd[] = [];
  const newer: StoppedNode[] = [];
  for (const node of nodes) {
    const { path, state } = node;
    if (node.clusterId !== catalog.clusterId) {
      throw new OmnikvError('OMNIKV_USAGE', `${location} and ${path} are of different clusters`, {
        suggestions: ['Name only the data and the archive of the cluster to restore.'],
      });
    }
    const log = await readLogEnd(node);
    const result = compareSurvivor(log, await readShared(catalog, range, log), range.toIdx);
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
  ends.push({ path: location, endIdx: range.toIdx, timeMs: range.toMs, isCompared: true });
  return { ends, survivor: newer.length === 0 ? undefined : newestOf(newer) };
}

/** Reads the entries of the archive's latest range at the indices that `log` has too. */
async function readShared(catalog: Catalog, range: Range, log: LogEnd): Promise<LogEnd> {
  const fromIdx = Math.max(range.fromIdx, log.fromIdx);
  const toIdx = Math.min(range.toIdx, log.fromIdx + log.checksums.length);
  const checksums: number[] = [];
  const from = { history: range.history, idx: fromIdx };
  await runTask(readEntries(catalog, from, toIdx, (entry) => void checksums.push(crc32(entry))));
  return { fromIdx, checksums };
}
