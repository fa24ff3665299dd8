/** The built log library in Jest's default environment, whose globals belong to another realm than Node's. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execaNode } from 'execa';
import { it, onTestFinished } from 'vitest';

import { ROOT } from '../../style/sources.ts';
import { jestProgram } from '../../support/jest.ts';

const TESTS = `
const { bytesCodec, MemoryStorage, OmniPaxosConfig, PersistentStorage, withStopSigns } =
  require(${JSON.stringify(join(ROOT, 'dist/cjs/index.cjs'))});

const order = { order: 7, items: [{ name: 'lamp' }], total: 5n };
const bytes = new TextEncoder().encode('lamp');
const inMemory = async () => new MemoryStorage();
const onDisk = (codec) => (path) => PersistentStorage.create({ path, codec });

test.each([
  ['memory', inMemory, [order, structuredClone(order), bytes, structuredClone(new Map([[1, new Date(5)]]))]],
  ['json', onDisk(), [order, structuredClone(order)]],
  ['bytes', onDisk(withStopSigns(bytesCodec)), [bytes, Buffer.from('ab'), Uint8Array.of(1)]],
])('three servers decide and keep entries of both realms: %s', async (name, create, entries) => {
  const pids = [1, 2, 3];
  const storages = await Promise.all(pids.map((pid) => create(name + pid)));
  const build = (pid) =>
    new OmniPaxosConfig({ configurationId: 1, pid, peers: pids.filter((peer) => peer !== pid) })
      .build(storages[pid - 1], { clusterName: 'shop' });
  const servers = pids.map(build);
  async function runUntil(isDone) {
    for (let tick = 0; !servers.every(isDone); tick++) {
      expect(tick).toBeLessThan(2000);
      for (const [at, server] of servers.entries()) {
        server.tick();
        server.durable(await storages[at].flush());
        for (const message of server.takeOutgoingMessages())
          servers[message.to - 1].handleIncoming(structuredClone(message));
      }
    }
  }
  await runUntil((server) => server.isSynchronised);
  const follower = servers.find((server) => server.status().role === 'follower');
  const indices = [];
  for (const entry of entries) follower.appendNotify(entry).then((idx) => indices.push(idx));
  await runUntil((server) => indices.length === entries.length && server.getDecidedIdx() === entries.length);
  servers[0] = build(1);
  await runUntil((server) => server.isSynchronised);
  expect(indices).toEqual([...entries.keys()]);
  const shown = (entry) => (ArrayBuffer.isView(entry) ? [...entry] : require('node:util').inspect(entry, { depth: 9 }));
  for (const server of servers) expect(server.readDecided(0).map(shown)).toEqual(entries.map(shown));
  await Promise.all(storages.map((storage) => storage.close()));
}, 120_000);
`;

it('the log works under Jest on both storages', async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'omnikv-jest-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFileSync(join(cwd, 'package.json'), '{ "jest": { "transform": {} } }');
  writeFileSync(join(cwd, 'log.test.js'), TESTS);
  await execaNode(jestProgram(), ['--no-cache', '--watchman=false'], { cwd });
});
