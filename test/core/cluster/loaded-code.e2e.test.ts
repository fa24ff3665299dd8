/** How much of the built package a program loads if it uses only the log. */

import { execa } from 'execa';
import { expect, it } from 'vitest';

import { ROOT } from '../../style/sources.ts';

const programOf = (load: string, rest: string) => `
import { statSync } from 'node:fs';
import { createRequire, registerHooks } from 'node:module';

let loadedBytes = 0;
registerHooks({
  load(url, context, next) {
    if (url.startsWith('file:')) loadedBytes += statSync(new URL(url)).size;
    return next(url, context);
  },
});
const require = createRequire(import.meta.url);
const { MemoryStorage, OmniPaxosConfig, defineMachine, replicate } = await ${load}('omnikv');
const server = new OmniPaxosConfig({ configurationId: 1, pid: 1, peers: [] }).build(new MemoryStorage());
server.append('lamp');
while (server.getDecidedIdx() === 0) server.tick();
${rest}
process.stdout.write(String(loadedBytes));
`;

/** The node is loaded before it finds that the directory cannot be created. */
const REPLICATE = `
const machine = defineMachine({ name: 'empty', initial: () => ({}), apply() {} });
await replicate(machine, { dir: '/dev/null/dir', node: 1, peers: { 1: '/dev/null/1.sock' } }).catch(() => {});
`;

async function loadedBytes(load: string, rest = '') {
  const input = programOf(load, rest);
  const { stdout } = await execa(process.execPath, ['--input-type=module'], { cwd: ROOT, input });
  return Number(stdout);
}

it.each([
  ['import', 2_590_259],
  ['require', 2_850_470],
])('with %s, the log loads at most half of the %d bytes of 0.11.0', async (load, oldBytes) => {
  expect(await loadedBytes(load)).toBeLessThanOrEqual(oldBytes / 2);
  expect(await loadedBytes(load, REPLICATE), 'the control').toBeGreaterThan(oldBytes / 2);
});
