/**
 * The archives of a cluster and of the restored clusters that have replaced it (Y37).
 *
 *     LOCATION/                       the first cluster's objects
 *     LOCATION/B.successor            a pointer to LOCATION/B/
 *     LOCATION/B/                     the objects of the restored cluster B
 *     LOCATION/B/C.successor-beside   a pointer to LOCATION/C/, after C has replaced B
 *
 * A pointer is stored before the first object of its place. A reader therefore cannot overlook a
 * later archive, and restore the state from before the previous disaster.
 */

import { advice, again } from '../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { openStore } from '../object-store/index.ts';
import { failureOf, type StoreCallOptions } from '../object-store/store.ts';
import { formatTime } from './model/contents.ts';
import { isArchiveName, pointerName, pointersIn, type Pointer } from './model/names.ts';
import { Catalog } from './read/catalog.ts';
import { archiveStoreOf, runTask } from './real-store.ts';

interface Place {
  readonly clusterId: string;
  readonly location: string;
}

const STORE_RETRY_MS = 5_000;

export function placeBelow(location: string, clusterId: string): string {
  return `${location.replace(/\/$/, '')}/${clusterId}`;
}

export async function hasArchive(
  location: string,
  options: StoreCallOptions,
  onObject?: () => void,
): Promise<boolean> {
  let isFound = false;
  const store = await openStore(location, { retryMs: STORE_RETRY_MS });
  await store.scan(({ name }) => {
    isFound ||= isArchiveName(name);
    onObject?.();
  }, options);
  return isFound;
}

/** Returns the place below the location in which the cluster continues the archive, if it does. */
export async function findContinuation(
  location: string,
  clusterId: string,
): Promise<string | undefined> {
  const place = placeBelow(location, clusterId);
  try {
    return (await hasArchive(place, {})) ? place : undefined;
  } catch (error) {
    // A policy may allow the listing of the location alone.
    if (failureOf(error) !== 'rejected') throw error;
    return undefined;
  }
}

/** Can be repeated. The name says everything, so a pointer is not encrypted. */
export async function storePointer(
  location: string,
  pointer: Pointer,
  options: StoreCallOptions,
): Promise<void> {
  const store = await openStore(location, { retryMs: STORE_RETRY_MS });
  const text = `The restored cluster ${pointer.clusterId} continues this archive.\n`;
  await store
    .put(pointerName(pointer), Buffer.from(text), { ...options, ifAbsent: true })
    .catch((error: unknown) => {
      if (failureOf(error) !== 'exists') throw error;
    });
}

/** Returns the location of the selected archive, or undefined if that is the catalog's own. */
export async function choosePlace(
  catalog: Catalog,
  clusterId: string | undefined,
): Promise<string | undefined> {
  const { location } = catalog.store;
  const successors = pointersIn(catalog.otherNames).map((pointer) => {
    const parent = pointer.isBeside ? location.slice(0, location.lastIndexOf('/')) : location;
    return { clusterId: pointer.clusterId, location: placeBelow(parent, pointer.clusterId) };
  });
  if (clusterId === undefined ? successors.length === 0 : clusterId === catalog.clusterId)
    return undefined;
  const chosen = successors.find((place) => place.clusterId === clusterId);
  if (chosen !== undefined) return chosen.location;
  if (clusterId !== undefined && catalog.clusterId === undefined && catalog.hasMetCold) {
    // No object has told its cluster yet. Each later read checks that it is this one.
    catalog.clusterId = clusterId;
    return undefined;
  }
  const own = catalog.clusterId === undefined ? [] : [{ clusterId: catalog.clusterId, location }];
  const places = await Promise.all([...own, ...successors].map(describePlace));
  const listed = places.toSorted((a, b) => b.endIdx - a.endIdx);
  const problem =
    clusterId === undefined
      ? 'has the archives of several clusters because of a restore, so --cluster must select one'
      : `has no archive of cluster ${clusterId}`;
  throw new OmnikvError('OMNIKV_USAGE', `${location} ${problem}`, {
    suggestions: listed.map(({ text }) => text),
  });
}

async function describePlace({ clusterId, location }: Place) {
  const catalog = new Catalog(archiveStoreOf(await openStore(location)));
  await runTask(catalog.refresh());
  const last = catalog.contents.ranges.at(-1);
  const end = last === undefined ? 'has no state to restore' : `ends at ${formatTime(last.toMs)}`;
  return {
    endIdx: last?.toIdx ?? -1,
    text: advice`For ${location}, which ${end}: ${again({ cluster: clusterId })}`,
  };
}
