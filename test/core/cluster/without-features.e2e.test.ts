/**
 * The core is a product by itself. These tests build a copy of the source that has no features and no
 * lab, and run the design card's six commands with it.
 */

import { spawn } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';

import { processesOf } from '../../../scripts/support/processes.js';
import { cliEnvironment, outputOf, type CliResult } from '../../support/cli.ts';
import { PATIENT } from '../../support/patient-timeout.ts';

const REPOSITORY = resolve(import.meta.dirname, '../../..');
const COPIED = ['bin', 'scripts/build', 'src', 'templates', 'package.json', 'tsconfig.json'];
const LISTS = {
  client: 'CLIENT_FEATURES',
  node: 'NODE_FEATURES',
  cluster: 'CLUSTER_FEATURES',
  commands: 'COMMAND_FEATURES',
};
/** Matches an import from the lab or from a feature's folder, but not from a list. */
const IMPORTS_WHAT_IS_GONE = /'(?:\.\.\/)+(?:lab|features\/\w+)\//;

let root: string;
let copy: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'omnikv-test-'));
  copy = join(root, 'omnikv');
  const gone = ['src/features', 'src/lab'].map((path) => join(REPOSITORY, path));
  const filter = (path: string) => !gone.includes(path);
  for (const path of COPIED)
    cpSync(join(REPOSITORY, path), join(copy, path), { recursive: true, filter });
  symlinkSync(join(REPOSITORY, 'node_modules'), join(copy, 'node_modules'));
  mkdirSync(join(copy, 'src/features'));
  for (const [file, name] of Object.entries(LISTS))
    writeFileSync(join(copy, `src/features/${file}.ts`), `export const ${name} = [];\n`);
  for (const name of globSync('src/commands/**/*.ts', { cwd: copy })) {
    const path = join(copy, name);
    if (IMPORTS_WHAT_IS_GONE.test(readFileSync(path, 'utf8'))) rmSync(path);
  }
});

afterEach(() => {
  for (const { osPid } of processesOf(root)) process.kill(osPid, 'SIGKILL');
  rmSync(root, { recursive: true, force: true, maxRetries: 5 });
});

function runScript(script: string, ...args: string[]): Promise<CliResult> {
  const child = spawn(process.execPath, [join(copy, script), ...args], {
    cwd: root,
    env: cliEnvironment({ OMNIKV_DIR: join(root, 'cluster') }),
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  return outputOf(child);
}

/** Resolves to the standard output of a command that must succeed. */
async function omnikv(...args: string[]): Promise<string> {
  const result = await runScript('bin/run.js', ...args);
  expect(result.status, `omnikv ${args.join(' ')}: ${result.stderr}`).toBe(0);
  return result.stdout;
}

it('the six commands of the design card work without any feature', async () => {
  expect(await runScript('scripts/build/core.js')).toMatchObject({ status: 0, stderr: '' });
  expect(await omnikv('init', '--help')).not.toMatch(/^ +--(?:redis|backup|listen)\b/m);

  expect(await omnikv('init', '--nodes', '3')).toContain('a cluster of 3 nodes');
  expect(await omnikv('start', ...PATIENT)).toContain('3 of 3 nodes running');
  await omnikv('put', 'key', '5', ...PATIENT);
  expect(await omnikv('crash', '2', ...PATIENT)).toContain('node 2 killed');
  expect(await omnikv('recover', '2', ...PATIENT)).toContain('node 2 recovered');
  expect(await omnikv('get', 'key', ...PATIENT)).toBe('5\n');
  // Without flags, `get` takes the short path, which is a bundle of its own.
  expect(await omnikv('get', 'key')).toBe('5\n');
  await omnikv('stop', ...PATIENT);
});

it('control: that build fails if the core imports a feature', async () => {
  const line = "export { queuesFeature } from '../../features/queues/node/feature.ts';\n";
  appendFileSync(join(copy, 'src/core/base/errors.ts'), line);
  const { status, stderr } = await runScript('scripts/build/core.js');
  expect(status).not.toBe(0);
  expect(stderr).toContain('features/queues/node/feature.ts');
});
