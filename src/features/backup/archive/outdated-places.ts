/** Finds the archives of earlier clusters that end before `--keep` begins. No archiver prunes those. */

import { MAX_PREDECESSORS } from '../../../core/base/limits.ts';
import { openStore } from '../object-store/index.ts';
import type { StoreCallOptions } from '../object-store/store.ts';
import { lastTimeOf } from './model/contents.ts';
import { parseObject, pointersIn } from './model/names.ts';
import { placeBelow } from './successor-places.ts';

interface Place {
  readonly location: string;
  /** The highest name of a snapshot or a log object. */
  readonly lastName: string;
  readonly endMs: number;
}

const STORE_RETRY_MS = 5_000;

export class OutdatedPlaces {
  /** The locations as of the last `refresh` that has succeeded. */
  locations: readonly string[] = [];
  readonly #root: string;
  readonly #clusterId: string;
  /** The places that still have objects. Undefined until the root has been listed. */
  #places: readonly Place[] | undefined;

  /** `root` is the location of the first cluster, and `clusterId` the cluster that continues it now. */
  constructor(root: string, clusterId: string) {
    this.#root = root;
    this.#clusterId = clusterId;
  }

  /** Costs no request while every place is known to reach beyond `keptSinceMs`. */
  async refresh(keptSinceMs: number, options: StoreCallOptions): Promise<void> {
    const places: Place[] = [];
    for (const known of this.#places ?? (await this.#findPlaces(options))) {
      const place = known.endMs < keptSinceMs ? await reread(known, options) : known;
      if (place !== undefined) places.push(place);
    }
    this.#places = places;
    const outdated = places.filter(({ endMs }) => endMs < keptSinceMs);
    this.locations = outdated.slice(0, MAX_PREDECESSORS).map(({ location }) => location);
  }

  async #findPlaces(options: StoreCallOptions): Promise<Place[]> {
    const store = await openStore(this.#root, { retryMs: STORE_RETRY_MS });
    const locations = [store.location];
    await store.scan((object) => {
      for (const { clusterId, isBeside } of pointersIn([object])) {
        if (!isBeside && clusterId !== this.#clusterId)
          locations.push(placeBelow(store.location, clusterId));
      }
    }, options);
    return locations.map((location) => ({ location, lastName: '', endMs: -Infinity }));
  }
}

/** Lists only the end of the place if that is still there. Returns undefined for an empty place. */
async function reread(known: Place, { signal }: StoreCallOptions): Promise<Place | undefined> {
  const store = await openStore(known.location, { retryMs: STORE_RETRY_MS });
  let [lastName, endMs] = ['', known.endMs];
  await store.scan(
    (stored) => {
      const object = parseObject(stored);
      if (object === undefined) return;
      if (object.name > lastName) lastName = object.name;
      endMs = Math.max(endMs, lastTimeOf(object));
    },
    { from: known.lastName, signal },
  );
  if (lastName !== '') return { ...known, lastName, endMs };
  return known.lastName === '' ? undefined : await reread({ ...known, lastName }, { signal });
}
