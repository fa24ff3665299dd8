import assert from 'node:assert/strict';
import { OmniPaxosConfig, PersistentStorage } from 'omnikv';
import { startSeats } from './machine.mjs';

const storage = await PersistentStorage.open({ path: 'log' });
const server = new OmniPaxosConfig({ configurationId: 1, pid: 7, peers: [] }).build(storage);
server.append('new');
while (server.getDecidedIdx() < 2) {
  server.tick();
  server.durable(await storage.flush());
}
assert.deepEqual(server.readDecided(0), [{ big: 2n ** 64n }, 'new']);
server.resign();
await storage.close();

// The recorded log also holds a command that threw, and the record of its failure.
const node = await startSeats();
assert.deepEqual(await node.read(({ rows }) => Object.entries(rows)), [['2', 'ada']]);
assert.equal(await node.submit({ seat: 7, name: 'cy' }), 8);
await assert.rejects(node.submit({ seat: 7, name: 'di' }), /seat 7 is taken/);
await node.finishUpgrade();
await node.close();
console.log('ok');
