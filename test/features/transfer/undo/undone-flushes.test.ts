import { expect, it } from 'vitest';

import type { DatabaseChange } from '../../../../src/features/backup/archive/index.ts';
import { markFlush } from '../../../../src/features/transfer/undo/index.ts';

const PLACE = { history: 1, timeMs: 0 };

/** Without `before`, the replacement is an import. */
function replaced(
  index: number,
  before?: number,
  { db = 0, prefix = '', empty = [] as number[] } = {},
): DatabaseChange {
  const undo = before === undefined ? undefined : { history: 1, index: before };
  const plan = JSON.stringify({
    command: '',
    selection: { databases: [db, ...empty], prefix, isNativeOnly: false },
    undo,
  });
  return { ...PLACE, index, db, change: 'replaced', replacement: { id: String(index), plan } };
}

it.each<[string, DatabaseChange[], string[]]>([
  ['its own undo', [replaced(20, 10)], ['0 by 20']],
  ['the undo of an earlier flush or time', [replaced(20, 5)], ['0 by 20']],
  ['the undo of a later flush', [replaced(20, 15)], []],
  ['the undo of another of its databases', [replaced(20, 10, { db: 1 })], ['1 by 20']],
  ['the undo of only a prefix', [replaced(20, 10, { prefix: 'a' })], []],
  [
    'its undo, when all keys of one database had expired',
    [replaced(20, 10, { empty: [1] })],
    ['0 by 20', '1 by 20'],
  ],
  ['an import', [replaced(20)], []],
  ['its undo, and the import that takes it back', [replaced(20, 10), replaced(30)], []],
  [
    'its undo, and an import under a prefix',
    [replaced(20, 10), replaced(30, undefined, { prefix: 'a' })],
    ['0 by 20'],
  ],
  ['its undo, and an undo to before that', [replaced(20, 10), replaced(30, 15)], []],
  ['its undo, and an undo to after that', [replaced(20, 10), replaced(30, 25)], ['0 by 20']],
  [
    'its undo, an import, and the undo of that',
    [replaced(20, 10), replaced(30), replaced(40, 25)],
    ['0 by 20'],
  ],
])('knows whether a flush is undone after %s (Y43)', (_, changes, expected) => {
  const { undone } = markFlush({ ...PLACE, index: 10, databases: [0, 1] }, changes);
  expect(Array.from(undone, ([db, { id }]) => `${db} by ${id}`)).toEqual(expected);
});
