import assert from 'node:assert/strict';
import { MemoryStorage, OmniPaxosConfig, PersistentStorage } from 'omnikv';

/** A codec that names every field, as a program with its own wire format has. */
const FIELDS = `configurationId from to body kind n priority pid acceptedRound decidedIdx acceptedIdx suffix firstIdx
  entries promise fromIdx decidedRound round progress leader isHappy accepted street stopSign`.split(/\s+/);
function transmit(message) {
  const copy = JSON.parse(JSON.stringify(message, FIELDS));
  if (message.body.kind === 'heartbeatReply') copy.body.ballot = { ...message.body.ballot };
  return copy;
}

const servers = [1, 2, 3].map((pid) => {
  const peers = [1, 2, 3].filter((peer) => peer !== pid);
  return new OmniPaxosConfig({ configurationId: 1, pid, peers }).build(new MemoryStorage());
});
function run(ticks) {
  for (let tick = 0; tick < ticks; tick++) {
    for (const server of servers) {
      server.tick();
      for (const message of server.takeOutgoingMessages()) servers[message.to - 1].handleIncoming(transmit(message));
    }
  }
}

run(200);
const leader = servers.find((server) => server.status().leader === server.status().pid);
assert.deepEqual(leader.status().election.leader, leader.getPromise());
assert.deepEqual(leader.status().peers[0].lastReply.leader, leader.getPromise());
const entry = { street: 'High Street', stopSign: true };
servers.find((server) => server !== leader).append(entry);
run(5);
leader.requestRead(1);
run(5);
assert.deepEqual(leader.takeReadyReads(), [{ kind: 'ready', id: 1, readIdx: 1 }]);
for (const server of servers) assert.deepEqual(server.readDecided(0), [entry]);

const toml = new TextEncoder().encode('configuration_id = 1\npid = 7\npeers = []\n');
const fileSystem = { status: () => ({ kind: 'file', sizeBytes: toml.length }), readFile: () => toml };
const config = OmniPaxosConfig.withToml('absent.toml', fileSystem);
assert.equal(config.pid, 7);

const storage = await PersistentStorage.open({ path: 'log' });
const server = config.build(storage);
server.append('new');
while (server.getDecidedIdx() < 3) {
  server.tick();
  server.durable(await storage.flush());
}
assert.deepEqual(server.readDecided(0), [{ big: 2n ** 64n }, { stopSign: null }, 'new']);
await storage.close();
console.log('ok');
