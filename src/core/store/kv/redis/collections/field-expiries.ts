/**
 * The expiries of the fields of one hash.
 *
 * Any number of fields end in one step, which only notes a time. An ended field is hidden from then
 * on, and clock entries remove it later (G59).
 */

import type { ByteString } from '../../../../base/codec/byte-string.ts';
import { ENDLESS, isDue, NO_EXPIRY, type Expiry, type Lifetime } from '../../model/expiry.ts';
import { itemOf, LeafFormat, MAX_LOOSE_SIZE, type Item } from './leaf.ts';
import { hashOfName, indexOfItems, MAX_FLAT_SIZE, nameOf } from './name-index.ts';
import { PackedTree } from './packed-tree.ts';

/** The score of an item is its expiry, and the value has the digits of its Unix time, if any. */
const BY_EXPIRY = new LeafFormat({ hasValue: true, hasScore: true });
const BY_NAME = new LeafFormat({ hasValue: true, hasScore: true, hasHash: true });

export class FieldExpiries {
  /** TTLs that have not started are negative, and so come first. The ended fields follow them. */
  readonly #byExpiry: PackedTree;
  /** A few fields need no index. */
  #byName: PackedTree | undefined;
  #endedBeforeMs = 0;
  #endedCount = 0;

  constructor(byExpiry = new PackedTree(BY_EXPIRY)) {
    this.#byExpiry = byExpiry;
  }

  static ofLeaf(leaf: ByteString): FieldExpiries {
    return new FieldExpiries(new PackedTree(BY_EXPIRY, BY_EXPIRY.measure(leaf)));
  }

  /** The packed form, unless there are many fields or ended ones. */
  get leaf(): ByteString | undefined {
    return this.#endedCount === 0 ? this.#byExpiry.small?.leaf : undefined;
  }

  /** The number of fields with an expiry, including the ended ones. */
  get size(): number {
    return this.#byExpiry.size;
  }

  get contentBytes(): number {
    return this.#byExpiry.contentBytes;
  }

  get endedCount(): number {
    return this.#endedCount;
  }

  /** The fields with an earlier deadline have ended. This is 0 if there are none. */
  get endedBeforeMs(): number {
    return this.#endedBeforeMs;
  }

  /** The lowest expiry, which says when a clock entry has work to do. */
  get lowest(): Expiry {
    return this.#byExpiry.at(0)!.score;
  }

  /** The earliest deadline of a field that has not ended. */
  get nextDeadline(): Expiry {
    return this.#byExpiry.at(this.#countBelow(this.#endedBeforeMs))?.score ?? NO_EXPIRY;
  }

  fork(): FieldExpiries {
    const fork = new FieldExpiries(this.#byExpiry.fork());
    fork.#byName = this.#byName?.fork();
    fork.#endedBeforeMs = this.#endedBeforeMs;
    fork.#endedCount = this.#endedCount;
    return fork;
  }

  get(field: ByteString): Lifetime {
    const item = (this.#byName ?? this.#byExpiry).at(this.#find(field));
    return item === undefined ? ENDLESS : lifetimeOf(item);
  }

  hasEnded(field: ByteString): boolean {
    return this.#endedCount > 0 && isDue(this.get(field).expiry, this.#endedBeforeMs);
  }

  /** Returns up to `count` fields whose TTLs have not started. */
  unstarted(count: number): (readonly [ByteString, Lifetime])[] {
    const to = Math.min(count, this.#countBelow(NO_EXPIRY));
    return [...this.#byExpiry.range((item) => [item.name, lifetimeOf(item)] as const, 0, to)];
  }

  /** Returns up to `count` ended fields. */
  ended(count: number): ByteString[] {
    const from = this.#countBelow(NO_EXPIRY);
    return [...this.#byExpiry.range(nameOf, from, from + Math.min(count, this.#endedCount))];
  }

  set(field: ByteString, { expiry, unixMs }: Lifetime): void {
    const [byExpiry, byName] = [this.#byExpiry, this.#byName];
    const at = this.#find(field);
    if (at >= 0) {
      const { score } = (byName ?? byExpiry).at(at)!;
      byExpiry.remove(byName === undefined ? at : byExpiry.rankOf(score, field));
      if (isDue(score, this.#endedBeforeMs) && --this.#endedCount === 0) this.#endedBeforeMs = 0;
    }
    if (expiry !== NO_EXPIRY) {
      // An earlier leader's clock may have been ahead of the log time. It must not end a new field.
      const score = expiry < 0 ? expiry : Math.max(expiry, this.#endedBeforeMs);
      const item = itemOf(field, String(unixMs ?? ''), score, hashOfName(field));
      byExpiry.insert(~byExpiry.rankOf(score, field), item);
      if (at >= 0) byName?.replace(at, item);
      else byName?.insert(~at, item);
    } else if (at >= 0) byName?.remove(at);
    if (this.size <= MAX_FLAT_SIZE) this.#byName = undefined;
    else if (this.size > MAX_LOOSE_SIZE) this.#byName ??= indexOfItems(BY_NAME, byExpiry.items());
  }

  endBefore(logMs: number): void {
    if (!isDue(this.nextDeadline, logMs)) return;
    this.#endedBeforeMs = logMs;
    this.#endedCount = this.#countBelow(logMs) - this.#countBelow(NO_EXPIRY);
  }

  /** Returns the rank in the index if there is one, or else in the order of expiries. */
  #find(field: ByteString): number {
    return this.#byName?.rankOf(hashOfName(field), field) ?? this.#byExpiry.indexOf(field);
  }

  #countBelow(expiry: Expiry): number {
    const rank = this.#byExpiry.rankOf(expiry, '');
    return rank < 0 ? ~rank : rank;
  }
}

function lifetimeOf({ score, value }: Item): Lifetime {
  return { expiry: score, unixMs: value === '' ? undefined : Number(value) };
}
