/** Lets the archiver of a restored cluster continue below the archive of the cluster that it replaces (Y37). */

import { setTimeout as sleep } from 'node:timers/promises';

import { errorIdOf, reasonOf } from '../../../core/base/errors.ts';
import { LastReason } from '../../../core/base/last-reason.ts';
import { reasonWithRemedies } from './model/remedies.ts';
import type { ClusterLocation } from '../../../core/cluster/directory/cluster-handle.ts';
import { failureOf } from '../object-store/store.ts';
import { followCluster } from './follow-cluster.ts';
import { idsOf, mayContinue, readLineage, requireOwnArchive } from './inherit-archive.ts';
import { keepOf } from './keep-record.ts';
import type { Pointer } from './model/names.ts';
import { mountGuardFor } from './mount-guard.ts';
import { OutdatedPlaces } from './outdated-places.ts';
import { hasArchive, placeBelow, storePointer } from './successor-places.ts';
import { ForeignArchiveError } from './write/archiver.ts';
import { PACE } from './write/context.ts';

type Options = Parameters<typeof followCluster>[1];

const RETRY_MS = 2_000;

/** Like `followCluster`, but uses `LOCATION/CLUSTER-ID` if a predecessor's archive is at the location. */
export async function continueArchive(cluster: ClusterLocation, given: Options): Promise<void> {
  const options = { ...given, mountGuard: mountGuardFor(cluster, given.location) };
  await requireOwnArchive(cluster, options, (list) => persist(list, options));
  if (!options.signal.aborted) await followOrInherit(cluster, options);
}

async function followOrInherit(cluster: ClusterLocation, options: Options): Promise<void> {
  const { location, signal, onEvent } = options;
  const own = { clusterId: cluster.clusterId, isBeside: false };
  const place = placeBelow(location, own.clusterId);
  // A lifecycle rule may have expired the predecessor's objects, and the pointer with them.
  const isContinued = await hasOwnPlace(cluster, options);
  if (isContinued === undefined) return;
  let earlier: readonly string[] = [];
  let inheritedKeepMs: number | undefined;
  if (!isContinued) {
    const foreign = await followCluster(cluster, options).catch((error: unknown) => {
      if (error instanceof ForeignArchiveError) return error;
      throw error;
    });
    if (foreign === undefined) return;
    const lineage = await persist(() => readLineage(cluster, options), options);
    if (lineage === undefined) return;
    const isHeir = await persist(
      () => mayContinue(own.clusterId, lineage, foreign, options),
      options,
    );
    if (signal.aborted) return;
    if (isHeir !== true) throw foreign;
    const predecessors = idsOf(lineage);
    inheritedKeepMs = keepOf(foreign.catalog);
    earlier = foreign.pointers.flatMap(({ clusterId, isBeside }) =>
      !isBeside && predecessors.includes(clusterId) ? clusterId : [],
    );
  }
  await persist(async () => {
    await options.mountGuard?.check();
    await storePointer(location, own, { signal });
    for (const clusterId of earlier)
      await storePointer(placeBelow(location, clusterId), { ...own, isBeside: true }, { signal });
  }, options);
  if (signal.aborted) return;
  onEvent({ kind: 'continued', location: place });
  const ended = new AbortController();
  const outdated = new OutdatedPlaces(location, own.clusterId);
  const beside = { ...options, signal: ended.signal };
  const loops = [keepPointer(own, beside)];
  const outdatedPlaces = (): readonly string[] => outdated.locations;
  let renewing: Promise<void> | undefined;
  const onOwnEvent: Options['onEvent'] = (event) => {
    // If the whole location was removed, a new snapshot follows, which readers find only by the pointer.
    if (event.kind === 'snapshot') renewing = renewPointer(own, beside);
    onEvent(event);
  };
  await followCluster(cluster, {
    ...options,
    location: place,
    inheritedKeepMs,
    outdatedPlaces,
    onEvent: onOwnEvent,
    onOpen: (keepMs) => {
      loops.push(watchOutdated(outdated, keepMs, beside));
      options.onOpen?.(keepMs);
    },
  }).finally(() => ended.abort());
  await Promise.all([...loops, renewing]);
}

/** Resolves to undefined if the signal aborts. */
async function hasOwnPlace(
  cluster: ClusterLocation,
  options: Options,
): Promise<boolean | undefined> {
  const { location, signal } = options;
  const list = async (): Promise<boolean> => {
    await options.mountGuard?.check();
    return await hasArchive(placeBelow(location, cluster.clusterId), { signal });
  };
  const check = (): Promise<boolean> =>
    list().catch((error: unknown) => {
      if (failureOf(error) === 'unavailable') throw error;
      // The archiver reports a wrong setting, and a policy may allow the listing of the location alone.
      return false;
    });
  const answer = await check().catch(() => undefined);
  if (answer !== undefined) return answer;
  // Only a restored cluster must wait here, or it could begin a second archive in the location.
  // The archiver of any other cluster starts, and tells the nodes of the outage.
  const lineage = await persist(() => readLineage(cluster, options), options);
  if (lineage === undefined) return undefined;
  return idsOf(lineage).length > 0 && (await persist(check, options));
}

/** Stores the pointer again after a lifecycle rule has expired it, until the signal aborts. */
async function keepPointer(pointer: Pointer, options: Options): Promise<void> {
  const { signal, pace = PACE } = options;
  while (await sleep(pace.listAllMs, true, { signal }).catch(() => false))
    await renewPointer(pointer, options);
}

async function renewPointer(pointer: Pointer, options: Options): Promise<void> {
  const { location, signal, onEvent, mountGuard } = options;
  try {
    await mountGuard?.check();
    await storePointer(location, pointer, { signal });
  } catch (error) {
    const message = `the pointer to this cluster's archive cannot be stored: ${reasonOf(error)}`;
    if (!signal.aborted) onEvent({ kind: 'problem', message });
  }
}

/** In an append-only archive, a lifecycle rule ends the predecessors' objects too. */
async function watchOutdated(
  outdated: OutdatedPlaces,
  keepMs: number,
  options: Options,
): Promise<void> {
  const { signal, isAppendOnly = false, pace = PACE } = options;
  if (isAppendOnly) return;
  do {
    // The archiver reports a store that fails, and a policy may allow the listing of its place alone.
    await outdated.refresh(Date.now() - keepMs, { signal }).catch((error: unknown) => {
      if (failureOf(error) === undefined && !signal.aborted)
        options.onEvent({ kind: 'problem', message: reasonOf(error) });
    });
  } while (await sleep(pace.listMs, true, { signal }).catch(() => false));
}

/** Waits out an outage of the cluster or the store. Resolves to undefined if the signal aborts. */
async function persist<Result>(
  attempt: () => Promise<Result>,
  { signal, onEvent }: Options,
): Promise<Result | undefined> {
  for (const last = new LastReason(); ;) {
    try {
      return await attempt();
    } catch (error) {
      if (signal.aborted) return undefined;
      const isFinal = [
        undefined,
        'OMNIKV_NOT_ALLOWED',
        'OMNIKV_NO_CREDENTIALS',
        'OMNIKV_WRONG_CLUSTER',
      ].includes(errorIdOf(error));
      if (isFinal || failureOf(error) === 'expired') throw error;
      const problem = `waiting to continue the archive of another cluster: ${reasonWithRemedies(error)}`;
      if (last.changesTo(problem)) onEvent({ kind: 'problem', message: problem });
    }
    await sleep(RETRY_MS, undefined, { signal }).catch(() => undefined);
  }
}
