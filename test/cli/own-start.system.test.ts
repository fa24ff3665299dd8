/** A program that starts again in its own process leaves no child of the earlier one behind. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

import { afterReaping } from '../../src/cli/base/own-start.ts';

/** Stands for the child's pid, which only the first program knows. */
const CHILD = 999_999_999;

it('reaps a child that exits after the restart, and then runs the program with its words', async () => {
  const program = `let isThere = true;
    try { process.kill(process.env.CHILD, 0); } catch ({ code }) { isThere = code !== 'ESRCH'; }
    console.log(JSON.stringify([isThere, process.argv.slice(1)]))`;
  const unusual = ['two words', '', '$HOME "*"'];
  const words = afterReaping(CHILD, [process.execPath, '-e', program, ...unusual]);
  const quoted = words.map((word, at) => (word === String(CHILD) ? '"$CHILD"' : `"\${${at + 1}}"`));
  const first = `sleep 0.5 & export CHILD=$!; exec ${quoted.join(' ')}`;
  const { stdout } = await promisify(execFile)('/bin/sh', ['-c', first, 'sh', ...words]);
  expect(JSON.parse(stdout)).toEqual([false, unusual]);
});

it('gives up on a child that does not exit after the given number of polls', async () => {
  const [shell, ...words] = afterReaping(process.pid, ['echo', 'started'], 2);
  const { stdout, stderr } = await promisify(execFile)(shell!, ['-x', ...words]);
  expect(stdout).toBe('started\n');
  expect(stderr.match(/sleep/g)).toHaveLength(2);
});
