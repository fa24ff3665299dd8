/** An export keeps its deadlines, and shows whether it is whole. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

import { recordsOfLine } from '../../../../src/features/transfer/cli/import-lines.ts';
import { Input } from '../../../../src/core/files/index.ts';
import { stageImport, writeExport } from '../../../../src/features/transfer/formats/index.ts';
import type { StageOptions } from '../../../../src/features/transfer/formats/stage-import.ts';
import type { KeyPiece } from '../../../../src/features/redis/key-readers/index.ts';
import { suiteDirectory } from '../../../support/temporary-directory.ts';

const NOW_MS = 1_800_000_000_000;
const directory = suiteDirectory();

const ending = (ttlMs: number) => ({ ttlMs, expiresAtMs: NOW_MS + ttlMs });
const value = { kind: 'text', value: 'ada' } as const;
const RECORDS = [
  { key: 'long', value, ...ending(60_000) },
  { key: 'plain', value },
  { key: 'short', value, ...ending(5_000) },
];
const list = { db: 1, key: 'list', content: { type: 'list', value: ['a'] } } as const;
const PIECES: KeyPiece[] = [
  {
    db: 1,
    key: 'hash',
    part: 0,
    isLast: true,
    ttlMs: undefined,
    content: { type: 'hash', value: [['f', 'v', ending(9)]] },
  },
  { ...list, part: 0, isLast: false, ttlMs: undefined },
  { ...list, part: 1, isLast: true, ...ending(5_000) },
];

/** Files that were written in these forms must keep importing. */
const FILES = {
  csv: `\
key,value,kind,ttlMs,ttlFrom,exportedRecords
long,ada,text,60000,2027-01-15T08:00:00.000Z,3
plain,ada,text,,,
short,ada,text,5000,2027-01-15T08:00:00.000Z,0
`,
  jsonl: `\
{"op":"put","key":"long","value":{"kind":"text","value":"ada"},"ttlMs":60000,"ttlFrom":"2027-01-15T08:00:00.000Z","exportedRecords":3}
{"op":"put","key":"plain","value":{"kind":"text","value":"ada"}}
{"op":"put","key":"short","value":{"kind":"text","value":"ada"},"ttlMs":5000,"ttlFrom":"2027-01-15T08:00:00.000Z","exportedRecords":0}
`,
  redis: `\
{"op":"redis","db":1,"key":"hash","type":"hash","value":[["f","v",{"ttlMs":9,"ttlFrom":"2027-01-15T08:00:00.000Z"}]],"exportedRecords":3}
{"op":"redis","db":1,"key":"list","type":"list","part":0,"more":true,"value":["a"]}
{"op":"redis","db":1,"key":"list","type":"list","part":1,"value":["a"],"ttlMs":5000,"ttlFrom":"2027-01-15T08:00:00.000Z","exportedRecords":0}
`,
};

/** Reads the text ten seconds after the export. */
async function read(text: string, format: StageOptions['format'], keepsDeadlines = false) {
  writeFileSync(join(directory, 'input'), text);
  const input = new Input(join(directory, 'input'), '');
  const readTime = () => Promise.resolve(NOW_MS + 10_000);
  const options = { format, keepsDeadlines, readTime, readOperation: recordsOfLine };
  const staged = await stageImport(input, options).finally(() => input.close());
  const items = [...staged.records(), ...staged.pieces()];
  const keys = Array.from(staged.keys(), ({ key }) => key);
  staged.close();
  return { ...staged, items, keys };
}

it('has one record on each line', () => {
  for (const format of ['csv', 'jsonl'] as const)
    expect([...writeExport({ records: RECORDS, count: 3 }, format)].join('')).toBe(FILES[format]);
  const content = { records: [], pieces: PIECES, count: 3 };
  expect([...writeExport(content, 'jsonl')].join('')).toBe(FILES.redis);
});

describe.each([
  ['csv', FILES.csv],
  ['jsonl', FILES.jsonl],
  ['operations', FILES.jsonl],
] as const)('read as %s', (format, text) => {
  it('leaves out the keys that have expired, and is still whole', async () => {
    const found = await read(text, format);
    expect(found.items).toEqual(RECORDS.slice(0, 2));
    expect(found).toMatchObject({ keyCount: 2, shortfall: undefined });
  });

  it('accepts the numbers of a data frame, and still notices a cut', async () => {
    const framed = text
      .replace('60000', '6.0e+04')
      .replace('.000Z', '+0000')
      .replaceAll(/(?<=[,:])(5000|3|0)(?=[,}\n])/g, '$1.0');
    expect(await read(framed, format)).toMatchObject({ items: RECORDS.slice(0, 2) });
    expect((await read(framed.replace(/.*\n$/, ''), format)).shortfall?.lacksEnd).toBe(true);
  });

  it('starts every TTL again on request', async () => {
    const { items } = await read(text, format, true);
    expect(items).toEqual(RECORDS.map((each) => ({ ...each, expiresAtMs: undefined })));
  });

  it('follows a TTL that was changed or removed by hand', async () => {
    const edited = text.replace('5000', '50000').replace(/"ttlMs":60000,|60000/, '');
    const { items } = await read(edited, format);
    expect(items.map((each) => each.expiresAtMs)).toEqual([undefined, undefined, NOW_MS + 50_000]);
  });

  it('never seems whole if it is cut at any byte', async () => {
    // A part of the header of a CSV export, such as `key,va`, is a table of its own.
    for (let length = 'key,value'.length; length < text.length - 1; length++) {
      const found = await read(text.slice(0, length), format, true).catch(() => undefined);
      if (found === undefined || found.keyCount === 0) continue;
      if (found.shortfall?.lacksEnd === true) continue;
      // A cut that takes only the final mark of a CSV file loses nothing.
      expect(found.items, text.slice(0, length)).toEqual((await read(text, format, true)).items);
    }
  });

  it('is short, but not cut, if a record in the middle was removed', async () => {
    const { shortfall } = await read(text.replace(/.*plain.*\n/, ''), format);
    expect(shortfall).toEqual({ foundCount: 2, exportedCount: 3, lacksEnd: false });
  });
});

it('leaves out all parts of an expired key, and keeps the deadline of a field', async () => {
  const found = await read(FILES.redis, 'jsonl');
  expect(found.items).toEqual([PIECES[0]]);
  expect(found).toMatchObject({ keys: ['hash'], keyCount: 1 });
});

it('is whole if two are joined, and not if one of them lacks a line', async () => {
  expect((await read(FILES.redis + FILES.jsonl, 'jsonl')).shortfall).toBeUndefined();
  const { shortfall } = await read(FILES.redis + FILES.jsonl.replace(/.*plain.*\n/, ''), 'jsonl');
  expect(shortfall).toEqual({ foundCount: 5, exportedCount: 6, lacksEnd: false });
});

it('is cut if another export follows the cut, even one with a single record', async () => {
  const single = [...writeExport({ records: RECORDS.slice(0, 1), count: 1 }, 'jsonl')].join('');
  const cut = FILES.jsonl.replace(/.*\n$/, '');
  for (const next of [FILES.redis, single])
    expect((await read(cut + next, 'jsonl')).shortfall?.lacksEnd).toBe(true);
  const filtered = FILES.jsonl.replace(/.*plain.*\n/, '');
  expect((await read(single + filtered, 'jsonl')).shortfall?.lacksEnd).toBe(false);
});
