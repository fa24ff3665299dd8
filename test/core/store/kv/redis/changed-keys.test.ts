/** A database passes changed keys to its directory late, which no reader may notice. */

import { expect, it } from 'vitest';

import { FLAT_HASH } from '../../../../../src/core/store/kv/redis/collections/hash.ts';
import { itemOf } from '../../../../../src/core/store/kv/redis/collections/leaf.ts';
import { LIST } from '../../../../../src/core/store/kv/redis/collections/list.ts';
import { Database } from '../../../../../src/core/store/kv/redis/database.ts';
import type { StoredKey } from '../../../../../src/core/store/kv/redis/directory/key-directory.ts';
import type { RedisEntry } from '../../../../../src/core/store/kv/redis/directory/record.ts';
import type { Edit } from '../../../../../src/core/store/kv/redis/model/effect.ts';
import { Prng } from '../../../../../src/lab/simulator/base/prng.ts';

function textOf(key: StoredKey | RedisEntry | undefined): string | undefined {
  if (key === undefined) return undefined;
  if (key instanceof Uint8Array) return Buffer.from(key).toString('latin1');
  const { value, expiry } = key;
  if (typeof value !== 'string' && !('rebuild' in value)) throw new Error('unexpected long string');
  return `${expiry} ${typeof value === 'string' ? value : JSON.stringify([...value.rebuild()])}`;
}

function anyChange(prng: Prng, key: string): (database: Database) => unknown {
  const value = `${prng.int(0, 999)}`.padEnd(prng.chance(0.02) ? 13_000 : 0);
  const lifetime = { expiry: prng.pick([0, -5, 70]) };
  const push = (database: Database) => database.edit(key, [{ kind: 'listInsert', at: 0, value }]);
  return prng.pick<(database: Database) => unknown>([
    push,
    push,
    push,
    (database) => database.edit(key, [{ kind: 'listRemove', at: 0, count: 1 }]),
    (database) => database.put(key, value, lifetime),
    (database) => database.setLifetime(key, lifetime),
    (database) => database.remove(key),
    (database) => database.startTtls(100),
    (database) => textOf(database.get(key)),
  ]);
}

it.each([3, 64, 65, 400])(
  'D38: lookups, sums and snapshots of %i keys do not depend on when the directory was read',
  (keyCount) => {
    const prng = new Prng(keyCount);
    const [late, eager] = [new Database(), new Database()];
    for (let round = 0; round < 12; round++) {
      const frozen = late.freeze();
      const expected = Array.from(eager.storedKeys(), textOf);
      for (let step = 0; step < 500; step++) {
        const change = anyChange(prng, `key ${prng.int(1, keyCount)}`);
        expect(change(late)).toBe(change(eager));
        eager.page(0, 1);
      }
      expect([late.size, late.sizes]).toEqual([eager.size, eager.sizes]);
      if (round % 2 === 0) expect(late.page(0, keyCount)).toEqual(eager.page(0, keyCount));
      expect(Array.from(frozen, textOf)).toEqual(expected);
    }
  },
);

it.each([1, 2, 3])('a key from one leaf equals one from single edits, with the seed %i', (seed) => {
  const prng = new Prng(seed);
  const [packed, single] = [new Database(), new Database()];
  for (let round = 0; round < 4; round++) {
    const frozen = packed.freeze();
    const expected = Array.from(single.storedKeys(), textOf);
    for (let step = 0; step < 300; step++) {
      const isHash = prng.chance(0.5);
      const key = `key ${prng.int(1, 300)}`.padEnd(prng.pick([0, 0, 0, 1_024, 1_025]));
      const items = Array.from({ length: prng.pick([1, 5, 128]) }, (_, at) =>
        itemOf(`${prng.chance(0.1) ? 0 : at}`.padEnd(at === 1 ? 2_000 : 0), isHash ? `${at}` : ''),
      );
      const value = items.map((item) => (isHash ? FLAT_HASH : LIST).encode(item)).join('');
      const old = single.get(key)?.value;
      const size = typeof old === 'object' && old.type === 'list' ? old.size : 0;
      const edits = items.map(({ name, value }, at): Edit => {
        return isHash
          ? { kind: 'hashPut', field: name, value }
          : { kind: 'listInsert', at: size + at, value: name };
      });
      const hadKey = packed.edit(key, [{ kind: isHash ? 'hashPutAll' : 'listAppend', value }]);
      expect(hadKey).toBe(single.edit(key, edits));
      const change = anyChange(prng, `key ${prng.int(1, 300)}`);
      expect(change(packed)).toBe(change(single));
    }
    const viewOf = (database: Database) => [
      database.size,
      database.sizes,
      database.queuePage(0, Infinity),
      Array.from(database.storedKeys(), textOf),
    ];
    expect(viewOf(packed)).toEqual(viewOf(single));
    expect(Array.from(frozen, textOf)).toEqual(expected);
  }
});
