/** Z10: the loop that works with a MemoryStorage also works, and is safe, with a PersistentStorage. */

import { setImmediate as yieldLoop } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test, vi, type MockInstance } from 'vitest';
import { MemoryStorage, OmniPaxosConfig } from '../../../../src/index.ts';
import { ManualDisk } from '../../../support/manual-disk.ts';
import { CLUSTER_ID, entry, StorageBench, texts } from '../../../support/storage-bench.ts';

const alone = new OmniPaxosConfig({ configurationId: 1, pid: 1, peers: [] });
let warn: MockInstance;
beforeEach(() => void (warn = vi.spyOn(console, 'warn').mockReturnValue()));
afterEach(() => void vi.restoreAllMocks());
const warnings = () => warn.mock.calls.map((call) => call.at(-1) as string);

async function threeServers(electionTickTimeout = 30) {
  const nodes = await Promise.all(
    [1, 2, 3].map(async (pid) => {
      const bench = new StorageBench({ identity: { clusterId: CLUSTER_ID, pid } });
      const storage = await bench.create();
      const peers = [1, 2, 3].filter((peer) => peer !== pid);
      const config = new OmniPaxosConfig({ configurationId: 1, pid, peers, electionTickTimeout });
      return { disk: bench.fileSystem, storage, server: config.build(storage), sent: new Set() };
    }),
  );
  const run = async (ticks: number) => {
    for (let tick = 0; tick < ticks; tick++) {
      for (const { server, sent } of nodes) {
        server.tick();
        for (const message of server.takeOutgoingMessages()) {
          sent.add(message.body.kind);
          nodes[message.to - 1]!.server.handleIncoming(message);
        }
      }
      await yieldLoop();
    }
  };
  return { nodes, run };
}

test.each([2, 5, 30])('a loop without a flush decides, with a timeout of %i', async (ticks) => {
  const { nodes, run } = await threeServers(ticks);
  await run(200);
  const names = Array.from({ length: 50 }, (_, i) => `entry ${i}`);
  for (const name of names) {
    nodes[1]!.server.append(entry(name));
    await run(1);
  }
  await run(100);
  for (const { server } of nodes) expect(texts(server.readDecided(0))).toEqual(names);
  expect(warnings()).toEqual([]);
});

test.each(['promise', 'accepted'])('a stalled disk holds back every %s', async (kind) => {
  const { nodes, run } = await threeServers();
  const [leader, ...followers] = nodes;
  leader!.server.tryBecomeLeader();
  if (kind === 'accepted') await run(100);
  for (const { disk, sent } of followers) {
    disk.completion = 'manual';
    sent.clear();
  }
  leader!.server.append(entry('a'));
  await run(1_000);
  expect(followers.map(({ sent }) => sent.has(kind))).toEqual([false, false]);
  expect(nodes.map(({ server }) => server.getDecidedIdx())).toEqual([0, 0, 0]);
  // The program has done nothing wrong.
  expect(warnings()).toEqual([]);

  for (const { disk } of followers) {
    disk.completion = 'auto';
    disk.completeAll();
  }
  await run(100);
  expect(followers.map(({ sent }) => sent.has(kind))).toEqual([true, true]);
});

test('a loop that flushes gets no further flush', async () => {
  const storage = await new StorageBench().create();
  const server = alone.build(storage);
  const startFlush = vi.spyOn(storage, 'startFlush');
  for (let pass = 0; pass < 100; pass++) {
    server.tick();
    server.durable(await storage.flush());
    server.append(entry(pass));
  }
  expect(startFlush).toHaveBeenCalledTimes(100);
});

test('the next call throws a failed flush, and so does close', async () => {
  const { nodes, run } = await threeServers();
  const { disk, server, storage } = nodes[0]!;
  await run(200);
  disk.fault = ({ kind }) => (kind === 'sync' ? 'EIO' : undefined);
  server.append(entry('a'));
  await expect(run(20)).rejects.toMatchObject({ code: 'OMNIKV_IO' });
  expect(() => server.takeOutgoingMessages()).toThrow('EIO');
  await expect(storage.close()).rejects.toThrow('EIO');
});

test('close during a flush keeps every entry, although the ticks go on', async () => {
  const bench = new StorageBench();
  const storage = await bench.create();
  const server = alone.build(storage);
  const tickTwice = () => [1, 2].forEach(() => server.tick());
  for (; !server.isSynchronised; await yieldLoop()) server.tick();
  server.append(entry('in flight'));
  tickTwice();
  server.append(entry('queued'));
  const closed = storage.close();
  for (let pass = 0; pass < 50; pass++, await yieldLoop()) tickTwice();
  await closed;
  expect(texts((await bench.open()).entries(0, 2))).toEqual(['in flight', 'queued']);
});

test('a loop that never yields gets one warning', async () => {
  const server = alone.build(await new StorageBench().create());
  for (let tick = 0; tick < 5_000; tick++) server.tick();
  expect(warnings()).toEqual([expect.stringMatching(/server 1: .*never yields.*durable\(await/)]);
});

test("a storage of the program's own gets one warning, and no flush", () => {
  const storage = new ManualDisk();
  const server = alone.build(storage);
  for (let tick = 0; tick < 5_000; tick++) server.tick();
  expect(warnings()).toEqual([expect.stringContaining('durable(await storage.flush())')]);
  expect(storage.flushCount).toBe(0);
});

test('the common mistakes of a JavaScript program are named', () => {
  const storage = new MemoryStorage();
  const server = alone.build(storage, { areMessagesChecked: true });
  const mistakes = {
    'storage is still a promise': () => alone.build(Promise.resolve(storage) as never),
    'pass only its storage': () => alone.build({ storage, origin: 'opened' } as never),
    'needs a storage': () => alone.build(undefined as never),
    'logger needs': () => alone.build(storage, { logger: {} as never }),
    'position is still a promise': () => server.durable(storage.flush() as never),
    'still a string': () => server.handleIncoming('{"to":1}' as never),
    'still bytes': () => server.handleIncoming(Buffer.from('{}') as never),
  };
  for (const [text, call] of Object.entries(mistakes)) expect(call).toThrow(text);
  server.tick();
  expect(server.isSynchronised).toBe(true);
});
