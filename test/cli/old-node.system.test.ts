/** omnikv refuses a Node.js that is too old. A preload makes the present one report another version. */

import { cpSync, readdirSync, writeFileSync } from 'node:fs';
import { execa, execaNode } from 'execa';
import { afterAll, expect, it } from 'vitest';

import { OmnikvError } from '../../src/core/base/errors.ts';
import { packagePath } from '../../src/core/base/package-path.ts';
import { OLDEST_NODE } from '../../src/core/base/platform/node/node-version.ts';
import { TempCluster } from '../support/temp-cluster.ts';

const CODE = 'OMNIKV_UNSUPPORTED_PLATFORM';
const STATUS = new OmnikvError(CODE, '').exit;
const OLD = `${OLDEST_NODE - 1}.9.0`;
const MESSAGE = `omnikv needs Node.js ${OLDEST_NODE} or later, but ${process.execPath} is ${OLD}`;

const cluster = new TempCluster();
afterAll(() => cluster.dispose());

/** Returns the flags with which Node.js reports these versions. */
function reporting(versions: Partial<NodeJS.ProcessVersions>): string[] {
  const value = JSON.stringify({ ...process.versions, ...versions });
  const preload = cluster.path('versions.cjs');
  writeFileSync(preload, `Object.defineProperty(process, 'versions', { value: ${value} });`);
  return ['--require', preload];
}

it.each(['get', 'run'])('%s refuses in one line, before it loads anything', async (verb) => {
  // This copy of the launcher has no dist/ to load.
  cpSync(packagePath('bin'), cluster.path('bin'), { recursive: true });
  const words = [...reporting({ node: OLD }), cluster.path('bin/run.js'), verb];
  expect(await execa(process.execPath, words, { reject: false })).toMatchObject({
    exitCode: STATUS,
    stdout: '',
    stderr: `${CODE}: ${MESSAGE}. Install Node.js ${OLDEST_NODE} from https://nodejs.org, and try again.`,
  });
});

it.each([
  { node: `${OLDEST_NODE}.0.0` },
  { node: '100.0.0' },
  { node: OLD, bun: '1.3.0' },
  { node: OLD, deno: '2.5.0' },
])('the command line runs with the versions %j', async (versions) => {
  const words = [...reporting(versions), packagePath('bin/run.js'), '--version'];
  expect((await execa(process.execPath, words)).stdout).toContain('omnikv');
});

it.each(['omnikv', 'omnikv/client', 'omnikv/testing'])(
  '%s refuses to load, with import and with require',
  async (name) => {
    const script = `for (const load of [() => import('${name}'), async () => require('${name}')])
      load().catch(({ code, message }) => console.log(code + ': ' + message));`;
    const words = [...reporting({ node: OLD }), '--eval', script];
    const { stdout } = await execa(process.execPath, words, { cwd: packagePath('.'), lines: true });
    expect(stdout).toEqual([`${CODE}: ${MESSAGE}`, `${CODE}: ${MESSAGE}`]);
  },
);

it('a node that another release spawns refuses, and leaves its data alone', async () => {
  await cluster.ok('init', '--nodes', '1');
  const files = () => readdirSync(cluster.path('data'), { recursive: true });
  const before = files();
  const program = packagePath('dist/core/server/main.bundle.cjs');
  const words = [...reporting({ node: OLD }), program, '--dir', cluster.directory, '--node', '1'];
  const { exitCode, stderr } = await execa(process.execPath, words, { reject: false });
  expect(stderr).toContain(`${CODE}: ${MESSAGE}`);
  expect(exitCode).toBe(STATUS);
  expect(files()).toEqual(before);
});

it.each(['dist/esm/redis-gateway.js', 'dist/cjs/archiver.cjs'])(
  '%s tells the node that spawns it why it refuses',
  async (program) => {
    const { exitCode, ipcOutput } = await execaNode(packagePath(program), [cluster.directory], {
      nodeOptions: reporting({ node: OLD }),
      ipcInput: { isForeground: true },
      serialization: 'json',
      reject: false,
    });
    expect(ipcOutput).toMatchObject([{ failure: { code: CODE, message: MESSAGE } }]);
    expect(exitCode).toBe(STATUS);
  },
);
