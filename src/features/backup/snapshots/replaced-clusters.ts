/**
 * Finds the clusters that a restore replaces, whose nodes retire when they meet the new cluster.
 *
 * A trial restore must never stop the real cluster. A restore therefore replaces a cluster only if
 * it keeps the authority, and the operator has either named that cluster with `--replace-cluster`
 * or is giving up the directory of one of its members (D47). A rescue also replaces a cluster that has
 * no authority. No node can meet such a cluster, but its archive is continued (Y37). A restore over the
 * data of an archived cluster takes over only that archive (Y69).
 */

import { advice, again } from '../../../core/base/advice/index.ts';
import { errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import { MAX_PREDECESSORS } from '../../../core/base/limits.ts';
import { keyIdOf, readAuthority, type Authority } from '../../hosts/certificates/index.ts';
import { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import { nodeFileSystem as fileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import { listDataDirectory, readIdentity } from '../../../core/log/storage/index.ts';
import type { AccessState } from '../../../core/store/kv/model/access.ts';
import { trustedIn, type AuthorityState } from '../../../core/store/kv/model/authority.ts';
import { SETTINGS_DATABASE } from '../../../core/store/kv/model/format-constants.ts';
import {
  CONTACTS_SETTING,
  leavesOnlyArchive,
  parsePredecessors,
  PREDECESSORS_SETTING,
  type Contact,
  type Predecessor,
} from '../../../core/store/kv/predecessors.ts';
import { piecesOf } from '../../../core/store/kv/redis/snapshot-parts.ts';
import type { SnapshotPart } from '../../../core/store/wire/snapshot-codec.ts';
import type { ArchiveRole } from '../cluster/archive-writer.ts';
import { readNodes } from './node-source.ts';
import { readSnapshot } from './read-snapshot.ts';
import type { StateSource } from './state-source.ts';

export interface ReplacementOptions {
  readonly source: Pick<StateSource, 'parts' | 'snapshotIdx'>;
  readonly directory: string;
  /** With `replace`, an existing cluster is moved aside first. */
  readonly mode: 'new' | 'replace';
  /** The certificate authority of the new cluster. Default: a new one. */
  readonly authority?: Authority | undefined;
  /** Whether the new cluster takes the place of the source's cluster, wherever it is created. */
  readonly replacesSource?: boolean | undefined;
  /** From the latest state of the source's cluster, if that is later than the source. */
  readonly latestAuthority?: AuthorityState | undefined;
  /** What the cluster in `directory` is to the archive of its settings, if it has any. */
  readonly archiveRole?: ArchiveRole | undefined;
}

interface Lineage {
  readonly clusterId: string;
  readonly predecessors: readonly Predecessor[];
}

/** Call this before the directory is moved aside. The replaced clusters precede their own predecessors. */
export function findPredecessors(
  options: ReplacementOptions,
  nowMs: number,
  firstIdx: number,
): readonly Predecessor[] {
  const { source, directory, mode, authority, replacesSource } = options;
  const replaced = [
    replacesSource === true ? lineageIn(source.parts()) : undefined,
    mode === 'replace' && authority && options.archiveRole !== 'copy'
      ? lineageOfMember(directory, authority)
      : undefined,
  ].filter((lineage) => lineage !== undefined);
  const all = [
    ...replaced.map(({ clusterId }) => ({
      clusterId,
      replacedAtMs: Math.floor(nowMs),
      contact: authority && { ...contactOf(clusterId, authority, options), firstIdx },
    })),
    ...replaced.flatMap(({ predecessors }) => predecessors),
  ];
  return distinct(all);
}

/**
 * Returns the clusters whose archive the new one may continue, the latest first. A cluster that has not
 * used the archive yet passes on the claim that it has got from its own restore.
 */
export async function findArchivePredecessors(
  { source, directory, mode, archiveRole = 'otherHost' }: ReplacementOptions,
  nowMs: number,
): Promise<readonly Predecessor[]> {
  if (mode !== 'replace' || archiveRole === 'copy' || archiveRole === 'otherHost') return [];
  const layout = new ClusterLayout({ directory, fileSystem });
  const lineage = lineageOfDirectory(layout);
  if (lineage === undefined) return [];
  const contact = { authorities: [], addresses: [] };
  const earlier = lineage.predecessors.map((each) =>
    leavesOnlyArchive(each) ? each : { ...each, contact },
  );
  if (archiveRole === 'unused') return earlier;
  // The length of the log is unknown if other members may have gone on without this one, or after
  // damage, which is a common reason for a restore.
  const nodes =
    archiveRole === 'member'
      ? undefined
      : await readNodes([layout.dataDirectory]).catch(ignoreUnreadable);
  const { clusterId } = lineage;
  // An older copy that is replaced by its archive's latest state has caught up with that archive.
  const restoredIdx = headOf(source).clusterId === clusterId ? source.snapshotIdx : 0;
  const sourceIdx = nodes && Math.max(restoredIdx, ...nodes.map(({ state }) => state.acceptedIdx));
  return [
    { clusterId, replacedAtMs: Math.floor(nowMs), contact: { ...contact, sourceIdx } },
    ...earlier,
  ];
}

/** Keeps the first entry of each cluster. */
export function distinct(all: readonly Predecessor[]): readonly Predecessor[] {
  return all
    .filter(({ clusterId }, at) => all.findIndex((each) => each.clusterId === clusterId) === at)
    .slice(0, MAX_PREDECESSORS);
}

/** What the source knows of the cluster. A member's directory may belong to another than the source's. */
function contactOf(clusterId: string, kept: Authority, options: ReplacementOptions): Contact {
  const head = headOf(options.source);
  const isSource = head.clusterId === clusterId;
  const phase = isSource ? (options.latestAuthority ?? head.access?.authority)?.phase : undefined;
  const others = (phase ? trustedIn(phase) : []).filter(
    ({ id }) => id !== keyIdOf(kept.certificate),
  );
  return {
    authorities: [kept, ...others].map(({ certificate }) => certificate),
    addresses: isSource ? (head.access?.nodes ?? []).flatMap(({ address }) => address ?? []) : [],
    ...(isSource && { sourceIdx: options.source.snapshotIdx }),
  };
}

/** Why some nodes of the replaced clusters may not believe the new one. */
export interface RetiringDoubts {
  /** The earlier clusters whose authority a rotation has retired since. */
  readonly distrusting: readonly string[];
  /** The restore keeps the old authority of an open rotation, which may have finished after the source. */
  readonly mayHaveRotated: boolean;
}

export function findRetiringDoubts(
  options: ReplacementOptions,
  predecessors: readonly Predecessor[],
): RetiringDoubts {
  const keptId = options.authority && keyIdOf(options.authority.certificate);
  const { phase, inheritedId } =
    options.latestAuthority ?? headOf(options.source).access?.authority ?? {};
  // Release 0.6.0 recorded no contact, and its predecessors had the authority that its restore kept.
  const trustsKept = ({ contact }: Predecessor): boolean =>
    contact?.authorities.some((each) => keyIdOf(each) === keptId) ?? inheritedId === keptId;
  return {
    distrusting: predecessors.filter((each) => !trustsKept(each)).map(({ clusterId }) => clusterId),
    mayHaveRotated: phase?.next !== undefined && phase.current.id === keptId,
  };
}

function headOf(source: ReplacementOptions['source']): {
  readonly clusterId?: string;
  readonly access?: AccessState | undefined;
} {
  const [head] = source.parts();
  return head?.kind === 'head' ? head : {};
}

/** Throws `OMNIKV_USAGE` unless the source's cluster is replaced. A trial must attract no client (D49). */
export function requireReplacement(
  source: ReplacementOptions['source'],
  predecessors: readonly Predecessor[],
): void {
  const sourceId = headOf(source).clusterId;
  if (predecessors.some(({ clusterId }) => clusterId === sourceId)) return;
  const message =
    '--keep-clients needs a restore that replaces the old cluster; nothing was restored';
  throw new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: [
      advice`If the old cluster is lost: ${again({ 'replace-cluster': true })}`,
      advice`For a trial: ${again({ 'keep-clients': false })}`,
    ],
  });
}

function lineageIn(parts: Iterable<SnapshotPart>): Lineage {
  let clusterId = '';
  const settings = new Map<string, string>();
  for (const part of parts) {
    if (part.kind === 'head') ({ clusterId } = part);
    if (part.kind !== 'redisKeys' || part.db !== SETTINGS_DATABASE) continue;
    for (const { key, content } of piecesOf(part)) {
      if (typeof content === 'string') settings.set(key, content);
    }
  }
  const list = settings.get(PREDECESSORS_SETTING) ?? '';
  return { clusterId, predecessors: parsePredecessors(list, settings.get(CONTACTS_SETTING)) };
}

/** Undefined unless the directory holds a node of a cluster that has this authority. */
function lineageOfMember(directory: string, authority: Authority): Lineage | undefined {
  const layout = new ClusterLayout({ directory, fileSystem });
  if (unlessUnreadable(() => readAuthority(layout))?.certificate !== authority.certificate)
    return undefined;
  return lineageOfDirectory(layout);
}

function lineageOfDirectory(layout: ClusterLayout): Lineage | undefined {
  for (const pid of unlessUnreadable(() => layout.pids()) ?? []) {
    const path = layout.nodeDataDirectory(pid);
    const clusterId = unlessUnreadable(() => readIdentity({ fileSystem, path }))?.clusterId;
    if (clusterId === undefined) continue;
    return { clusterId, predecessors: unlessUnreadable(() => predecessorsOfNode(path)) ?? [] };
  }
  return undefined;
}

/** No entry changes the list, so every snapshot of a cluster has the same one. Only the newest is scrubbed. */
function predecessorsOfNode(path: string): readonly Predecessor[] {
  const file = listDataDirectory(fileSystem, path)
    .files.toSorted()
    .findLast((name) => name.endsWith('.snap'));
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
    ignoreUnreadable(error);
    return undefined;
  }
}

function ignoreUnreadable(error: unknown): undefined {
  if (errorIdOf(error) === undefined && !(error instanceof Error && 'syscall' in error))
    throw error;
  return undefined;
}
