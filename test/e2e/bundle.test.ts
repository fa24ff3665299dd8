/** A program and the built package in one CommonJS file, as `esbuild --bundle --platform=node` writes it. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execaNode } from 'execa';
import { build } from 'rolldown';
import { expect, it, onTestFinished } from 'vitest';

import { ROOT } from '../style/sources.js';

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

it('a bundle runs a log and a machine, and says what a call that needs the package lacks', async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'omnikv-bundle-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFileSync(join(cwd, 'program.mjs'), PROGRAM);
  writeFileSync(join(cwd, 'server.toml'), 'configuration_id = 1\npid = 1\npeers = []\n');
  await build({
    cwd,
    input: 'program.mjs',
    platform: 'node',
    resolve: { alias: { omnikv: join(ROOT, 'dist/esm/index.js') } },
    // Unlike Rolldown, esbuild has no substitute for this value in CommonJS.
    transform: { define: { 'import.meta.url': 'undefined' } },
    logLevel: 'silent',
    output: { format: 'cjs', file: 'bundle.cjs', codeSplitting: false },
  });
  const { stdout } = await execaNode('bundle.cjs', { cwd, lines: true });
  expect(stdout).toEqual(['lamp', '5', expect.stringContaining('--external:omnikv')]);
});
