/** Finds the places in the stored state of the drafts that one patch needs. */

import { LEAVES } from '../leaves.ts';
import { childOf, hasKey, isCollection, isObject, type Collection } from './data.ts';
import type { Draft } from './draft.ts';
import { Place } from './place.ts';

/** After this many searches in single containers, one search through all of them is cheaper. */
const MAX_REPAIRS = 8;

export class Locator {
  readonly #root: Draft;
  readonly #draftOf: (stored: object) => Draft;
  readonly #places = new Map<Draft, Place>();
  #repairCount = 0;
  #searched: 'nothing' | 'used' | 'all' = 'nothing';

  constructor(root: Draft, draftOf: (stored: object) => Draft) {
    this.#root = root;
    this.#draftOf = draftOf;
    this.#places.set(root, new Place(root.stored));
  }

  /** Returns undefined if the object has left the state in an earlier command. */
  placeOf(draft: Draft): Place | undefined {
    let place = this.#places.get(draft) ?? this.#followHints(draft);
    while (place === undefined && this.#searched !== 'all') {
      // The command got the draft from a container that it has used, unless `apply` had kept it.
      this.#searched = this.#searched === 'nothing' ? 'used' : 'all';
      this.#search();
      place = this.#places.get(draft);
    }
    return place;
  }

  #followHints(draft: Draft): Place | undefined {
    const chain = new Set<Draft>();
    let top: Draft | undefined = draft;
    for (; top !== undefined && !this.#places.has(top); top = top.parent) {
      if (chain.has(top)) return undefined;
      chain.add(top);
    }
    let place = top && this.#places.get(top);
    for (const each of [...chain].reverse()) {
      place &&= this.#placeIn(place, each);
      if (place !== undefined) this.#places.set(each, place);
    }
    return place;
  }

  #placeIn(parentPlace: Place, draft: Draft): Place | undefined {
    const { stored, key } = draft;
    const parent = draft.parent!;
    if (!isObject(key) && hasKey(parent.stored, key) && childOf(parent.stored, key) === stored)
      return new Place(stored, parentPlace, parent.kind === 'Array' ? Number(key) : key);
    if (this.#repairCount++ >= MAX_REPAIRS) return undefined;
    if (parent.kind === 'Array' && !parent.isSparse) {
      const index = (draft.key = (parent.stored as unknown[]).indexOf(stored));
      return index < 0 ? undefined : new Place(stored, parentPlace, index);
    }
    return childrenOf(parent, parentPlace).find((child) => child.stored === stored);
  }

  #search(): void {
    const queue = new Set([this.#root]);
    for (const parent of queue) {
      for (const place of childrenOf(parent, this.#places.get(parent)!)) {
        const child = this.#draftOf(place.stored!);
        if (!this.#places.has(child)) {
          this.#places.set(child, place);
          child.parent = parent;
          child.key = isObject(place.key) ? undefined : place.key;
        }
        if (this.#searched === 'all' || child.usedIn === this.#root.usedIn) queue.add(child);
      }
    }
  }
}

function* childrenOf({ stored, kind }: Draft, place: Place): Generator<Place> {
  if (isCollection(kind)) {
    let position = 0;
    for (const [key, child] of (stored as Collection).entries()) {
      const keyPlace = isObject(key) ? new Place(key, place, position, 'key') : undefined;
      if (keyPlace !== undefined) yield keyPlace;
      if (kind === 'Map' && isObject(child)) yield new Place(child, place, keyPlace ?? key);
      position += 1;
    }
  } else if (!LEAVES.has(kind)) {
    for (const [key, child] of Object.entries(stored))
      if (isObject(child)) yield new Place(child, place, kind === 'Array' ? Number(key) : key);
  }
}
