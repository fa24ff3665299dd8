/** The client and `omnikv/testing` work in test runners that replace timers, clocks and other globals. */

import { execFile } from 'node:child_process';
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, it } from 'vitest';

import { linkedProject } from '../support/examples.ts';
import { jestProgram, jsdomEnvironment } from '../support/jest.ts';

const ROOT = join(import.meta.dirname, '../..');

let project: string;

beforeEach(() => {
  project = linkedProject();
  cpSync(join(ROOT, 'test/fixtures/runners/scenario.cjs'), join(project, 'scenario.cjs'));
  writeFileSync(join(project, 'package.json'), '{}');
});
afterEach(() => rmSync(project, { recursive: true, force: true }));

/** Returns everything that the runner printed. Rejects if a test failed. */
async function run(file: string, source: string, args: readonly string[]): Promise<string> {
  writeFileSync(join(project, file), source);
  const env = { PATH: process.env.PATH, TMPDIR: tmpdir(), NO_COLOR: '1' };
  const options = { cwd: project, env, timeout: 110_000 };
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args, options);
  return stdout + stderr;
}

it('works under node:test with timers mocked before the import', async () => {
  const source = `
    const { mock, test } = require('node:test');
    mock.timers.enable();
    const modules = [require('omnikv/testing'), require('omnikv/client')];
    test('scenario', () => require('./scenario.cjs')(...modules));`;
  expect(await run('a.test.cjs', source, ['a.test.cjs'])).toMatch(/pass 1$/m);
});

it('works under Vitest with fake timers installed after the import', async () => {
  const source = `
    import * as client from 'omnikv/client';
    import * as testing from 'omnikv/testing';
    import scenario from './scenario.cjs';
    it('scenario', async () => {
      vi.useFakeTimers({ now: new Date('2100-01-01') });
      await scenario(testing, client);
    }, 100_000);`;
  const server = `{ deps: { external: [/dist/, /scenario/] } }`;
  writeFileSync(
    join(project, 'vitest.config.mjs'),
    `export default { test: { globals: true, server: ${server} } };`,
  );
  const args = [join(ROOT, 'node_modules/vitest/vitest.mjs'), 'run'];
  expect(await run('a.test.mjs', source, args)).toMatch(/Tests +1 passed/);
});

it('works under Jest in jsdom with fake timers installed before the import', async () => {
  const source = `
    const modules = [require('omnikv/testing'), require('omnikv/client')];
    it('scenario', () => require('./scenario.cjs')(...modules), 100_000);`;
  const config = {
    testEnvironment: jsdomEnvironment(),
    fakeTimers: { enableGlobally: true, now: 0 },
    transform: {},
    watchman: false,
    cache: false,
  };
  const args = [jestProgram(), '--config', JSON.stringify(config)];
  expect(await run('a.test.js', source, args)).toMatch(/Tests: +1 passed/);
});
