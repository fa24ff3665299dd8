/** A response of `POST /api/keys` with ordinary, long and unprintable keys and values. */

import type { KeyListing, KeyRow, ValuePreview } from '../../src/core/dashboard/key-listing.js';

export const MARKUP = '<img src=x onerror="document.title=1">';

function row(key: string, value: Partial<ValuePreview>, version: number, ttlMs?: number): KeyRow {
  const whole = { kind: 'text', text: '', isTruncated: false, sizeBytes: 8, ...value } as const;
  return { key, value: whole, version, ttlMs };
}

export const LISTING: KeyListing = {
  keys: [
    row('counter', { kind: 'u64', text: '5' }, 12),
    row(
      'image',
      { kind: 'bytes', text: 'ab'.repeat(32), isTruncated: true, sizeBytes: 48_000 },
      90,
    ),
    row(
      `long/${'k'.repeat(150)}`,
      { text: 'v'.repeat(200), isTruncated: true, sizeBytes: 1e6 },
      91,
    ),
    row('report\u202efdp.exe', { text: 'one\ntwo\0' }, 92, 4_000_000),
    row('session/ada', { text: '5' }, 1_204, 30_000),
    row(MARKUP, { text: MARKUP }, 93),
  ],
  next: MARKUP,
  locks: [
    {
      name: 'nightly-report',
      limit: 1,
      tickets: [
        { id: 1_100, label: 'worker-1', fence: 1_180, timeLeftMs: 9_000 },
        { id: 1_150, label: '', fence: undefined, timeLeftMs: 6_000 },
      ],
      holderCount: 1,
      waiterCount: 7,
      isPartial: false,
    },
  ],
  hasMoreLocks: false,
};
