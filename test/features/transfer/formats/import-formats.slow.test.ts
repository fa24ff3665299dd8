/** Files as people really save them give the same keys as clean ones, or an error that names the cause. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isOperation, recordsOfLine } from '../../../../src/features/transfer/cli/import-lines.ts';
import { Input } from '../../../../src/core/files/index.ts';
import {
  detectFormat,
  RecordSorter,
  stageImport,
  writeExport,
  type KeyRecord,
} from '../../../../src/features/transfer/formats/index.ts';
import type { StageOptions } from '../../../../src/features/transfer/formats/stage-import.ts';
import { sweep } from '../../../support/sweep.ts';
import { suiteDirectory } from '../../../support/temporary-directory.ts';

const root = suiteDirectory();

async function read(content: string | Buffer, options: Partial<StageOptions> = {}, name = 'input') {
  writeFileSync(join(root, name), content);
  const input = new Input(join(root, name), '');
  try {
    const format = options.format ?? (await detectFormat(input, { ...options, isOperation }));
    const staged = await stageImport(input, { readOperation: recordsOfLine, ...options, format });
    const records = [...staged.records()];
    staged.close();
    const values = Object.fromEntries(records.map(({ key, value }) => [key, value.value]));
    return { ...staged, records, values };
  } finally {
    input.close();
  }
}

const base64 = (text: string | Buffer): string => Buffer.from(text).toString('base64');
const TABLE = 'key,value\ntown,Zürich\nport,80\n';

describe('the same two keys', () => {
  it.each<[string, string | Buffer]>([
    ['CSV', TABLE],
    ['CSV with a BOM, CRLF and blank rows', '\ufeffKey,VALUE\r\n\r\ntown,Zürich\r\n,\r\nport,80'],
    ['CSV with CR', TABLE.replaceAll('\n', '\r')],
    ['CSV with a sep= line', 'sep=;\nkey;value\ntown;Zürich\nport;80\n'],
    ['CSV with a title', 'Settings, May;;\n;;\nSchlüssel;Wert;Notiz\ntown;Zürich;a, b\nport;80;\n'],
    ['CSV with other columns first', 'id,value,key\n1,Zürich,town\n2,80,port\n'],
    ['CSV with padding and quotes', 'key , value\n "town" , "Zürich" \nport, 80\n'],
    ['CSV without a header', 'town;Zürich\nport;80\n'],
    ['CSV with a duplicate', 'key,value\nport,1\ntown,Zürich\nport,80\n'],
    ['two CSV files joined', TABLE + TABLE],
    ['TSV in UTF-16', Buffer.from(`\ufeff${TABLE.replaceAll(',', '\t')}`, 'utf16le')],
    ['gzip', gzipSync(TABLE)],
    ['JSON Lines', '{"key":"town","value":"Zürich"}\n\n{"Key":"port","Value":80}\n'],
    [
      'puts with plain values',
      '{"op":"put","key":"town","value":"Zürich"}\n{"op":"put","key":"port","value":80}',
    ],
    ['a JSON array', '[\n{"name":"town","value":"Zürich"},\n["port",80],\n]'],
    ['a JSON object', '// settings\n{\n"town": "Zürich",\n"port": 8e1\n}'],
    ['.env', '# settings\nexport town="Zürich" # a city\r\n\nport = 80\n'],
    ['the output of scan', 'port\t80\ntown\t"Zürich"\n'],
    [
      'the output of export --json',
      '{"op":"put","key":"port","value":80}\n{"op":"put","key":"town","value":"Zürich"}\n{"ok":true,"keys":2}\n',
    ],
    ['lines of batch', 'put town Zürich\nput port 80\n'],
  ])('are read from %s', async (_, content) => {
    expect((await read(content)).values).toEqual({ town: 'Zürich', port: 80n });
  });
});

describe('the encoding', () => {
  const values = { town: 'Zürich', port: 80n };
  const little = Buffer.from(TABLE, 'utf16le');

  it.each([
    ['utf-16le', little],
    ['utf-16le', Buffer.from(`\n${TABLE}`, 'utf16le')],
    ['utf-16be', Buffer.from(little).swap16()],
  ])('must be named for %s without a byte order mark', async (encoding, bytes) => {
    await expect(read(bytes)).rejects.toThrow('has a NUL character');
    await expect(read(bytes, { format: 'csv' })).rejects.toThrow('has a NUL character');
    expect((await read(bytes, { encoding })).values).toEqual(values);
  });

  it('is not taken for UTF-16 if it is UTF-32, whose mark begins alike', async () => {
    const points = Uint32Array.from(`\ufeff${TABLE}`, (character) => character.codePointAt(0)!);
    for (const encoding of [undefined, 'utf-16le'])
      await expect(read(Buffer.from(points.buffer), { encoding })).rejects.toThrow('has a NUL');
  });

  it('is that of the byte order mark, even if another is named', async () => {
    const marked = Buffer.from(`\ufeff${TABLE}`, 'utf16le').swap16();
    expect((await read(marked, { encoding: 'utf-16' })).values).toEqual(values);
    expect((await read(`\ufeff${TABLE}`, { encoding: 'windows-1252' })).values).toEqual(values);
  });

  it('allows a NUL in the first line if UTF-8 is named', async () => {
    expect((await read('a,x\0y\n', { encoding: 'utf-8' })).values).toEqual({ a: 'x\0y' });
  });
});

describe('a line of UTF-16 that was appended to UTF-8', () => {
  const little = (text: string) => Buffer.from(text, 'utf16le');

  it.each<[string, Buffer]>([
    ['A=1\nB=2\n', little('C=3\r\n')],
    ['A=1\nB=2\n', little('# more\r\n')],
    ['key,value\na,1\n', little('b,2\r\n')],
    ['key,value\na,1\n', little('b,2')],
    ['key,value,kind\na,1,u64\n', little('b,2\n').swap16()],
    ['{"key":"a","value":1}\n\n', little('{"key":"b","value":2}\r\n')],
  ])('is named in input %#', async (start, appended) => {
    const content = Buffer.concat([Buffer.from(start), appended]);
    await expect(read(content)).rejects.toThrow('line 3: this line is UTF-16');
  });

  it('is data inside a quoted value', async () => {
    const value = 'x\na\0b\0c\0\n\0';
    expect((await read(`key,value\nk,"${value}"\nl,1\n`)).values).toEqual({ k: value, l: 1n });
  });
});

describe('a table whose rows all begin with #', () => {
  const rows = '# colours\n#ff0000,red\n#00ff00,green\n';

  it.each<[string, string, Partial<StageOptions>]>([
    ['a.csv', rows, {}],
    ['a.csv', rows.replaceAll(',', ';').replaceAll('\n', '\r\n'), {}],
    ['a.tsv', rows.replaceAll(',', '\t'), {}],
    ['a.txt', rows, { format: 'csv' }],
  ])('is read from %s in input %#', async (name, content, options) => {
    const { values } = await read(content, options, name);
    expect(values).toEqual({ '#ff0000': 'red', '#00ff00': 'green' });
  });

  it('is refused if nothing tells it from comments', async () => {
    await expect(read(rows)).rejects.toThrow('could be a row of a table, or a comment');
  });

  it.each([
    ['a.env', '#HOSTS=a,b\n'],
    ['a.csv', '# nothing yet\n'],
  ])('is not seen in %s with %j', async (name, content) => {
    expect((await read(content, {}, name)).keyCount).toBe(0);
  });
});

describe('a single JSON object', () => {
  const words = { save: 'Speichern', key: 'Taste', value: 'Wert' };

  it.each<object>([
    words,
    { key: 'Taste', value: 'Wert', version: 'Version' },
    { Key: 'Taste', key: 'Schlüssel', value: 'Wert' },
    { key: 'YQ==', value: 'eA==', flags: 0, title: 'x' },
    { header: { revision: 3 }, body: 'text' },
    { ok: true, keys: 3 },
  ])('keeps every member of %j', async (object) => {
    for (const found of [
      await read(JSON.stringify(object), {}, 'de.json'),
      await read(JSON.stringify(object, undefined, 2)),
    ])
      expect(Object.keys(found.values)).toEqual(Object.keys(object).sort());
  });

  it('is a record if the name of the file, or a second object, says so', async () => {
    const line = `${JSON.stringify(words)}\n`;
    for (const found of [await read(line, {}, 'a.jsonl'), await read(line + line)])
      expect(found.values).toEqual({ Taste: 'Wert' });
  });

  it.each([
    ['input', words],
    ['a.json', { key: 'a', value: 'x', ttl: 60 }],
  ])('is refused in %s if it could be either', async (name, object) => {
    await expect(read(JSON.stringify(object), {}, name)).rejects.toThrow('could be one record');
  });

  it('names the members beside a listing', async () => {
    const { notes } = await read('{"ok":true,"items":[["a",1]],"title":"x"}');
    expect(notes).toEqual([expect.stringContaining('"title" is not imported')]);
  });
});

describe('values', () => {
  it('are never rounded', async () => {
    const exact = {
      '1e3': 1000n,
      '5.0': 5n,
      '0.0': 0n,
      '1200e-2': 12n,
      '18446744073709551615': 2n ** 64n - 1n,
    };
    const texts = [
      '1.10',
      '-3',
      '-0',
      '1e999999999',
      '4503599627370497.4',
      '18446744073709551616',
      'true',
      'null',
      '{"a":[1.0,12345678901234567890123]}',
    ];
    const members = [...Object.keys(exact), ...texts].map(
      (text) => `${JSON.stringify(text)}:${text}`,
    );
    const asText = Object.fromEntries(texts.map((text) => [text, text]));
    expect((await read(`{${members.join()}}`)).values).toEqual({ ...exact, ...asText });
    const rounded = 'put a 1\n{"op":"put","key":"b","value":4503599627370497.4}\n';
    expect((await read(rounded)).values).toEqual({ a: 1n, b: '4503599627370497.4' });
  });

  it('of a table keep quoted newlines, leading zeros and decimal commas', async () => {
    const { values } = await read('key;value\na;"x\r\n""y"""\nb;007\nc;1,5\nd;\ne;5" disk\n');
    expect(values).toEqual({ a: 'x\r\n"y"', b: '007', c: '1,5', d: '', e: '5" disk' });
  });

  it('of a .env file keep #, backslashes and several lines', async () => {
    const { values } = await read('A=x#y\nB=C:\\new\nC="1\n2\\n\\"3\\""\nD=\'$x\\n\'\nE=\nF=a=b\n');
    expect(values).toEqual({ A: 'x#y', B: 'C:\\new', C: '1\n2\n"3"', D: '$x\\n', E: '', F: 'a=b' });
  });

  it('of etcd may be binary or absent', async () => {
    const binary = Buffer.from([0xff, 0]);
    const kvs = [
      { key: base64('a'), value: base64(binary) },
      { key: base64('b') },
      { key: base64('c'), value: base64('7') },
    ];
    const found = await read(JSON.stringify({ header: { revision: 4 }, kvs, more: true }));
    expect(found.values).toEqual({ a: binary, b: '', c: 7n });
    expect(found).toMatchObject({ isPartial: true, obstacleCount: 1 });
    expect((await read('{"header":{"revision":1}}')).keyCount).toBe(0);
  });

  it('of Consul may be null, and its folders are not imported as keys', async () => {
    const entries = Object.entries({ 'a/': null, 'a/b': null, 'a/c': base64('x') });
    const found = await read(
      JSON.stringify(entries.map(([key, value]) => ({ key, flags: 0, value }))),
    );
    expect(found.values).toEqual({ 'a/b': '', 'a/c': 'x' });
  });

  it('follow the options', async () => {
    const latin = Buffer.from('sku,stock,price\nb\xe4r,1,5 \x80\n', 'latin1');
    const options = { encoding: 'windows-1252', keyColumn: 'SKU', valueColumn: '3', prefix: 'p/' };
    expect((await read(latin, options)).values).toEqual({ 'p/bär': '5 €' });
    expect((await read('a,b\nc,d\n', { hasHeader: true })).values).toEqual({ c: 'd' });
  });
});

describe('a file that is read as the program that wrote it intended', () => {
  const head = 'key\tvalue\n';
  it.each<[string, string, Record<string, unknown>, Partial<StageOptions>?]>([
    ['TSV with lone quotes', `${head}a\t"\nb\t1\nc\t"\n`, { a: '"', b: 1n, c: '"' }],
    ['TSV with JSON', `${head}a\t"x"\nb\t{"c":1}\nd\t e \n`, { a: '"x"', b: '{"c":1}', d: ' e ' }],
    ['TSV with a quotation', `${head}a\t"To be" he said\n`, { a: '"To be" he said' }],
    ['TSV of a spreadsheet', `${head}a\t"x\ny ""z"""\nb\t1\n`, { a: 'x\ny "z"', b: 1n }],
    ['TSV whose keys are commands', 'del\tyes\nget\tno\n', { del: 'yes', get: 'no' }],
    [
      'COPY of PostgreSQL',
      'a\tx\\ty\\n\\\\n"\nb\t\\N\n',
      { a: 'x\ty\n\\n"', b: '' },
      { quoting: 'backslash' },
    ],
    ['a Markdown table', '| key | value |\n|---|---|\n| a | 1 |\n', { a: 1n }],
    ['quotes of a shell', `A='it'\\''s'\nB='it'"'"'s'\n`, { A: "it's", B: "it's" }],
    ['export -p of Bash', `declare -x A=$'x\\n\\303\\244\\'é'\n`, { A: "x\nä'é" }],
    [
      'wrapped base64 for Consul',
      '[{"key":"a","value":"Ymx1\\nZQ==\\n"}]',
      { a: 'blue' },
      { format: 'consul' },
    ],
  ])('is %s', async (_, content, values, options) => {
    expect((await read(content, options)).values).toEqual(values);
  });
});

describe('a note', () => {
  it.each<[string, RegExp]>([
    ['[{"key":"a","value":"Ymx1ZQ=="},{"key":"b/","value":null}]', /look like base64/],
    ['{"key":"YQ==","value":"bGFyZ2Uh"}\n', /--format etcd/],
    ['{"user":"YWRh","password":"c2VjcmV0"}', /look like base64/],
    ['[{"key":"a","flags":0,"value":"blue"}]', /decoded from base64/],
    ['key\tvalue\na\t"x"\n', /quotes around cells were removed/],
    ['key\tvalue\na\t"\nb\t1\nc\t"\n', /quotes were read as data/],
    [`key\tvalue\n${'k\tv\n'.repeat(20_000)}a\t"\nb\t1\nc\t"\n`, /--quoting none/],
    ['key\tvalue\na\tx\\ny\n', /--quoting backslash/],
    ['key,value\na,\\N\n', /--quoting backslash/],
    ['key,value\na,say \\"x\\"\n', /backslashes/],
    ['key,value\na,"\nb,1\nc,"\n', /several lines/],
    ["key,value\n'a','x'\n", /not interpreted/],
    ['key,value\na,="007"\n', /not interpreted/],
    ['key,value\na, x\n', /blanks around cells/],
    ['key,value\n#a\nb,1\n', /begin with #/],
    ['a\t"x"\n', /output of omnikv scan/],
    ['A=x\\ y\n', /backslashes outside quotes/],
    ['A=x"y z"\n', /quotes inside a value/],
    ['A=issue #5\n', /read as a comment/],
    ['A=x \n', /blanks at the end/],
    ['A=1; export A\n', /one assignment/],
    ['A=$HOME/bin\n', /references/],
    ['A="$(date)"\n', /references/],
    ['A="C:\\new"\n', /read as escapes/],
    ['A="\\u00e9"\n', /as they are written/],
    ['A=`date`\n', /backticks/],
  ])('names what was guessed in input %#', async (content, note) => {
    expect((await read(content)).notes.join('\n')).toMatch(note);
  });

  it.each([
    'key,value\na,"x, ""y"""\nb,two words\nc," d "\ne,"1\n2"\n',
    'key\tvalue\na\ttwo words\nb\t5" disk\n',
    'A=1\nB="two words \\$x \\\\n"\nC=\'$x\'\n',
    '[{"key":"a","value":"blue"},{"key":"b","value":"5432"}]',
    '[{"key":"a","flags":0,"value":"Ymx1ZQ=="}]',
  ])('is not printed for %j', async (content) => {
    expect((await read(content)).notes).toEqual([]);
  });
});

it.each(['', '\n', '[]', '{}', 'key,value\n'])('finds no key in %j', async (content) => {
  expect((await read(content)).keyCount).toBe(0);
});

it.each<[string | Buffer, RegExp]>([
  [Buffer.from(TABLE, 'latin1'), /line 2: .*not valid UTF-8/],
  ['key,value\na,"x\ny"\nb,1,5\n', /line 4: the row has 3 cells/],
  ['key,value\na,1\nb,"x\nc,2\n', /line 3: a quote is never closed/],
  ['key,value\na\n', /line 2: .*no value column/],
  ['key,value\n,1\n', /line 2: a key has at least 1 byte/],
  ['key,value,value\na,1,2\n', /two columns are named/],
  ['a,1\nkey,value\n', /rows above it look like data/],
  ['a,b;c\n', /both ; and ,/],
  ['a,b,c\n1,2,3\n', /3 columns/],
  ['key,value,kind\na,1.8E+19,u64\n', /line 2: .*kind u64/],
  ['key,value,kind\na,9007199254740993.0,u64\n', /line 2: .*kind u64/],
  ['key,value,ttlMs\na,x,30.000\n', /line 2: .*not a whole number/],
  ['A=1\nB\n', /line 2: .*NAME=value/],
  ['A="1\nB=2\n', /line 1: .*never closed/],
  ['[{"key":"a","value":1},\n{"key":"b"', /line 2: the file ends inside/],
  ['{"a":1 "b":2}', /not valid JSON/],
  ['{"id":1}\n{"id":2}\n', /line 2: .*several JSON objects/],
  ['[{"op":"del","key":"a"}]', /only plain puts/],
  ['[{"key":"a","value":1,"ifAbsent":true}]', /only plain puts/],
  ['[{"key":"a","flags":0,"value":"not base64!"}]', /not base64/],
  ['a\\tb\t"x"\n', /backslash/],
  ['Dear reader\n', /format is not recognised/],
  ['SET town "Zürich, CH"\nset size "3,5"\n', /Redis commands/],
  ['# seed\nSELECT 1\nZADD prices 1 a\nPERSIST prices\n', /Redis commands/],
  [gzipSync(TABLE).subarray(0, 30), /incomplete gzip/],
])('names what is wrong with input %#', async (content, message) => {
  await expect(read(content)).rejects.toThrow(message);
});

it('reads a table in which some keys begin like a Redis command', async () => {
  const { values } = await read('set top box,199\nlamp,45\n');
  expect(values).toEqual({ 'set top box': 199n, lamp: 45n });
  expect((await read('set top box,199\n', { format: 'csv' })).keyCount).toBe(1);
});

describe('a row that is also an operation', () => {
  const row = { 'del usuario': 'of the user' };
  it.each<[string, string, Record<string, unknown>]>([
    ['a.csv', 'del usuario,of the user\n', row],
    ['A.CSV', 'get started\ndel usuario,of the user\n', row],
    ['a.tsv', 'del usuario\tof the user\n', row],
    ['.env.local', 'del = Delete\n', { del: 'Delete' }],
    ['a.txt', 'del = Delete\n', { del: 'Delete' }],
    ['a.txt', 'del usuario,of the user\na,b\nc,d\n', { ...row, a: 'b', c: 'd' }],
    ['a.txt', 'a,b\rdel usuario,of the user\rc,d\r', { ...row, a: 'b', c: 'd' }],
    ['a.txt', 'del mes\nkey,value\ndel usuario,of the user\n', row],
  ])('is data in %s with %j', async (name, content, values) => {
    expect((await read(content, {}, name)).values).toEqual(values);
  });

  it.each([
    'del usuario,of the user\n',
    "del l'eau,of l'eau\nhola,hello\n",
    'del mes\nhola,hello\nadiós,bye\n',
  ])('is refused in %j, which may be either', async (content) => {
    await expect(read(content)).rejects.toThrow(/could be a row of a table, or an operation/);
  });

  it.each(['put a "1,2"\n', 'put b 1\nput a 1,2\n', 'put a 1,2\nput b 1\n'])(
    'is an operation in %j, which no table has',
    async (content) => {
      expect(await read(content)).toMatchObject({ format: 'operations', values: { a: '1,2' } });
    },
  );
});

it.each([
  `{"kvs":[{"key":"${base64('a')}","value":"${base64('x')}"}],"count":1,"header":{"revision":3}}`,
  '{"hasMore":false,"items":[{"key":"a","value":"x"}],"ok":true}',
  '{"key":"a","op":"put","value":"x"}\n{"keys":1,"ok":true}',
])('reads the members of %s in any order', async (content) => {
  expect((await read(content)).values).toEqual({ a: 'x' });
});

it.each(['Yes,Ja,,\nNo,Nein,a,b\n', 'key,value\nYes,Ja\nNo,Nein,a,b\n'])(
  'takes two chosen columns from the rows of %j',
  async (content) => {
    const { values } = await read(content, { keyColumn: '1', valueColumn: '2' });
    expect(values).toEqual({ Yes: 'Ja', No: 'Nein' });
  },
);

describe('what cannot be imported faithfully', () => {
  const etcd = (...kvs: object[]) => JSON.stringify({ header: { revision: 1 }, kvs });
  const plain = { key: base64('a'), value: base64('x') };
  const lock = { key: base64('lock'), value: base64('x') };
  const consul = (more: string) => `[{"key":"a","flags":0,"value":"eA=="},{"key":"lock",${more}}]`;

  it.each<[string, RegExp, string[], string[]]>([
    [etcd(plain, { ...lock, lease: 7 }), /lease/, ['a'], ['lock']],
    [etcd({ key: plain.key }, { key: lock.key }), /without values/, [], ['a', 'lock']],
    [consul('"flags":3304740253564472344'), /locks/, ['a'], ['lock']],
    [consul('"Flags":0,"Session":"adf4"'), /locks/, ['a'], ['lock']],
    [consul('"flags":7'), /flags/, ['a', 'lock'], []],
    ['{"ok":true,"items":[],"hasMore":true}', /limit/, [], []],
    ['key,value,TTL (s)\na,x,\nb,x,60\n', /column "TTL \(s\)"/, ['a', 'b'], []],
    ['key,value,expires_at\na,x,2030-01-01\n', /column/, ['a'], []],
    ['[{"key":"a","value":"x","sessionTtl":60}]', /field "sessionTtl"/, ['a'], []],
  ])('is an obstacle in %s', async (content, obstacle, keys, skipped) => {
    const found = await read(content);
    expect(found.obstacles).toEqual([expect.stringMatching(obstacle)]);
    expect(Object.keys(found.values)).toEqual(keys);
    expect(found.skippedKeys.map(({ key }) => key)).toEqual(skipped);
  });

  it.each([
    etcd({ key: lock.key }, plain),
    etcd({ ...plain, value: '', lease: 0 }),
    'key,value,ttl\na,x,-1\nb,x,\n',
    'key,value,bottles,settled\na,x,6,yes\n',
    'key,value,ttlMs,expires\na,x,5000,2030-01-01\n',
    'key,value,ttl\na,x,-1.0\nb,x,0.0\nc,x,NaN\n',
    'key,value,expired\na,x,no\nb,x,TRUE\nc,x,1\n',
    'key,value,Ablaufbeschreibung\na,x,nach ISO 9001\n',
    'key,value,Ablauf,expiry reason\na,x,1. Antrag stellen,after 3 failed logins\n',
    '[{"key":"a","value":"x","isExpired":true,"expires":"n/a"}]',
  ])('is not seen in %s', async (content) => {
    expect((await read(content)).obstacles).toEqual([]);
  });

  it.each(
    '1|60.0|1h30m|30 Tage|in 1 day 2 hours|PT1H|31.12.30|Jan 5 2031|5. März 2031|18:00'.split('|'),
  )('is an expiry of %s', async (time) => {
    for (const name of ['expires', 'Ablaufdatum'])
      expect((await read(`key,value,${name}\na,x,${time}\n`)).obstacles).toHaveLength(1);
  });

  const inWords = ['1h 30m 15s', '2d 3h 5m', '5 Jan 31', '1 hour and 30 minutes', 'about 2 hours'];
  it.each([...inWords, '3 days from now'])('is an expiry of %s', async (time) => {
    expect((await read(`key,value,expires\na,x,${time}\n`)).obstacles).toHaveLength(1);
  });
});

describe('an export', async () => {
  const unit = fc.constantFrom(...'\'"=+-@,;\t\r\n #\\\0\ufeff\u00a0a1é', '😀');
  const value = fc.oneof(
    fc.string({ unit }).map((text) => ({ kind: 'text', value: text }) as const),
    fc.bigInt(0n, 2n ** 64n - 1n).map((number) => ({ kind: 'u64', value: number }) as const),
    fc.uint8Array().map((bytes) => ({ kind: 'bytes', value: Buffer.from(bytes) }) as const),
  );
  const record = fc.record(
    { key: fc.string({ unit, minLength: 1 }), value },
    { noNullPrototype: true },
  );
  const byKey = (a: KeyRecord, b: KeyRecord) => Buffer.from(a.key).compare(Buffer.from(b.key));
  const all = await fc.sample(record, { seed: 1, numRuns: sweep({ part: 1_000, whole: 5_000 }) });
  const records = [...new Map(all.map((item) => [item.key, item])).values()].sort(byKey);

  it.each(['csv', 'jsonl'] as const)('as %s is imported exactly', async (format) => {
    const text = [...writeExport({ records }, format)].join('');
    expect((await read(text)).records).toEqual(records);
    expect((await read(text, { format })).records).toEqual(records);
  });

  it.each(['csv', 'jsonl'] as const)('as %s may begin with the largest value', async (format) => {
    const large = [{ key: 'a', value: { kind: 'text', value: '5\n'.repeat(2 ** 19) } } as const];
    expect((await read([...writeExport({ records: large }, format)].join(''))).records).toEqual(
      large,
    );
  });

  it('as CSV has no cell that begins a formula, whatever the separator', () => {
    const texts = ['=1+1', '+1', '-1', '@SUM(A1)', '\t=1', '\r=1', ' =1', 'a;=1', 'a\t@b'];
    const risky = texts.map((key) => ({ key, value: { kind: 'text', value: key } }) as const);
    expect([...writeExport({ records: risky }, 'csv')].join('')).not.toMatch(
      /(?:^|[\n,;\t])"?\s*[=+\-@]/,
    );
  });

  it('is sorted stably through any number of runs on disk', () => {
    const sorter = new RecordSorter(2_000);
    for (const item of all) sorter.add(item);
    expect([...sorter.sorted()]).toEqual(all.toSorted(byKey));
    sorter.close();
  });

  it('is sorted by UTF-8, also if the first key beyond U+FFFF follows some runs on disk', () => {
    const keys = ['\uFF21', 'b', '\uE000', 'a', '\u{1F600}', '\uFFFD', 'c'];
    const sorter = new RecordSorter(150);
    for (const key of keys) sorter.add({ key, value: { kind: 'u64', value: 1n } });
    expect(Array.from(sorter.sorted(), ({ key }) => key)).toEqual(
      keys.toSorted((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b))),
    );
    sorter.close();
  });
});
