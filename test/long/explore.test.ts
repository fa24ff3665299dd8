/** The exhaustive search at its widest bounds, with the mutants of every scenario. */

import { execaNode } from 'execa';
import { expect, it } from 'vitest';

import { ROOT } from '../style/sources.ts';

it('every scenario holds to its end, and exposes its mutants', { timeout: 7_200_000 }, async () => {
  const { exitCode, stdout } = await execaNode('scripts/explore.js', ['--tier', 'wide'], {
    cwd: ROOT,
    nodeOptions: [],
    stdout: ['pipe', 'inherit'],
    stderr: 'inherit',
    reject: false,
  });
  expect(stdout.split('\n').filter((line) => line.startsWith('FAIL'))).toEqual([]);
  expect(stdout).toMatch(/^([1-9]\d*) of \1 searches passed/m);
  expect(exitCode).toBe(0);
});
