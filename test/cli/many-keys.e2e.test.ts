/**
 * Finding and deleting more keys than one request or one command line takes.
 */

import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { spawnSync } from 'node:child_process';
import { RUN_JS, cliEnvironment, withoutProgress } from '../support/cli.ts';
import { TempCluster } from '../support/temp-cluster.ts';

const cluster = new TempCluster();
afterAll(async () => await cluster.dispose());

const COUNT = 1_500;
/** Spaces, quotes and line breaks, which a shell or xargs would split. */
const ODD = ['k a', "k'", 'k"', 'k\n1', 'k\t2', 'k\\t2', '-k'];

/** A test that deletes no key sets this, so that the next one can skip the setup. */
let areKeysLeft = false;
beforeAll(async () => {
  await cluster.ok('init', '--nodes', '1');
  await cluster.ok('start');
});
beforeEach(async () => {
  const isReady = areKeysLeft;
  areKeysLeft = false;
  if (isReady) return;
  const keys = [...Array.from({ length: COUNT }, (_, at) => `k${at}`), ...ODD];
  const puts = [...keys, 'other'].map((key) => `${JSON.stringify({ op: 'put', key, value: 1 })}\n`);
  expect((await cluster.run(['batch'], { input: puts.join('') })).status).toBe(0);
});

function shell(script: string): string {
  const omnikv = `omnikv() { "${process.execPath}" "${RUN_JS}" "$@"; }; export -f omnikv`;
  const { stdout, stderr } = spawnSync('bash', ['-o', 'pipefail', '-c', `${omnikv}\n${script}`], {
    cwd: cluster.directory,
    env: cliEnvironment(),
    encoding: 'utf8',
  });
  expect(withoutProgress(stderr)).toBe('');
  return stdout;
}

describe('del', () => {
  it('accepts exactly what scan lists, whatever characters the keys contain', async () => {
    const left = ODD.length - 1;
    expect(shell('omnikv scan k --keys --null | omnikv del --stdin --null')).toBe(
      `${COUNT + left}\n`,
    );
    expect(await cluster.ok('scan', '--keys')).toBe('-k\nother');
  });

  it('accepts more keys on its command line than fit in one request', async () => {
    const keys = Array.from({ length: COUNT }, (_, at) => `k${at}`);
    expect(await cluster.ok('del', ...keys)).toBe(String(COUNT));
    expect(await cluster.json('del', ...keys)).toMatchObject({ ok: true, count: 0 });
    expect(await cluster.ok('get', 'other')).toBe('1');
  });

  it('accepts a prefix, but never an empty one', async () => {
    expect((await cluster.run(['del', '--prefix', ''])).status).toBe(64);
    expect(await cluster.json('del', '--prefix', 'k')).toMatchObject({
      ok: true,
      count: COUNT + ODD.length - 1,
    });
    expect(await cluster.ok('scan', '--keys')).toBe('-k\nother');
  });

  it('reads standard input only on request, and uses its lines verbatim', async () => {
    expect((await cluster.run(['del'], { input: 'k1\n' })).status).toBe(64);
    expect((await cluster.run(['del', '-'], { input: 'k1\n' })).stdout).toBe('0\n');
    const { stdout } = await cluster.run(['del', '--stdin'], { input: 'k1\r\nk a\nnone\n' });
    expect(stdout).toBe('2\n');
  });

  it.each([
    ['del', 'k1', '--prefix', 'k'],
    ['del', '--prefix', 'k', '--stdin'],
    ['del', 'k1', '--null'],
    ['del', '--prefix', 'k', '--request-id', `${'0'.repeat(32)}@1`],
    ['scan', 'k', '--null'],
    ['del', 'other', '--json=k1'],
    ['del', 'k1', '--json', 'true'],
    ['', 'del', 'k1'],
  ])('rejects conflicting flags: %s %s %s', async (...args) => {
    expect((await cluster.run(args)).status).toBe(64);
    expect(await cluster.ok('get', 'k1')).toBe('1');
    areKeysLeft = true;
  });
});

describe('a pipe from scan to del', () => {
  const put = async (...keys: readonly string[]) => {
    const input = keys.map((key) => `${JSON.stringify({ op: 'put', key, value: 1 })}\n`).join('');
    expect((await cluster.run(['batch'], { input })).status).toBe(0);
    areKeysLeft = true;
  };

  it('with --null deletes exactly the listed keys', async () => {
    await put('z\0other', 'z\0', 'z\nother', 'z\r', 'z ', `z${'\0'.repeat(1_023)}`);
    expect(shell('omnikv scan z --keys --null | omnikv del --stdin --null')).toBe('6\n');
    expect(await cluster.ok('get', 'other')).toBe('1');
  });

  it('without --null keeps blanks and backslashes', async () => {
    await put('y ', 'y\\new', 'y');
    expect(shell('omnikv scan y --keys --from "y " | omnikv del --stdin')).toBe('2\n');
    expect(await cluster.ok('get', 'y')).toBe('1');
  });

  it('fails if a line could mean another key, and deletes neither', async () => {
    await put('a\tb', 'a\\tb', 'b\\n\r', 'c\0', '\uFEFFother', 'd');
    const scans = [
      ['a\t', '--keys'],
      ['b', '--keys'],
      ['c', '--keys'],
      ['\uFEFF', '--keys'],
      ['d'],
      ['d', '--keys', '--null'],
    ];
    for (const words of scans) {
      const { stdout: input } = await cluster.run(['scan', ...words]);
      const { status, stderr } = await cluster.run(['del', '--stdin'], { input });
      expect([status, stderr], input).toEqual([64, expect.stringContaining('--null')]);
    }
    expect(await cluster.ok('del', 'a\tb', 'a\\tb', 'other', 'd')).toBe('4');
  });
});
