import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { encodeMessage, jsonCodec, MemoryStorage, MessageReader, OmniPaxosConfig, PersistentStorage } from 'omnikv';

assert.equal(typeof createRequire(import.meta.url)('omnikv').OmniPaxos, 'function');

const codec = jsonCodec();
const reader = new MessageReader(codec);
const servers = [1, 2, 3, 4].map((pid) => {
  const peers = [1, 2, 3].filter((peer) => peer !== pid);
  return new OmniPaxosConfig({ configurationId: 1, pid, peers }).build(new MemoryStorage(), { isJoining: pid === 4 });
});
function run(ticks) {
  for (let tick = 0; tick < ticks; tick++) {
    for (const server of servers) {
      server.tick();
      for (const sent of server.takeOutgoingMessages()) {
        for (const message of reader.push(encodeMessage(sent, codec))) servers[message.to - 1].handleIncoming(message);
      }
    }
  }
}

run(200);
const leader = servers.find((server) => server.status().leaderPid === server.status().pid);
assert.deepEqual(leader.status().election.followed, leader.getPromise());
leader.append({ n: 1n });
run(200);
leader.reconfigure({ members: [1, 2, 3, 4], metadata: 'grown' });
run(200);
for (const server of servers) {
  assert.deepEqual(server.getConfiguration().members, [1, 2, 3, 4]);
  assert.deepEqual(server.read(0), { kind: 'decided', idx: 0, entry: { n: 1n } });
  assert.equal(server.read(1).entry.stopSign.metadata, 'grown');
}
assert.throws(() => leader.handleIncoming({}), { code: 'OMNIKV_INVALID_INPUT' });

const storage = await PersistentStorage.open({ path: 'log' });
const server = new OmniPaxosConfig({ configurationId: 1, pid: 7, peers: [] }).build(storage);
const { info, bytes } = await storage.loadSnapshot();
assert.deepEqual([info.snapshotIdx, ...bytes], [1, 1, 2, 3]);
server.compact(info);
server.append('new');
while (server.getDecidedIdx() < 3) {
  server.tick();
  server.durable(await storage.flush());
}
assert.deepEqual(server.readDecided(1), [{ big: 2n ** 64n }, 'new']);
await storage.close();
console.log('ok');
