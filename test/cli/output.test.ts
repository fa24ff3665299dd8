/**
 * What commands print: the envelope, errors, colour, values.
 */

import { execFileSync } from 'node:child_process';
import { EventEmitter } from 'node:events';
import { describe, expect, it } from 'vitest';
import { advice, elsewhere, omnikv, startNodes } from '../../src/core/base/advice/index.ts';
import { OmnikvError } from '../../src/core/base/errors.ts';
import { Output, quoteForMessage, renderTable, toJson } from '../../src/cli/terminal/output.ts';
import { printable, shellQuote } from '../../src/core/base/text.ts';
import { scanLine, writeValue, valueToJson } from '../../src/cli/terminal/render-value.ts';
import { wrapText } from '../../src/cli/terminal/wrap-text.ts';
import { memoryOutput } from '../support/memory-output.ts';
import { keyCommand } from '../../src/cli/syntax/verb.ts';

const error = new OmnikvError('OMNIKV_NO_QUORUM', '1 of 3 nodes is running', {
  suggestions: ['omnikv recover 2'],
});

describe('output', () => {
  it('prints an error with its id, the cause and the next command, to standard error', () => {
    const memory = memoryOutput();
    memory.output.failure(error);
    expect(memory.stdout()).toBe('');
    expect(memory.stderr()).toBe(
      'OMNIKV_NO_QUORUM 1 of 3 nodes is running\n  try: omnikv recover 2\n',
    );
  });

  it.each(['drain', 'close'])('leaves no listener on a full stream after %s', async (event) => {
    const stdout = Object.assign(new EventEmitter(), { write: () => false });
    const written = new Output({ isJson: false, stdout }).lines('a\n');
    stdout.emit(event);
    await written;
    expect(stdout.eventNames()).toEqual([]);
  });

  it('never wraps a suggested command, because its first half could be a different command', () => {
    const memory = memoryOutput({ isTerminal: true });
    const command = `omnikv incr ${'a-long-key:'.repeat(6)} 250 --request-id 3f0c@812`;
    const message = 'nobody knows whether it was done '.repeat(4);
    const unknown = new OmnikvError('OMNIKV_UNKNOWN_OUTCOME', message, { suggestions: [command] });
    memory.output.failure(unknown);
    memory.output.note(command, { isCommand: true });
    const lines = memory.stderr().split('\n');
    expect(lines.filter((line) => line.includes(command))).toHaveLength(2);
    expect(lines.length).toBeGreaterThan(4);
  });

  it('suggests commands for the cluster that --dir named, and no other', () => {
    const memory = memoryOutput({ directory: '../my lab' });
    const suggestions = [
      advice`to begin again: ${omnikv`init --force`}`,
      omnikv`help`,
      omnikv`--version`,
    ];
    memory.output.failure(new OmnikvError('OMNIKV_CLUSTER_EXISTS', 'x', { suggestions }));
    memory.output.note(advice`next: ${startNodes()}`);
    expect(memory.stderr().split('\n').slice(1)).toEqual([
      "  try: to begin again: omnikv --dir '../my lab' init --force",
      '  try: omnikv help',
      '  try: omnikv --version',
      "next: omnikv --dir '../my lab' start",
      '',
    ]);
  });

  it('never changes a text, whatever command it mentions', () => {
    const text = 'omnikv status was interrupted';
    const memory = memoryOutput({ directory: 'lab' });
    memory.output.note(text);
    expect(memory.stderr()).toBe(`${text}\n`);
  });

  it('adds --dir to the part of the advice that is for this host', () => {
    const memory = memoryOutput({ directory: 'lab' });
    memory.output.note(
      advice`there: ${elsewhere(omnikv`invite node --replace 2`)}, and here: ${omnikv`join`}`,
    );
    expect(memory.stderr()).toBe(
      'there: omnikv invite node --replace 2\nand here: omnikv --dir lab join\n',
    );
  });

  it('puts everything into one envelope under --json', () => {
    const memory = memoryOutput({ isJson: true });
    memory.output.line('for people');
    memory.output.note('by the way');
    memory.output.failure(error, { nodes: [] });
    expect(memory.stderr()).toBe('');
    expect(JSON.parse(memory.stdout())).toEqual({
      ok: false,
      error: {
        code: 'OMNIKV_NO_QUORUM',
        message: '1 of 3 nodes is running',
        exit: 69,
        suggestions: ['omnikv recover 2'],
      },
      nodes: [],
      notes: ['by the way'],
    });
  });

  it('colours only for a terminal, and never where NO_COLOR is set', () => {
    const coloured = memoryOutput({ isTerminal: true });
    coloured.output.failure(error);
    expect(coloured.stderr()).toContain('\u001b[31mOMNIKV_NO_QUORUM\u001b[0m');
    const environments: Record<string, string>[] = [{ NO_COLOR: '1' }, { TERM: 'dumb' }];
    for (const environment of environments) {
      const plain = memoryOutput({ isTerminal: true, environment });
      plain.output.failure(error);
      expect(plain.stderr()).not.toContain('\u001b');
    }
  });

  it('lets no control character of a message reach the terminal', () => {
    expect(printable('a\u001b[2Jb\r\u202e')).toBe('a\\x1b[2Jb\\x0d\\u202e');
    expect(quoteForMessage('x'.repeat(1_000_000)).length).toBeLessThan(70);
  });

  it.each(['plain', '', 'a b', `it's`, '$(x)', 'a\nb', `\u001b[31m'\\`, '\u0085\u202e'])(
    'quotes the word %j so that a shell reproduces it, and prints no control character',
    (word) => {
      const quoted = shellQuote(word);
      expect(printable(quoted)).toBe(quoted);
      const environment = { ...process.env, LC_ALL: 'C.UTF-8' };
      expect(
        execFileSync('bash', ['-c', `printf %s ${quoted}`], { encoding: 'utf8', env: environment }),
      ).toBe(word);
    },
  );

  it('writes u64 as strings, so that no reader rounds them', () => {
    expect(toJson(valueToJson({ kind: 'u64', value: 2n ** 64n - 1n }))).toBe(
      '{"kind":"u64","value":"18446744073709551615"}',
    );
    expect(valueToJson({ kind: 'bytes', value: Uint8Array.of(0, 255) }).value).toBe('AP8=');
  });

  it('writes bytes verbatim to a pipe, and as base64 to a terminal', () => {
    const bytes = { kind: 'bytes', value: Uint8Array.of(0, 27, 255) } as const;
    const pipe = memoryOutput();
    writeValue(pipe.output, bytes);
    expect(pipe.stdoutBytes()).toEqual(Buffer.from([0, 27, 255]));
    const terminal = memoryOutput({ isTerminal: true });
    writeValue(terminal.output, bytes);
    expect(terminal.stdout()).toBe('ABv/\n');
  });

  it('aligns tables', () => {
    expect(
      renderTable([
        ['A', 'B'],
        ['long', 'x'],
      ]),
    ).toEqual(['A     B', 'long  x']);
  });
});

describe('a long line', () => {
  it.each([
    [true, 2],
    [false, 1],
  ])('of a status is wrapped only in a terminal (%s)', (isTerminal, lineCount) => {
    const memory = memoryOutput({ isTerminal });
    memory.output.paragraph('archive '.repeat(15).trim());
    expect(memory.stdout().trim().split('\n')).toHaveLength(lineCount);
  });

  it('is broken between words, and keeps the spaces within', () => {
    expect(wrapText('+ 1 s  one two three', 10)).toEqual(['+ 1 s  one', 'two three']);
    expect(wrapText('unbreakable', 4)).toEqual(['unbreakable']);
  });
});

it('no control or bidirectional character reaches a terminal, and JSON keeps its meaning', () => {
  const text = 'a\u007f\u009b2J\u009d\u202e\u2066';
  const [plain, json] = [memoryOutput({ isTerminal: true }), memoryOutput({ isJson: true })];
  plain.output.line(
    scanLine({ key: text, value: { kind: 'text', value: text }, version: 1 }, false),
  );
  void plain.output.lines(`${text}\n`);
  plain.output.note(text);
  json.output.success({ text });
  expect(plain.stdout() + plain.stderr() + json.stdout()).not.toMatch(
    /[\u007f-\u009f\u202e\u2066]/,
  );
  expect(JSON.parse(json.stdout())).toEqual({ ok: true, text });
});

it.each([
  [['omnikv notes', 'v'], `put 'omnikv notes' v`],
  [["it's omnikv too", 'v'], `put 'it'\\''s omnikv too' v`],

  [['my-omnikv', 'v'], 'put my-omnikv v'],
  [['x--dir', 'a --dir b'], `put x--dir 'a --dir b'`],
  [['--dir', 'v'], 'put -- --dir v'],
  [['=ls', 'a=b'], `put '=ls' a=b`],
  [['a\0b', 'v'], `shell -c 'put -- "a\\u0000b" v'`],
])('a suggested command names the same key in the same cluster: %j', (words, expected) => {
  const memory = memoryOutput({ directory: 'lab' });
  memory.output.note(keyCommand('put', words));
  expect(memory.stderr()).toBe(`omnikv --dir lab ${expected}\n`);
});
