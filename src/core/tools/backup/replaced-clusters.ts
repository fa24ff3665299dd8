/**
 * Finds the clusters that a restore replaces, whose nodes retire when they meet the new cluster.
 *
 * A trial restore must never stop the real cluster. A restore therefore replaces a cluster only if
 * it keeps the authority, and the operator has either named that cluster with `--replace-cluster`
 * or is giving up the directory of one of its members (D47).
 */

import { errorIdOf, OmnikvError } from '../../base/errors.js';
import { MAX_PREDECESSORS } from '../../base/limits.js';
import { readAuthority, type Authority } from '../../io/certificates/index.js';
import { ClusterLayout } from '../../io/config/cluster-layout.js';
import { nodeFileSystem as fileSystem } from '../../io/platform/node/node-file-system.js';
import { listDataDirectory, readIdentity } from '../../io/storage/index.js';
import { SETTINGS_DATABASE } from '../../logic/kv/model/format-constants.js';
import {
  parsePredecessors,
  PREDECESSORS_SETTING,
  type Predecessor,
} from '../../logic/kv/predecessors.js';
import { piecesOf } from '../../logic/kv/redis/snapshot-parts.js';
import type { SnapshotPart } from '../../logic/wire/snapshot-codec.js';
import { readSnapshot } from './read-snapshot.js';
import type { StateSource } from './state-source.js';

export interface ReplacementOptions {
  readonly source: Pick<StateSource, 'parts'>;
  readonly directory: string;
  /** With `replace`, an existing cluster is moved aside first. */
  readonly mode: 'new' | 'replace';
  /** The certificate authority of the new cluster. Default: a new one. */
  readonly authority?: Authority | undefined;
  /** Whether the new cluster takes the place of the source's cluster, wherever it is created. */
  readonly replacesSource?: boolean | undefined;
}

interface Lineage {
  readonly clusterId: string;
  readonly predecessors: readonly Predecessor[];
}

/** Call this before the directory is moved aside. The replaced clusters precede their own predecessors. */
export function findPredecessors(
  options: ReplacementOptions,
  nowMs: number,
): readonly Predecessor[] {
  const { source, directory, mode, authority, replacesSource } = options;
  if (authority === undefined) return [];
  const replaced = [
    replacesSource === true ? lineageIn(source.parts()) : undefined,
    mode === 'replace' ? lineageOfMember(directory, authority) : undefined,
  ].filter((lineage) => lineage !== undefined);
  const all = [
    ...replaced.map(({ clusterId }) => ({ clusterId, replacedAtMs: Math.floor(nowMs) })),
    ...replaced.flatMap(({ predecessors }) => predecessors),
  ];
  return all
    .filter(({ clusterId }, at) => all.findIndex((each) => each.clusterId === clusterId) === at)
    .slice(0, MAX_PREDECESSORS);
}

/** Throws `OMNIKV_USAGE` unless the source's cluster is replaced. A trial must attract no client (D49). */
export function requireReplacement(
  source: ReplacementOptions['source'],
  predecessors: readonly Predecessor[],
): void {
  const [head] = source.parts();
  if (predecessors.some(({ clusterId }) => head?.kind === 'head' && clusterId === head.clusterId))
    return;
  const message =
    '--keep-clients needs a restore that replaces the old cluster; nothing was restored';
  throw new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: [
      'If the old cluster is lost, add --replace-cluster and --keep-authority.',
      'For a trial, omit --keep-clients.',
    ],
  });
}

function lineageIn(parts: Iterable<SnapshotPart>): Lineage {
  let clusterId = '';
  for (const part of parts) {
    if (part.kind === 'head') ({ clusterId } = part);
    if (part.kind !== 'redisKeys' || part.db !== SETTINGS_DATABASE) continue;
    for (const { key, content } of piecesOf(part)) {
      if (key === PREDECESSORS_SETTING && typeof content === 'string')
        return { clusterId, predecessors: parsePredecessors(content) };
    }
  }
  return { clusterId, predecessors: [] };
}

/** Undefined unless the directory holds a node of a cluster that has this authority. */
function lineageOfMember(directory: string, authority: Authority): Lineage | undefined {
  const layout = new ClusterLayout({ directory, fileSystem });
  if (unlessUnreadable(() => readAuthority(layout))?.certificate !== authority.certificate)
    return undefined;
  for (const pid of unlessUnreadable(() => layout.pids()) ?? []) {
    const path = layout.nodeDataDirectory(pid);
    const clusterId = unlessUnreadable(() => readIdentity({ fileSystem, path }))?.clusterId;
    if (clusterId === undefined) continue;
    return { clusterId, predecessors: unlessUnreadable(() => predecessorsOfNode(path)) ?? [] };
  }
  return undefined;
}

/** No entry changes the list, so every snapshot of a cluster has the same one. */
function predecessorsOfNode(path: string): readonly Predecessor[] {
  const file = listDataDirectory(fileSystem, path).files.find((name) => name.endsWith('.snap'));
  return file === undefined ? [] : lineageIn(partsOf(file)).predecessors;
}

function* partsOf(file: string): Generator<SnapshotPart, void> {
  for (const { part } of readSnapshot(fileSystem, file)) yield part;
}

/** The files of the old directory may be missing or damaged, which must not prevent its restore. */
function unlessUnreadable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (errorIdOf(error) === undefined && !(error instanceof Error && 'syscall' in error))
      throw error;
    return undefined;
  }
}
