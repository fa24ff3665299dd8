/** The Redis records of a file are validated before anything is written. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

import { Input } from '../../../../src/core/files/index.ts';
import { stageImport, writeExport } from '../../../../src/features/transfer/formats/index.ts';
import { suiteDirectory } from '../../../support/temporary-directory.ts';

const directory = suiteDirectory();

async function stage(text: string, prefix?: string) {
  const path = join(directory, 'input');
  writeFileSync(path, text);
  const input = new Input(path, '');
  const options = { format: 'any-json', prefix, readOperation: () => [] } as const;
  return await stageImport(input, options).finally(() => input.close());
}

const linesOf = (records: readonly object[]) =>
  records.map((more) => JSON.stringify({ op: 'redis', db: 0, key: 'k', ...more })).join('\n');
const list = { type: 'list', value: ['a'] };
const stream = (...value: object[]) => ({ type: 'stream', value });
const entry = (id: string) => ({ kind: 'entry', id, fields: ['f', 'v'] });
const group = { kind: 'group', group: 'g', lastId: '0-0' };
const counters = { kind: 'counters', lastId: '9-0', entriesAdded: 9, maxDeletedId: '0-0' };

/** Files that were written in this form must keep importing. */
const FILE = `\
{"op":"redis","db":0,"key":"h","type":"hash","value":[["é",{"base64":"/wA="}]],"ttlMs":5000}
{"op":"redis","db":0,"key":"l","type":"list","part":0,"more":true,"value":["a"]}
{"op":"redis","db":0,"key":"l","type":"list","part":1,"value":["b"],"ttlMs":7}
{"op":"redis","db":2,"key":"s","type":"set","value":["a"]}
{"op":"redis","db":2,"key":"x","type":"stream","value":[{"kind":"group","group":"g","lastId":"1-0","entriesRead":1},{"kind":"consumer","group":"g","consumer":"c"},{"kind":"pending","group":"g","consumer":"c","id":"1-0","deliveredMs":1700000000000,"deliveryCount":2},{"kind":"entry","id":"1-0","fields":["f","v"]},{"kind":"counters","lastId":"2-0","entriesAdded":2,"maxDeletedId":"2-0"}]}
{"op":"redis","db":2,"key":"z","type":"zset","value":[["a","-inf"],["b","1e+300"]]}
{"op":"redis","db":15,"key":{"base64":"/w=="},"type":"string","value":""}
`;

it('writes the records that it has read, byte for byte', async () => {
  const staged = await stage(`${FILE}{"op":"put","key":"native","value":1}`);
  expect(staged.keyCount).toBe(7);
  expect([...writeExport({ records: [], pieces: staged.pieces() }, 'jsonl')].join('')).toBe(FILE);
});

it('puts the prefix before a key, and counts a repeated key once', async () => {
  const staged = await stage(linesOf([list, { ...list, db: 1 }, list]), 'é/');
  expect(staged).toMatchObject({ keyCount: 2, duplicateCount: 1 });
  expect([...staged.pieces()].map(({ key }) => key)).toEqual(Array(2).fill('\xc3\xa9/k'));
});

it('carries values beyond the limit on a native record, and writes zero bytes as base64', async () => {
  const size = 3 * 2 ** 20;
  const zeros = '\0'.repeat(size);
  const text = 'é"'.repeat(size / 3);
  const staged = await stage(
    linesOf([
      { type: 'hash', value: [[text, zeros]] },
      { ...list, key: 'a' },
    ]),
  );
  const hash = { key: 'k', type: 'hash', value: [[text, { base64: 'A'.repeat((size / 3) * 4) }]] };
  const expected = `${linesOf([{ ...list, key: 'a' }, hash])}\n`;
  expect(
    [...writeExport({ records: [], pieces: staged.pieces() }, 'jsonl')].join('') === expected,
  ).toBe(true);
  staged.close();
});

it('allows only a Redis record to be longer than 16 MiB', async () => {
  const value = 'v'.repeat(17 * 2 ** 20);
  const staged = await stage(`[${linesOf([{ type: 'string', value }])}]`);
  expect(staged.keyCount).toBe(1);
  staged.close();
  await expect(stage(linesOf([list, { op: 'put', value }]))).rejects.toThrow(
    'line 2: a JSON value is too large',
  );
});

it.each<[string, ...object[]]>([
  ['"db" of a Redis record must be a whole number from 0 to 15', { ...list, db: 16 }],
  ['"type" of a Redis record must be string, list', { type: 'json', value: '' }],
  ['"ttl" of a Redis record is not known', { ...list, ttl: 5 }],
  ['"value.0" of a Redis record must be a string', { type: 'set', value: [5] }],
  ['must be base64', { type: 'string', value: { base64: '!' } }],
  ['must be base64', { type: 'string', value: { base64: 'A=A=' } }],
  ['"value.0.1" of a Redis record must be a number', { type: 'zset', value: [['a', 'nan']] }],
  ['"value.0.1" of a Redis record must be a number', { type: 'zset', value: [['a', '1e-999']] }],
  ['must be an id', stream(entry('18446744073709551616-0'))],
  ['has no elements', { type: 'hash', value: [] }],
  ['part 1 of the key "k" in database 0 is missing', { ...list, more: true }],
  ['line 2: part 1 of', { ...list, more: true }, { ...list, part: 2 }],
  ['line 1: part 0 of', { ...list, part: 1 }],
  ['has the entry 1-0 out of order', stream(entry('2-0'), entry('1-0'), counters)],
  ['of the kind group after its entries', stream(entry('2-0'), group, counters)],
  ['before its group', stream({ kind: 'consumer', group: 'g', consumer: 'c' }, counters)],
  ['lower than its entries', stream(entry('10-0'), counters)],
  ['does not end with its counters', stream(entry('1-0'))],
])('rejects a file with: %s', async (message, ...records) => {
  await expect(stage(linesOf(records))).rejects.toThrow(message);
});
