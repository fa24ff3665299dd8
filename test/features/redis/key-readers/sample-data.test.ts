/** The comparison that the import tests rely on notices a wrong TTL. */

import { expect, it } from 'vitest';

import { firstDifference, type DumpedKey } from './sample-data.ts';

const HOUR_MS = 3_600_000;
const TTL_MS = 24 * HOUR_MS;

const dumpAt = (atMs: number, ttlMs: number, ...deliveries: number[]): DumpedKey[] => [
  { line: 'key', ttlMs, askedAtMs: atMs, answeredAtMs: atMs + 10, deliveries },
];

it.each([TTL_MS, TTL_MS - 5_000])('a copy that is read 5 s later may have a TTL of %d', (ttlMs) => {
  expect(firstDifference(dumpAt(5_000, ttlMs), dumpAt(0, TTL_MS))).toBeUndefined();
});

it.each([TTL_MS + 11 * HOUR_MS, TTL_MS - 11 * HOUR_MS, TTL_MS + 1_000, TTL_MS - 6_000, -1])(
  'a copy that is read 5 s later may not have a TTL of %d',
  (ttlMs) => {
    expect(firstDifference(dumpAt(5_000, ttlMs), dumpAt(0, TTL_MS))).toContain('has a TTL');
  },
);

it('a missing key, an extra key and an extra TTL are differences', () => {
  expect(firstDifference([], dumpAt(0, -1))).toBe('nothing instead of key');
  expect(firstDifference(dumpAt(0, -1), [])).toBe('key is extra');
  expect(firstDifference(dumpAt(0, 1), dumpAt(0, -1))).toContain('has a TTL');
});

it('a pending entry keeps the time of its delivery', () => {
  expect(firstDifference(dumpAt(5_000, -1, 20), dumpAt(0, -1, 0))).toBeUndefined();
  expect(firstDifference(dumpAt(5_000, -1, HOUR_MS), dumpAt(0, -1, 0))).toContain('delivery');
});
