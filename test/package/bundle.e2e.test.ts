/** A program and the built package in one bundle for Node.js. */

import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa, execaNode } from 'execa';
import { expect, it, onTestFinished } from 'vitest';

import { ROOT } from '../style/sources.ts';
import { requireInstalled } from '../support/jest.ts';

const PROGRAM = `
import { defineMachine, issueCredentials, OmniPaxosConfig, PersistentStorage, replicate } from 'omnikv';

async function main() {
  const storage = await PersistentStorage.create({ path: 'log' });
  const server = OmniPaxosConfig.withToml('server.toml').build(storage, { clusterName: 'shop' });
  server.append('lamp');
  while (server.getDecidedIdx() === 0) {
    server.tick();
    server.durable(await storage.flush());
  }
  console.log(server.readDecided(0)[0]);
  await storage.close();

  const apply = (state, by) => (state.count += by);
  const counter = defineMachine({ name: 'counter/1', initial: () => ({ count: 0 }), apply });
  const node = await replicate(counter, { dir: 'counter', node: 1, peers: { 1: '1.sock' } });
  console.log(String(await node.submit(5, { deadlineMs: 90_000 })));
  await node.close();

  await issueCredentials('credentials', [1]).catch((error) => console.log(error.suggestions[0]));
}
main();
`;

const ADVICE = [expect.stringContaining('--external:omnikv')];
const LIBRARY = join(ROOT, 'dist/esm/index.js');

async function esbuild(cwd: string, format: 'cjs' | 'esm') {
  await requireInstalled('esbuild').build({
    absWorkingDir: cwd,
    entryPoints: ['program.mjs'],
    bundle: true,
    platform: 'node',
    format,
    alias: { omnikv: LIBRARY },
    logLevel: 'error',
    outfile: 'dist/main.js',
  });
}

async function webpack(cwd: string) {
  cpSync(join(ROOT, 'test/support/webpack'), cwd, { recursive: true });
  const env = { NODE_EXTRA_CA_CERTS: process.env.NPM_EXTRA_CA_CERTS };
  await execa({ cwd, env })`npm ci --ignore-scripts --no-audit --no-fund --prefer-offline`;
  const config = {
    mode: 'production',
    optimization: { minimize: false },
    target: 'node',
    entry: './program.mjs',
    resolve: { alias: { omnikv: LIBRARY } },
  };
  const script = `require('webpack')(${JSON.stringify(config)}, (error, stats) => {
    if (error || stats.hasErrors()) throw error ?? new Error(stats.toString());
  })`;
  await execa(process.execPath, ['-e', script], { cwd });
}

it.each([
  ['esbuild in CommonJS', (cwd: string) => esbuild(cwd, 'cjs'), ADVICE],
  ['esbuild in ESM', (cwd: string) => esbuild(cwd, 'esm'), ADVICE],
  // A bundle of webpack remembers where the package was, and finds it there.
  ['webpack', webpack, []],
])(
  'a bundle of %s runs a log and a machine, and says what a call that needs the package lacks',
  async (_, bundle, advice) => {
    const cwd = mkdtempSync(join(tmpdir(), 'omnikv-bundle-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    writeFileSync(join(cwd, 'program.mjs'), PROGRAM);
    writeFileSync(join(cwd, 'server.toml'), 'configuration_id = 1\npid = 1\npeers = []\n');
    await bundle(cwd);
    const { stdout } = await execaNode('dist/main.js', { cwd, lines: true });
    expect(stdout).toEqual(['lamp', '5', ...advice]);
  },
  600_000,
);
