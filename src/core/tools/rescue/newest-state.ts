/** Chooses the source of a rescue, and loads its state. */

import { archiveSource } from '../archive/open-archive.js';
import { findNewestSource, type SourceEnd } from '../archive/newest-source.js';
import type { Catalog } from '../archive/read/catalog.js';
import { newestOf, readLogEnd, sourceOfNode, type StoppedNode } from '../backup/node-source.js';
import type { StateSource } from '../backup/state-source.js';

export interface Choice {
  /** The nodes in their given order, and then the archive. */
  readonly ends: readonly SourceEnd[];
  readonly chosen: StoppedNode | Catalog;
  /** The path of the node's data, or the location of the archive. */
  readonly path: string;
}

export interface LoadedState {
  readonly source: StateSource;
  readonly warnings: readonly string[];
  /** Whether the state of a node says that its cluster has an archive. */
  readonly isArchived: boolean;
}

/** There must be a node or an archive. Changes nothing. */
export async function chooseSource(
  nodes: readonly StoppedNode[],
  archive: Catalog | undefined,
): Promise<Choice> {
  if (archive !== undefined) {
    const { ends, survivor } = await findNewestSource(archive, nodes);
    return { ends, chosen: survivor ?? archive, path: survivor?.path ?? archive.store.location };
  }
  const ends: SourceEnd[] = [];
  for (const node of nodes) {
    const { timeMs } = await readLogEnd(node);
    ends.push({ path: node.path, endIdx: node.state.acceptedIdx, timeMs, isCompared: true });
  }
  const chosen = newestOf(nodes);
  return { ends, chosen, path: chosen.path };
}

/** Takes as much memory as a node, so the node of this host must have stopped. */
export async function loadState(
  { chosen }: Choice,
  nodes: readonly StoppedNode[],
): Promise<LoadedState> {
  if ('store' in chosen) {
    const source = await archiveSource(chosen, { kind: 'latest' });
    return { source, warnings: source.warnings, isArchived: false };
  }
  const source = await sourceOfNode(chosen, nodes);
  return { source, warnings: [], isArchived: source.archive !== undefined };
}
