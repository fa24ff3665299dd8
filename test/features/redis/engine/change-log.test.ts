/** The change log tells EXEC whether a watched key has changed (G15). */

import { expect, test } from 'vitest';

import { ChangeLog } from '../../../../src/features/redis/engine/execution/change-log.ts';

const UNLIMITED = { charge: () => undefined, allocate: () => undefined };

function hasChanged(log: ChangeLog, db: number, key: string, sinceIdx: number): boolean {
  return log.hasChanged([{ db, key, sinceIdx, existed: true, existsNow: true }], [], UNLIMITED);
}

test('repeated changes of one key in one entry do not displace older records', () => {
  const log = new ChangeLog(0, 2);
  log.addKey(1, 0, 'first');
  for (let count = 0; count < 10; count++) log.addKey(2, 0, 'second');

  expect(hasChanged(log, 0, 'first', 1)).toBe(true);
  expect(hasChanged(log, 0, 'second', 2)).toBe(true);
  expect(hasChanged(log, 0, 'untouched', 1)).toBe(false);
});

test('the same key is recorded again in a later entry, and in another database', () => {
  const log = new ChangeLog(0, 8);
  log.addKey(1, 0, 'key');
  log.addKey(2, 0, 'key');
  log.addKey(2, 1, 'key');

  expect(hasChanged(log, 0, 'key', 2)).toBe(true);
  expect(hasChanged(log, 1, 'key', 2)).toBe(true);
  expect(hasChanged(log, 0, 'key', 3)).toBe(false);
});
