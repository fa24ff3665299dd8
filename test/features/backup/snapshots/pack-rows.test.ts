/** A new cluster does not inherit the rows that a past peak of keys has left. */

import { expect, it, onTestFinished, vi } from 'vitest';

import { NO_EXPIRY } from '../../../../src/core/store/kv/model/expiry.ts';
import type { Value } from '../../../../src/core/store/kv/model/value.ts';
import { Store } from '../../../../src/core/store/kv/store.ts';
import { KeyTable } from '../../../../src/core/store/kv/table/key-table.ts';
import { decodeChunk, SnapshotEncoder } from '../../../../src/core/store/wire/snapshot-codec.ts';
import { packedParts } from '../../../../src/features/backup/snapshots/pack-rows.ts';
import type { StatePart } from '../../../../src/features/backup/snapshots/state-source.ts';
import { CLUSTER_ID } from '../../../support/state-files.ts';

/** More rows than one page of the store holds. */
const PEAK = 150_000;

const keyOf = (at: number): string => (at % 7 === 0 ? `a key outside its record ${at}` : `k${at}`);

/** Creates the keys for which `isCreated` holds, and then deletes those for which `stays` does not. */
function storeWith(stays: (at: number) => boolean, isCreated = (_: number) => true) {
  const store = new Store();
  for (let at = 0; at < PEAK; at++) {
    if (!isCreated(at)) continue;
    const value: Value =
      at % 11 === 0 ? { kind: 'text', value: `text ${at}` } : { kind: 'u64', value: BigInt(at) };
    const lifetime = at % 5 === 0 ? { expiry: 1 + at, unixMs: 2 + at } : { expiry: NO_EXPIRY };
    store.setWithLifetime(keyOf(at), value, 1 + at, lifetime);
  }
  for (let at = 0; at < PEAK; at++) if (!stays(at)) store.remove(keyOf(at), PEAK);
  return store;
}

const HEAD = {
  kind: 'head',
  clusterId: CLUSTER_ID,
  loggedBytes: 0,
  sessionLimit: 8,
  oneShotLimit: 8,
  evictedIdx: -1,
  configuration: undefined,
  coordination: { level: 8, nowMs: 0, wallMs: 0, quotaBytes: undefined },
} as const;

function sourceOf({ rows }: Store) {
  return {
    *parts(): Generator<StatePart> {
      yield { ...HEAD, rowCount: rows.rowCount, firstFreeRow: rows.firstFreeRow };
      const frozen = rows.freeze();
      for (let part; (part = frozen.next()) !== undefined;) yield part;
      frozen.thaw();
    },
  };
}

/** Loads the parts through their encoding, as a node does. */
function load(parts: Iterable<StatePart>) {
  const [store, encoder] = [new Store(), new SnapshotEncoder(1)];
  let sizeBytes = 0;
  for (const part of parts) {
    const chunk = encoder.encode(part).slice();
    const decoded = decodeChunk(chunk);
    if (!decoded.ok) throw new Error('a part does not decode');
    if (decoded.value.kind === 'head') store.expect(decoded.value);
    if (decoded.value.kind === 'rows') store.load(decoded.value);
    sizeBytes += chunk.length;
  }
  return { store, sizeBytes };
}

function rowsOf(store: Store): string {
  const lines = Array.from({ length: store.rows.rowCount }, (_, row) => {
    const key = store.rows.keyOf(row)!;
    const { value, version } = store.get(key)!;
    return [key, String(value.value), version, store.expiryOf(key), store.unixTimeOf(key)].join();
  });
  return lines.join('\n');
}

it.each([
  ['no key', () => false],
  ['100 keys', (at: number) => at % 1_500 === 1_499 || at === 77],
  ['nearly all keys', (at: number) => at % 13 !== 0],
])('gives %s the rows of a store that never had others', (_, stays) => {
  const packed = load(packedParts(sourceOf(storeWith(stays))));
  const young = load(sourceOf(storeWith(stays, stays)).parts());
  expect(rowsOf(packed.store) === rowsOf(young.store)).toBe(true);
  expect(packed.store.rows.firstFreeRow).toBe(-1);
  expect(packed.sizeBytes).toBeLessThan(1.1 * young.sizeBytes + 5_000);
});

it.each([
  ['few keys', (at: number) => at % 1_500 === 0, false],
  ['many keys after many free rows', (at: number) => at >= PEAK / 2, true],
])(
  'a node that loads %s keeps their rows, and sizes its table for them',
  (_, stays, isReserved) => {
    const old = storeWith(stays);
    const reserve = vi.spyOn(KeyTable.prototype, 'reserve');
    onTestFinished(() => reserve.mockRestore());
    const { store } = load(sourceOf(old).parts());
    expect(reserve.mock.calls.map(([count]) => count)).toEqual(isReserved ? [PEAK / 2] : []);
    expect([store.size, store.rows.rowCount]).toEqual([old.size, PEAK]);
    const isFound = (at: number) => store.has(keyOf(at)) === stays(at);
    expect(Array.from({ length: PEAK }, (__, at) => at).every(isFound)).toBe(true);
  },
);
