/** The key browser's tables count TTLs down, and make invisible characters visible. */

import { h } from 'preact';
import { expect, it } from 'vitest';

import { countdownText } from '../../../src/lab/page/draw/format.ts';
import { escapeInvisible, UserText } from '../../../src/lab/page/draw/user-text.tsx';
import { jsonLines } from '../../../src/lab/page/keys/json-lines.ts';
import { KeyTable, LockTable } from '../../../src/lab/page/keys/key-tables.tsx';
import { LISTING } from '../../support/made-up-keys.ts';
import { markupOf, textOf } from '../../support/markup.ts';

const PROPS = {
  listing: LISTING,
  query: { prefix: '' },
  elapsedMs: 2_000,
  linkOf: () => '',
};

it('indents JSON without changing a number, a string or the order of the keys', () => {
  expect(jsonLines('{"b":12345678901234567890, "1":["\\",{",{}]}')).toEqual([
    '{',
    '  "b": 12345678901234567890,',
    '  "1": [',
    '    "\\",{",',
    '    {}',
    '  ]',
    '}',
  ]);
  expect(jsonLines('{"cut":')).toEqual(['{"cut":']);
});

it('breaks the lines of a stack trace, but of no other text', () => {
  const trace = 'Error: C:\\new\n    at run (a.js:1)';
  expect(jsonLines(JSON.stringify([trace]))).toEqual([
    '[',
    '  "Error: C:\\\\new',
    '      at run (a.js:1)"',
    ']',
  ]);
  expect(jsonLines(trace)).toEqual(trace.split('\n'));
  expect([jsonLines('a\nb'), jsonLines('["a\\nb"]')[1]]).toEqual([['a\nb'], '  "a\\nb"']);
});

it('subtracts the age of the listing from every TTL', () => {
  const text = textOf(h(KeyTable, PROPS)).join(' | ');
  expect(text).toContain('counter | 5 | string | version 12 | never');
  expect(text).toContain('session/ada | "5" | string | version 1204 | 28 s');
});

it('shows a Redis key with its database, type and first elements', () => {
  const text = textOf(h(KeyTable, PROPS)).join(' ');
  expect(text).toMatch(/scores database 2 "ada" ?: +1.5 +1 element zset 28 s/);
  expect(text).toMatch(/1700000000000-0 ?, +"event" ?: +"added" +… +10,042 entries stream never/);
  expect(text).toContain('\\u202e');
});

it('sorts the strings and the collections of a database into one table', () => {
  const keys = LISTING.redis!.keys.map((row) => ({ ...row, db: 0 }));
  const table = h(KeyTable, {
    ...PROPS,
    listing: { ...LISTING, redis: { keys, next: undefined } },
  });
  expect(markupOf(table).match(/<table/g)).toHaveLength(1);
  expect(textOf(table).join(' ')).toMatch(/bull:mail:events.*counter.*scores.*session\/ada/s);
});

it('shows the holder with its fence, and the waiters in order', () => {
  expect(textOf(h(LockTable, PROPS)).slice(4, 14)).toEqual([
    'nightly-report',
    'held, 7 waiting, 2 shown',
    'holder',
    'worker-1',
    '1180',
    '7 s',
    'waiter',
    '(no label)',
    '4 s',
  ]);
});

it('says that no lock is held', () => {
  const table = h(LockTable, { ...PROPS, listing: { ...LISTING, locks: [] } });
  expect(textOf(table).join('')).toBe('No locks are held.');
});

it('escapes control, bidirectional and zero-width characters, and no others', () => {
  expect(escapeInvisible('a\n\0\u007f\u202e\u2066\u200b\u2028\u{e0041} é😀א')).toBe(
    'a\\n\\u0000\\u007f\\u202e\\u2066\\u200b\\u2028\\u{e0041} é😀א',
  );
  expect(markupOf(h(UserText, { text: '\\n\n' }))).toBe('<bdi dir="ltr">\\n<mark>\\n</mark></bdi>');
});

it.each([
  ['a Persian word', 'می\u200cخواهم'],
  ['a Persian word with a vowel sign before the joint', 'خانهٔ\u200cما'],
  ['a Sinhala conjunct', 'ශ්\u200dරී'],
  ['a family', '👨\u200d👩\u200d👧'],
  ['an emoji with a skin tone', '👩🏽\u200d💻'],
  ['the flag of Scotland', '🏴\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}'],
])('keeps the invisible characters that spell %s', (_, text) => {
  expect(markupOf(h(UserText, { text }))).toBe(`<bdi dir="ltr">${text}</bdi>`);
});

it.each([
  'ad\u200cmin',
  'ad\u200dmin',
  '1\u200d2',
  'می\u200c',
  '\u200cمی',
  'می\u200c\u200cخ',
  'می\u202eخ',
  '😀\u200d😀',
  '🏴\u{e0041}\u{e007f}',
])('escapes the invisible characters of %j, which spell nothing', (text) => {
  expect(escapeInvisible(text)).not.toMatch(/\p{Cf}/u);
});

it.each([
  [-300, '0 s'],
  [1, '1 s'],
  [59_001, '1 min 0 s'],
  [3_725_000, '1 h 2 min'],
  [90_000_000, '1 d 1 h'],
])('a remaining time of %i ms is %s', (remainingMs, text) => {
  expect(countdownText(remainingMs)).toBe(text);
});
