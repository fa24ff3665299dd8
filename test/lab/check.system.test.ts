/** `omnikv check` on files and standard input: verdicts, exit statuses and invalid files. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { HISTORY_HEADER } from '../../src/lab/checker/index.ts';
import { envelopeOf, runCli, type CliResult } from '../support/cli.ts';
import { suiteDirectory } from '../support/temporary-directory.ts';

const directory = suiteDirectory();

const put = (value: number) => ({
  operation: { kind: 'put', key: 'x', value: { kind: 'u64', value: String(value) } },
  result: { kind: 'stored' },
});
const get = (value: number) => ({
  operation: { kind: 'get', key: 'x' },
  result: { kind: 'value', value: { kind: 'u64', value: String(value) } },
});
const during = (call: number, end: number, what: object) => ({
  client: 1,
  call,
  return: end,
  ...what,
});

const GOOD = [during(0, 1, put(1)), during(2, 5, put(2)), during(3, 4, get(1))];
const STALE = [during(0, 1, put(1)), during(2, 3, put(2)), during(4, 5, get(1))];

function textOf(lines: readonly object[]): string {
  return [HISTORY_HEADER, ...lines.map((line) => JSON.stringify(line)), ''].join('\n');
}

async function check(text: string | Buffer, ...flags: readonly string[]): Promise<CliResult> {
  writeFileSync(join(directory, 'h.ndjson'), text);
  const options = { cwd: directory, process: 'shared' } as const;
  return await runCli(['check', 'h.ndjson', ...flags], options);
}

describe('omnikv check', () => {
  it('U10: exits with 0 and prints VALID for a linearizable history', async () => {
    const { status, stdout } = await check(textOf(GOOD));
    expect({ status, stdout }).toEqual({
      status: 0,
      stdout: 'VALID: 3 operations on 1 key, 0 of unknown outcome\n',
    });
    const json = envelopeOf(await check(textOf(GOOD), '--json'));
    expect(json).toEqual({ ok: true, verdict: 'valid', operations: 3, keys: 1, unknown: 0 });
  });

  it('U10: exits with 1 and prints INVALID for a stale read, and shows the conflicting operations', async () => {
    const { status, stdout, stderr } = await check(textOf(STALE));
    expect(status).toBe(1);
    expect(stdout).toMatch(/^INVALID: key "x"/);
    expect(stdout).toMatch(/^1 +\d+ +\d+ +get → 1$/m);
    expect(stderr).toContain('OMNIKV_NOT_LINEARIZABLE');
    const json = envelopeOf(await check(textOf(STALE), '--json'));
    expect(json).toMatchObject({ ok: false, verdict: 'invalid', key: 'x' });
    expect(json.window).toContainEqual(STALE[2]);
  });

  it('U10: exits with 2 and prints UNDECIDED when it times out', async () => {
    // Increments with unknown outcomes have far too many orders to search in a millisecond.
    const unknown = Array.from({ length: 40 }, (_, i) => ({
      client: i,
      call: 0,
      operation: { kind: 'increment', key: 'x', by: String(2 ** i) },
    }));
    const last = during(1, 2, get(7 + 2 ** 39));
    const impossible = during(3, 4, get(5));
    const text = textOf([...unknown, last, impossible]);
    const answer = envelopeOf(await check(text, '--timeout', '1ms', '--json'));
    expect([1, 2]).toContain(answer.error?.exit);
    expect(answer.verdict).toBe(answer.error?.exit === 2 ? 'undecided' : 'invalid');
  });

  it('ignores a partial last line, which a killed recorder may leave', async () => {
    const half = JSON.stringify(GOOD[2]).slice(0, 40);
    const { status, stdout, stderr } = await check(textOf(GOOD.slice(0, 2)) + half);
    expect(status).toBe(0);
    expect(stdout).toContain('2 operations');
    expect(stderr).toContain('the last line is cut off');
    expect((await check(textOf(GOOD).trimEnd())).stdout).toContain('3 operations');
  });

  it.each([
    ['CRLF', Buffer.from(textOf(STALE).replaceAll('\n', '\r\n'))],
    ['a byte-order mark', Buffer.from(`\uFEFF${textOf(STALE)}`)],
    ['UTF-16', Buffer.from(`\uFEFF${textOf(STALE)}`, 'utf16le')],
  ])('gives the same verdict for a history that an editor saved with %s', async (_how, bytes) => {
    expect((await check(bytes)).stdout).toBe((await check(textOf(STALE))).stdout);
  });

  it('reports a history that is not text', async () => {
    const { status, stderr } = await check(Buffer.from(`${textOf(GOOD)}\xff\n`, 'latin1'));
    expect([status, stderr]).toEqual([65, expect.stringContaining('is not UTF-8 text')]);
  });

  it('reads standard input on request', async () => {
    const { status } = await runCli(['check', '-'], { input: textOf(GOOD) });
    expect(status).toBe(0);
  });

  it.each([
    ['', 1],
    ['{"format":"omnikv-history","version":3}\n', 1],
    ['key 5\n', 1],
    [`${HISTORY_HEADER}\n{"id":1,"return":5}\n`, 2],
    [`${HISTORY_HEADER}\n\nnull\n`, 3],
    ['\u0000\u0001\n', 1],
  ])('exits with 65 for an invalid history: %j', async (text, line) => {
    const { error } = envelopeOf(await check(text, '--json'));
    expect(error).toMatchObject({ code: 'OMNIKV_INVALID_HISTORY', exit: 65 });
    expect(error?.message).toContain(`"h.ndjson", line ${line}: `);
  });

  it.each([['missing.ndjson'], ['.']])(
    'exits with 64 for %s, which cannot be read',
    async (file) => {
      const options = { cwd: directory, process: 'shared' } as const;
      const { error } = envelopeOf(await runCli(['check', file, '--json'], options));
      expect(error?.exit).toBe(64);
    },
  );
});
