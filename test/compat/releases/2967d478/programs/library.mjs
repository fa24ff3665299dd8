import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import { isStopSign, MemoryStorage, OmniPaxosConfig, PersistentStorage } from 'omnikv';
import { storageContract } from 'omnikv/testing';
import { append, close, leaderOf, runUntil, startServer, words } from './logs.mjs';
import { operateJobs, startShop } from './machine.mjs';

assert.equal(typeof createRequire(import.meta.url)('omnikv').OmniPaxos, 'function');
mkdirSync('new');
process.chdir('new');

// The README's single server. This loop never flushes, because tick() does.
const { storage } = await PersistentStorage.openOrCreate({ path: 'my-log' });
const single = new OmniPaxosConfig({ configurationId: 1, pid: 1, peers: [] }).build(storage);
single.append({ key: 'a', value: 5n });
while (single.getDecidedIdx() < 1) {
  single.tick();
  await sleep(1);
}
assert.deepEqual([...single.takeDecided()], [{ kind: 'entry', idx: 0, nextIdx: 1, entry: { key: 'a', value: 5n } }]);
await storage.close();

// Servers in memory send their messages as JSON, and a fourth one joins them.
const ADDRESS = { street: 'High Street', since: new Date(7), numbers: new Map([[1n, Infinity]]) };
const servers = [1, 2, 3, 4].map((pid) => {
  const peers = [1, 2, 3].filter((peer) => peer !== pid);
  return new OmniPaxosConfig({ configurationId: 1, pid, peers }).build(new MemoryStorage(), { isJoining: pid === 4 });
});
function run(ticks) {
  for (let tick = 0; tick < ticks; tick++) {
    for (const server of servers) {
      server.tick();
      for (const message of server.takeOutgoingMessages()) servers[message.to - 1].handleIncoming(JSON.parse(JSON.stringify(message)));
    }
  }
}
run(200);
const leader = servers.find((server) => server.status().leaderPid === server.status().pid);
servers.find((server) => server !== leader).append(ADDRESS);
run(200);
leader.requestRead(1);
run(5);
assert.deepEqual(leader.takeReadyReads(), [{ kind: 'ready', id: 1, readIdx: 1 }]);
leader.reconfigure({ members: [1, 2, 3, 4], metadata: 'grown' });
run(200);
for (const server of servers) {
  assert.deepEqual(server.getConfiguration().members, [1, 2, 3, 4]);
  assert.deepEqual(server.read(0), { kind: 'decided', idx: 0, entry: ADDRESS });
  assert.deepEqual(server.readDecided(0).map(isStopSign), [false, true]);
}
assert.throws(() => leader.handleIncoming({}), { code: 'OMNIKV_INVALID_INPUT' });

// A server that has lost its storage stops, instead of voting.
const emptied = servers.findIndex((server, at) => at < 3 && server.getCurrentLeader().pid !== at + 1);
servers[emptied] = new OmniPaxosConfig({ configurationId: 1, pid: emptied + 1, peers: [1, 2, 3].filter((peer) => peer !== emptied + 1) }).build(new MemoryStorage());
assert.throws(() => run(200), { code: 'OMNIKV_DATA_MISSING' });

// A named log takes snapshots, and a server that has missed the compacted entries restores one.
const start = (pid, method) => startServer('named', pid, [1, 2, 3].filter((peer) => peer !== pid), { method, hasSnapshots: true });
const named = await Promise.all([1, 2, 3].map((pid) => start(pid, 'create')));
await append(named, words(0, 3));
const { pid: leaderPid } = (await leaderOf(named)).status();
const absent = named.find(({ pid }) => pid !== leaderPid);
const present = named.filter((node) => node !== absent);
await close([absent]);
for (let count = 3; count < 63; count += 5) await append(present, words(count, count + 5));
await runUntil(present, () => present.every(({ server }) => server.getCompactedIdx() > 3));
const returned = await start(absent.pid, 'open');
await append([...present, returned], words(63, 64));
assert.deepEqual(returned.state, words(0, 64));
assert.ok(returned.items.some(({ kind }) => kind === 'snapshot'));
await close([...present, returned]);

for (const { run } of storageContract({ create: () => new MemoryStorage(), open: false, makeEntry: (number) => `entry ${number}` })) await run();

const nodes = await startShop('shop');
assert.equal(typeof (await nodes[2].submit({ buyer: 'cy', count: 2n, note: new Date(7) })), 'number');
await assert.rejects(nodes[0].submit({ buyer: 'eve', count: 4n }), { code: 'OMNIKV_COMMAND_FAILED' });
assert.deepEqual(await nodes[1].read((state) => state), { stock: new Map([['lamp', 3n]]), orders: [{ buyer: 'cy', note: new Date(7) }], buyers: new Set(['cy']) });
assert.deepEqual(nodes[1].members, [1, 2, 3]);
await nodes[0].finishUpgrade();
await Promise.all(nodes.map((node) => node.close()));
await operateJobs();
console.log('ok');
