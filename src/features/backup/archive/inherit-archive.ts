/** Decides whether a copy or a restored cluster may write an archive that another cluster has begun (S17, Y37, Y69). */

import { advice, launch, omnikv } from '../../../core/base/advice/index.ts';
import { errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import type { Predecessor } from '../../../core/store/kv/predecessors.ts';
import type { NodeStatus } from '../../../core/store/wire/node-status.ts';
import { connectToCluster } from '../../../core/cluster/directory/connect-to-cluster.ts';
import {
  ADOPT,
  identifyCluster,
  isForeignArchive,
  storeIdentity,
} from '../../../core/cluster/directory/cluster-identity.ts';
import { isRemote } from '../../../core/cluster/directory/find-cluster.ts';
import type { ClusterLocation } from '../../../core/cluster/directory/cluster-handle.ts';
import { openStore } from '../object-store/index.ts';
import { requireNoWriter, type FollowOptions } from './follow-cluster.ts';
import { pointersIn } from './model/names.ts';
import { Catalog } from './read/catalog.ts';
import { archiveStoreOf, runTask } from './real-store.ts';
import { hasArchive, placeBelow } from './successor-places.ts';
import type { ForeignArchiveError } from './write/archiver.ts';

/** The leader's clock dates an archive, and another host's may have dated the restore. */
const CLOCK_TOLERANCE_MS = 2_000;
const STORE_RETRY_MS = 5_000;

/**
 * A copy has the id of its original, so its log would become the latest history of that cluster's archive. It
 * therefore writes only an archive that it has found empty. `persist` waits out an outage of the store.
 */
export async function requireOwnArchive(
  cluster: ClusterLocation,
  { location, signal, mountGuard }: Pick<FollowOptions, 'location' | 'signal' | 'mountGuard'>,
  persist: (attempt: () => Promise<boolean>) => Promise<boolean | undefined>,
): Promise<void> {
  if (isRemote(cluster) || !isForeignArchive(cluster, location)) return;
  const { copy, ...identity } = identifyCluster(cluster);
  const isUsed = async (): Promise<boolean> => {
    await mountGuard?.check();
    const places = [location, placeBelow(location, cluster.clusterId)];
    return (await Promise.all(places.map((place) => hasArchive(place, { signal })))).includes(true);
  };
  const isTaken = location === identity.archive || identity.shared !== undefined;
  if (copy === undefined || (!isTaken && (await persist(isUsed)) === false)) {
    const archives = [...(copy?.archives ?? []), location];
    storeIdentity(cluster, { ...identity, copy: copy && { ...copy, archives } });
    return;
  }
  if (signal.aborted) return;
  const message = `this directory is a copy of ${copy.of}, and did not begin the archive ${location}`;
  throw new OmnikvError('OMNIKV_IDENTITY_MISMATCH', message, {
    suggestions: [
      ADOPT,
      advice`To give the copy an archive of its own: ${launch(omnikv`start --backup PLACE`)}`,
    ],
  });
}

export interface Lineage {
  /** The clusters that this one supersedes. */
  readonly replacedIds: readonly string[];
  /** The clusters of which it continues only the archive. */
  readonly archived: readonly Predecessor[];
}

export async function readLineage(
  cluster: ClusterLocation,
  { signal, onClusterError }: Partial<Pick<FollowOptions, 'signal' | 'onClusterError'>>,
): Promise<Lineage> {
  const client = await connectToCluster(cluster, { signal });
  try {
    const { json } = await client.send({ kind: 'status' });
    const {
      isLoading,
      predecessors = [],
      archivePredecessors = [],
    } = JSON.parse(json) as NodeStatus;
    if (!isLoading) return { replacedIds: predecessors, archived: archivePredecessors };
    throw new OmnikvError('OMNIKV_UNREACHABLE', 'the node is still loading its data');
  } catch (error) {
    onClusterError?.(error);
    throw error;
  } finally {
    client.close();
  }
}

export function idsOf({ replacedIds, archived }: Lineage): string[] {
  return [...replacedIds, ...archived.map(({ clusterId }) => clusterId)];
}

/** Whether one of the clusters has begun the archive, or has continued it. */
export function isArchiveOf(
  { owner, pointers }: ForeignArchiveError,
  clusterIds: readonly string[],
): boolean {
  return [owner, ...pointers.map(({ clusterId }) => clusterId)].some((id) =>
    clusterIds.includes(id),
  );
}

export async function mayContinue(
  clusterId: string,
  lineage: Lineage,
  foreign: ForeignArchiveError,
  options: FollowOptions,
): Promise<boolean> {
  if (isArchiveOf(foreign, [clusterId, ...lineage.replacedIds])) return true;
  // A pointer beside the location says that another cluster has taken the archive over.
  if (!isArchiveOf(foreign, idsOf(lineage)) || foreign.pointers.some(({ isBeside }) => isBeside))
    return false;
  for (const [writerId, catalog] of await latestPlaces(foreign, options)) {
    const writer = lineage.archived.find((each) => each.clusterId === writerId);
    if (writer === undefined || hasOutlived(catalog, writer)) return false;
    try {
      await requireNoWriter(catalog.store.location, options);
    } catch (error) {
      if (errorIdOf(error) !== 'OMNIKV_DATA_IN_USE') throw error;
      return false;
    }
  }
  return true;
}

/** The places that no later cluster continues, by the id of their cluster. */
async function latestPlaces(
  { owner, pointers, catalog: root }: ForeignArchiveError,
  { location, signal }: FollowOptions,
): Promise<Map<string, Catalog>> {
  const places = new Map(pointers.length === 0 ? [[owner, root]] : []);
  for (const { clusterId } of pointers) {
    const store = await openStore(placeBelow(location, clusterId), { retryMs: STORE_RETRY_MS });
    const catalog = new Catalog(archiveStoreOf(store, signal));
    await runTask(catalog.refresh());
    if (pointersIn(catalog.otherNames).length === 0) places.set(clusterId, catalog);
  }
  return places;
}

/** Whether the cluster went on after the data that the restore has replaced, which was therefore a copy. */
function hasOutlived({ contents }: Catalog, { replacedAtMs, contact }: Predecessor): boolean {
  const last = contents.logs.at(-1);
  if (last === undefined) return false;
  return (
    last.endIdx > (contact?.sourceIdx ?? Infinity) || last.toMs > replacedAtMs + CLOCK_TOLERANCE_MS
  );
}
