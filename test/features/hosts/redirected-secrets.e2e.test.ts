/** A shell creates the file of a redirection with its umask, which usually lets every user read it. */

import { chmodSync, statSync, writeFileSync } from 'node:fs';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { cliEnvironment } from '../../support/cli.ts';
import { OMNIKV } from '../../support/run-process.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

const cluster = new TempCluster();

beforeAll(async () => {
  const [port] = await freePorts(1);
  await cluster.ok('init', '--nodes', '1', '--listen', `127.0.0.1:${port}`);
  await cluster.ok('start');
});

afterAll(async () => await cluster.dispose());

async function modeAfter(line: string, umask = '022'): Promise<string> {
  const options = { cwd: cluster.directory, env: cliEnvironment(), extendEnv: false };
  await execa('sh', ['-c', `umask ${umask}; "$@" ${line}`, 'sh', ...OMNIKV], options);
  return (statSync(cluster.path(line.split(' ').at(-1)!)).mode & 0o777).toString(8);
}

it.each([
  'token > token',
  'keygen - > key',
  'invite reader app > invitation',
  'access password app2 --role reader > password',
  'export > export',
  'backup - > backup',
  'backup /dev/fd/3 3> descriptor',
])('only the owner can read the file of %s', async (line) => {
  expect(await modeAfter(line)).toBe('600');
});

it('keeps the mode of a file that has content, or that gets no secret', async () => {
  writeFileSync(cluster.path('notes'), 'mine\n');
  const before = (statSync(cluster.path('notes')).mode & 0o777).toString(8);
  expect(await modeAfter('token >> notes')).toBe(before);
  expect(await modeAfter('export --output data.jsonl > summary')).toBe('644');
});

it.each([
  ['640', '640'],
  ['644', '600'],
])('overwrites a file of mode %s, and leaves it with mode %s', async (before, after) => {
  const path = cluster.path(`nightly${before}`);
  writeFileSync(path, 'yesterday\n');
  chmodSync(path, before);
  // Only the time of its creation shows that the file is not the shell's.
  await until(() => {
    chmodSync(path, before);
    return statSync(path).ctimeMs > statSync(path).birthtimeMs;
  }, 'a later time');
  const isKnown = statSync(path).birthtimeMs > 0;
  expect(await modeAfter(`token > nightly${before}`)).toBe(isKnown ? after : '600');
});

it('closes a new file to the group too', async () => {
  expect(await modeAfter('token > of-group', '027')).toBe('600');
});
