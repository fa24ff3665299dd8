/**
 * `omnikv explain` as it is installed: it finds the glossary, and has an answer to whatever is typed.
 */

import { describe, expect, it } from 'vitest';
import { readGlossary } from '../../src/cli/glossary.ts';
import { ERROR_IDS } from '../../src/core/base/errors.ts';
import { envelopeOf, runCli, type CliResult } from '../support/cli.ts';

async function explain(...args: readonly string[]): Promise<CliResult> {
  return await runCli(['explain', ...args], { process: 'shared' });
}

const words = readGlossary().map(({ word }) => word);

describe('explain', () => {
  it.each(words)('says what %s means, on a screen of 80 columns', async (word) => {
    const { status, stdout } = await explain(...word.split(' '));
    expect(status).toBe(0);
    expect(stdout).toMatch(new RegExp(`^${word}\n\n[^]+\n\nSeen in: `));
    expect(stdout.split('\n').filter((line) => line.length > 80)).toEqual([]);
  });

  it('lists every word on a screen of 80 × 24', async () => {
    const { stdout } = await explain();
    const lines = stdout.trimEnd().split('\n');
    const listed = lines.slice(0, lines.indexOf('')).flatMap((line) => line.split(/ {2,}/));
    expect(listed.sort()).toEqual([...words].sort());
    // The command and the next prompt need one row each.
    expect(lines.length).toBeLessThanOrEqual(22);
    expect(lines.filter((line) => line.length > 80)).toEqual([]);
  });

  it.each([
    ['words', words],
    ['errors', ERROR_IDS],
  ])('lists all %s with one line each, on a screen of 80 columns', async (kind, names) => {
    const { stdout } = await explain(kind);
    const lines = stdout.split('\n');
    for (const name of names) {
      expect(lines.filter((line) => line.startsWith(`${name}  `))).toHaveLength(1);
    }
    expect(lines.filter((line) => line.length > 80)).toEqual([]);
  });

  it('answers with one object under --json', async () => {
    const term = { ok: true, word: 'ballot', elsewhere: expect.stringContaining('Raft') as string };
    expect(envelopeOf(await explain('term', '--json'))).toMatchObject(term);
    const error = { ok: true, id: 'OMNIKV_NO_QUORUM', exit: 69 };
    expect(envelopeOf(await explain('no', 'quorum', '--json'))).toMatchObject(error);
    const { words: listed, errors } = envelopeOf(await explain('--json'));
    expect(listed).toHaveLength(words.length);
    expect(errors).toHaveLength(ERROR_IDS.length);
  });

  it.each([
    ['balot', 'omnikv explain ballot'],
    ['qurom', 'omnikv explain quorum'],
    ['quorum connection', 'omnikv explain'],
    ['election-timeuot', 'omnikv explain election timeout'],
    ['no-qorum', 'omnikv explain OMNIKV_NO_QUORUM'],
    ['OMNIKV_BALLOT', 'omnikv explain'],
    ['leader move', 'omnikv leader move --help'],
    ['', 'omnikv explain'],
  ])('answers %j with what to type instead', async (text, suggestion) => {
    const { status, stderr } = await explain(text);
    expect(status).toBe(64);
    expect(stderr).toContain(`\n  try: ${suggestion}\n`);
  });
});
