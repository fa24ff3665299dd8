import { Readable } from 'node:stream';
import { expect, it } from 'vitest';

import type { Client } from '../../../../src/core/client/index.ts';
import { KeyTally } from '../../../../src/features/transfer/import/compare.ts';
import { predictPause } from '../../../../src/features/transfer/import/exchange-pause.ts';

it.each([
  { level: 8 },
  { level: 7, cause: 'level' },
  { level: 7, db: 1 },
  { level: 8, count: 40_000, text: 'five' },
  { level: 8, count: 40_000, text: '5', cause: 'kinds' },
  { level: 8, prefix: 'session:', db: 1, cause: 'part' },
  { level: 7, prefix: 'session:', count: 100 },
  { level: 8, skipped: [{ db: 0, key: 'k' }], cause: 'part' },
  { level: 8, skipped: [{ db: 1, key: 'k' }] },
])('a long wait is predicted only if many keys move singly: %j', async (given) => {
  const { level, db = 0, prefix = '', count = 20_000, skipped = [], text = '', cause } = given;
  const client = { send: () => Promise.resolve({ json: JSON.stringify({ store: { level } }) }) };
  const data = {
    scope: { databases: [0, 1], prefix, isNativeOnly: false },
    skippedKeys: () => skipped,
    read: () =>
      Readable.from([
        Array.from({ length: count }, () => ({ key: 'k', value: { kind: 'text', value: text } })),
      ]) as never,
  };
  const tallies = { add: new KeyTally(), existing: new KeyTally(), remove: new KeyTally() };
  for (let at = 0; at < count; at++) tallies.existing.add({ db, key: `session:${at}` });
  expect(await predictPause(client as unknown as Client, data, tallies, {})).toBe(cause);
});
