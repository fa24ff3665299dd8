/** A seeded log that keeps collections near the sizes at which they change their form. */

import { FLAT_HASH } from '../../../../../src/core/store/kv/redis/collections/hash.ts';
import { itemOf } from '../../../../../src/core/store/kv/redis/collections/leaf.ts';
import { LIST } from '../../../../../src/core/store/kv/redis/collections/list.ts';
import type { Edit, Effect } from '../../../../../src/core/store/kv/redis/model/effect.ts';
import { idOf } from '../../../../../src/core/store/kv/redis/stream/id.ts';
import { Prng } from '../../../../../src/lab/simulator/base/prng.ts';

const TYPES = ['hash', 'expiring', 'set', 'zset', 'list', 'stream'] as const;
type Type = (typeof TYPES)[number];

const SIZES = [0, 100, 127, 128, 128, 129, 129, 159, 160, 161, 511, 512, 513, 1_500];
/** These names have the same hash. */
export const COLLIDING_NAMES = ['c14945', 'c18205'] as const;
const SCORES = [0, -0, 1, 1, Infinity, -Infinity, 1e300];

/** Yields the effects of each entry. */
export function* sizeLimitLog(seed: number, entryCount: number): Generator<Effect[]> {
  const prng = new Prng(`size limits ${seed}`);
  const keys = TYPES.map((type) => new ModelKey(type, prng));
  for (let count = 0; count < entryCount; count++) {
    const effects = [prng.pick(keys), prng.pick(keys)].flatMap((key) => key.nextEffects());
    // The copy shares its structure with the original, whose later edits must not show in it.
    const { type } = prng.pick(keys);
    if (prng.chance(0.1))
      effects.push({ kind: 'copy', db: 0, key: `${type} copy`, fromDb: 0, fromKey: type });
    yield effects;
  }
}

class ModelKey {
  readonly type: Type;
  readonly #prng: Prng;
  /** This is only a guide, because some edits remove by rank or add a name twice. */
  readonly #names: string[] = [];
  #targetSize = 0;
  #isWide = false;
  #nameCount = 0;

  constructor(type: Type, prng: Prng) {
    this.type = type;
    this.#prng = prng;
  }

  nextEffects(): Effect[] {
    const prng = this.#prng;
    if (this.#targetSize === 0 || prng.chance(0.08)) {
      this.#targetSize = prng.pick(SIZES);
      this.#isWide = prng.chance(0.3);
    }
    const swing = prng.pick([1, 1, 2, 20]);
    const change = this.#targetSize + prng.int(-swing, swing) - this.#names.length;
    const edits = change > 0 ? this.#grow(change) : this.#shrink(-change);
    return edits.map((edit) => ({ kind: 'edit', db: 0, key: this.type, edit }));
  }

  #grow(count: number): Edit[] {
    const [prng, names] = [this.#prng, this.#names];
    const oldSize = names.length;
    const added = Array.from({ length: count }, () => this.#newName());
    names.push(...added);
    if (this.type === 'stream') return this.#deliver(added);
    if (this.type === 'list') return this.#push(added, oldSize);
    const put = [...added, ...added.filter(() => prng.chance(0.3)).map(() => prng.pick(names))];
    if (this.type === 'set') return put.map((member) => ({ kind: 'setAdd', member }));
    if (this.type === 'zset') {
      const scoreOf = () => (prng.chance(0.3) ? prng.pick(SCORES) : prng.int(-999, 999) / 7);
      return put.map((member) => ({ kind: 'zsetPut', member, score: scoreOf() }));
    }
    const items = put.map((field) => itemOf(field, this.#padded(`${prng.int(0, 99)}`)));
    if (this.type === 'hash' && prng.chance(0.3) && !this.#isWide)
      return items.map((item) => ({ kind: 'hashPutAll', value: FLAT_HASH.encode(item) }));
    return items.map(({ name: field, value }): Edit => {
      if (this.type === 'hash' || prng.chance(0.01)) return { kind: 'hashPut', field, value };
      return { kind: 'hashPutExpiring', field, value, expiry: prng.int(1, 9e3), unixMs: undefined };
    });
  }

  #shrink(count: number): Edit[] {
    const [prng, names] = [this.#prng, this.#names];
    const removedCount = Math.min(count, names.length);
    const at = prng.int(0, names.length - removedCount);
    const removed = names.splice(at, removedCount);
    if (this.type === 'list') return [{ kind: 'listRemove', at, count }];
    if (this.type === 'stream') {
      return removed.map((name) => ({
        kind: 'pendingRemove',
        group: 'g',
        id: idOf(Number(name), 0),
      }));
    }
    if (this.type === 'zset' && prng.chance(0.3)) {
      // A copy of the key keeps the result, and the removals by name then repair the guide.
      const range: Edit = { kind: 'zsetRemoveRange', rank: at, count };
      const puts = names.map((member, score): Edit => ({ kind: 'zsetPut', member, score }));
      const removals = removed.map((member): Edit => ({ kind: 'zsetRemove', member }));
      return prng.chance(0.5) ? [range, ...removals, ...puts] : [range];
    }
    return [...removed, 'missing'].map((name): Edit => {
      if (this.type === 'set') return { kind: 'setRemove', member: name };
      return this.type === 'zset'
        ? { kind: 'zsetRemove', member: name }
        : { kind: 'hashRemove', field: name };
    });
  }

  #push(values: readonly string[], oldSize: number): Edit[] {
    if (this.#isWide)
      return values.map((value, at) => ({ kind: 'listInsert', at: oldSize + at, value }));
    const size = this.#prng.pick([3, 32, 128]);
    return Array.from({ length: Math.ceil(values.length / size) }, (_, at) => {
      const items = values.slice(at * size, (at + 1) * size).map((value) => itemOf(value));
      return { kind: 'listAppend', value: items.map((item) => LIST.encode(item)).join('') };
    });
  }

  #deliver(names: readonly string[]): Edit[] {
    const [group, consumer] = ['g', this.#prng.pick(['a', 'b'])];
    // Some of the earlier ids are still pending, perhaps for the other consumer.
    const shift = this.#prng.pick([0, 0, Math.min(9, Number(names[0]))]);
    return [
      { kind: 'groupPut', group, lastId: idOf(0, 0), readCount: undefined },
      { kind: 'consumerPut', group, consumer, seenMs: 1 },
      ...names.map((name, deliveredMs): Edit => {
        const id = idOf(Number(name) - shift, 0);
        return { kind: 'pendingPut', group, consumer, id, deliveredMs, deliveryCount: 1 };
      }),
    ];
  }

  #newName(): string {
    const name = `${++this.#nameCount}`;
    if (this.type === 'stream') return name;
    const twin = COLLIDING_NAMES.find((each) => !this.#names.includes(each));
    if (twin !== undefined && this.#prng.chance(0.02)) return twin;
    return this.#padded(this.#prng.pick(['', '-', '\xe9']) + name);
  }

  #padded(text: string): string {
    if (!this.#isWide) return text;
    return text.padEnd(this.#prng.chance(0.02) ? this.#prng.pick([97, 1_025, 13_000]) : 45, '.');
  }
}
