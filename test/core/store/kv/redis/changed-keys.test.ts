/** A database passes changed keys to its directory late, which no reader may notice. */

import { expect, it } from 'vitest';

import { Database } from '../../../../../src/core/store/kv/redis/database.ts';
import type { StoredKey } from '../../../../../src/core/store/kv/redis/directory/key-directory.ts';
import type { RedisEntry } from '../../../../../src/core/store/kv/redis/directory/record.ts';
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
