import { describe, expect, it } from 'vitest';

import type { Effect } from '../../../src/core/store/kv/redis/model/effect.ts';
import { EvictionCheck } from '../../../src/lab/simulator/invariants/eviction.ts';

const EVICTION: Effect = { kind: 'drop', db: 1, key: 'page', isExpired: false, isEvicted: true };
const DELETE: Effect = { kind: 'drop', db: 0, key: 'list', isExpired: false };

/** Checks a client's entry, after database 1 has become a cache. */
function checkEntry(...effects: Effect[]) {
  const check = new EvictionCheck(() => undefined);
  const eviction = { policy: 'allkeys-lru', db: 1, keepsQuota: true } as const;
  check.onFolded(1, { kind: 'setQuota', quotaBytes: undefined, eviction }, []);
  check.onFolded(2, { kind: 'redis', batch: new Uint8Array() }, effects);
}

describe('the invariant of eviction', () => {
  it('accepts an eviction for a push that the entry omits, because it deletes the list later', () => {
    expect(() => checkEntry(EVICTION, DELETE)).not.toThrow();
  });

  it.each([
    ['alone', [EVICTION]],
    ['after a delete', [DELETE, EVICTION]],
    ['before another eviction', [EVICTION, { ...EVICTION, key: 'other' }]],
    ['before an expiry', [EVICTION, { ...DELETE, isExpired: true }]],
  ])('reports an eviction %s', (_, effects) => {
    expect(() => checkEntry(...effects)).toThrow('although nothing was stored');
  });
});
