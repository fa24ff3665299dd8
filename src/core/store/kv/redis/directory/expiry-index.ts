/** The keys of a database in the order of their expiries. */

import type { ByteString } from '../../../../base/codec/byte-string.ts';
import { NO_EXPIRY, type Expiry } from '../../model/expiry.ts';
import { itemOf, LeafFormat, type Item } from '../collections/leaf.ts';
import { PackedTree } from '../collections/packed-tree.ts';

export interface Expiring {
  readonly expiry: Expiry;
  readonly key: ByteString;
}

interface Front {
  readonly unstartedCount: number;
  /** The key with the earliest deadline. */
  readonly first: Expiring | undefined;
}

const EXPIRIES = new LeafFormat({ hasScore: true });

export class ExpiryIndex {
  /** The score of an item is its expiry. TTLs that have not started are negative, and so come first. */
  readonly tree = new PackedTree(EXPIRIES);
  #front: Front | undefined;

  /** The result is cached, because it is read after every entry. */
  get front(): Front {
    if (this.#front !== undefined) return this.#front;
    const unstartedCount = ~this.tree.rankOf(NO_EXPIRY, '');
    const first = this.tree.at(unstartedCount);
    return (this.#front = { unstartedCount, first: first && expiringOf(first) });
  }

  /** Yields the first `count` keys, or all. */
  list(count?: number): Iterable<Expiring> {
    return this.tree.range(expiringOf, 0, count);
  }

  move(key: ByteString, from: Expiry, to: Expiry): void {
    if (from === to) return;
    const { tree } = this;
    this.#front = undefined;
    if (from !== NO_EXPIRY) tree.remove(tree.rankOf(from, key));
    if (to !== NO_EXPIRY) tree.insert(~tree.rankOf(to, key), itemOf(key, '', to));
  }
}

function expiringOf({ name, score }: Item): Expiring {
  return { key: name, expiry: score };
}
