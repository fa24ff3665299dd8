/** Tab completion: the candidates for a partly typed line, and their use in bash. */

import { execFile } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { RUN_JS, cliEnvironment, runCli } from '../support/cli.ts';
import { TempCluster } from '../support/temp-cluster.ts';

const run = promisify(execFile);
const cluster = new TempCluster('lab');
const bin = `${cluster.root}/bin`;

beforeAll(async () => {
  mkdirSync(bin);
  symlinkSync(RUN_JS, `${bin}/omnikv`);
  await cluster.ok('start');
  for (const key of ['user:1', 'user:22', 'hello world', 'a\nb', 'a\u009bb', 'me@home', 'x y:z'])
    await cluster.ok('put', key, '1');
  await cluster.ok('cut', '1-3');
});
afterAll(async () => await cluster.dispose());

async function offered(line: string, cwd = cluster.directory): Promise<readonly string[]> {
  const { status, stdout, stderr } = await runCli(['complete', line], { cwd, process: 'shared' });
  expect([status, stderr]).toEqual([0, '']);
  return stdout.split('\n').slice(0, -1);
}

describe('omnikv complete', () => {
  it.each([
    ['omnikv sta', ['start', 'status']],
    ['omnikv leader ', ['move']],
    ['omnikv get --cons', ['--consistency']],
    ['omnikv get --consistency ', ['linearizable', 'local']],
    ['omnikv get key --node ', ['1', '2', '3']],
    ['omnikv crash l', ['leader']],
    [
      'omnikv crash 1,',
      ['1,2', '1,3', '1,all', '1,leader', '1,followers', '1,random', '1,minority'],
    ],
    ['omnikv cut 1-', expect.arrayContaining(['1-3', '1-others'])],
    // No node has a link with itself.
    ['omnikv cut 1-1', []],
    ['omnikv heal ', ['1-3']],
    ['omnikv get user:', ['user:1', 'user:22']],
    ['omnikv del user:1 hello\\ w', ['hello world']],
    ['omnikv get a', []],
    ['omnikv put key ', []],
    ["omnikv get 'us", []],
    ['omnikv nonsense ', []],
    ['', expect.any(Array)],
  ])('completes %j', async (line, words) => {
    // Completion waits only a quarter of a second for keys, so the test retries.
    await vi.waitFor(async () => expect(await offered(line)).toEqual(words), 60_000);
  });
});

describe('omnikv completion bash', () => {
  /**
   * The completions for `replaced`, which is the part of the word after readline's last break
   * character.
   */
  async function replies(line: string, replaced: string): Promise<string> {
    const script = `source <(omnikv completion bash)
      COMP_LINE=$1 COMP_POINT=\${#1}; _omnikv omnikv "$2"; printf '%s\\n' "\${COMPREPLY[@]}"`;
    const env = cliEnvironment({ PATH: `${bin}:${process.env.PATH ?? ''}` });
    const options = { cwd: cluster.directory, env };
    return (await run('bash', ['-c', script, 'bash', line, replaced], options)).stdout;
  }

  it('returns quoted candidates without the prefix that readline keeps', async () => {
    const lines = [
      ['omnikv get user:', '', '1\n22\n'],
      ['omnikv get hel', 'hel', 'hello\\ world\n'],
      ['omnikv get me@', '@', '@home\n'],
      ['omnikv get x\\ y:', '', 'z\n'],
      ['omnikv crash 1,l', '1,l', '1,leader\n'],
    ] as const;
    for (const [line, replaced, words] of lines) {
      await vi.waitFor(async () => expect(await replies(line, replaced)).toBe(words), 60_000);
    }
  });
});

it('omnikv complete offers nothing without a cluster, or if none of its nodes runs', async () => {
  expect(await offered('omnikv get ', '/')).toEqual([]);
  await cluster.ok('stop');
  expect(await offered('omnikv get ')).toEqual([]);
  expect(await offered('omnikv recover 3')).toEqual(['3']);
});
