/** A response of `POST /api/keys` with ordinary, long and unprintable keys and values. */

import type {
  KeyListing,
  KeyRow,
  RedisRow,
  ValuePreview,
} from '../../src/lab/dashboard/key-listing.ts';

export const MARKUP = '<img src=x onerror="document.title=1">';

function row(key: string, value: Partial<ValuePreview>, version: number, ttlMs?: number): KeyRow {
  const whole = { kind: 'text', text: '', isTruncated: false, sizeBytes: 8, ...value } as const;
  return { key, value: whole, version, ttlMs };
}

const text = (value: string): ValuePreview => row('', { text: value }, 0).value;

function redisRow(
  key: string,
  type: RedisRow['type'],
  length: number,
  ...elements: string[][]
): RedisRow {
  const previews = elements.map((element) => element.map(text));
  const hasMore = length > elements.length;
  return {
    db: 2,
    key: text(key),
    exactKey: key,
    type,
    length,
    elements: previews,
    hasMore,
    ttlMs: undefined,
  };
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
  redis: {
    keys: [
      redisRow('bull:mail:events', 'stream', 10_042, ['1700000000000-0'], ['event', 'added']),
      { ...redisRow('scores', 'zset', 1, ['ada', '1.5']), ttlMs: 30_000 },
      redisRow('user\u202e:1', 'hash', 12, ['name', MARKUP], ['note', 'one\ntwo']),
    ],
    next: { db: 2, cursor: 0, skip: 3 },
  },
};
