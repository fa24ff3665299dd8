import assert from 'node:assert/strict';
import { OmniPaxosConfig, PersistentStorage } from 'omnikv';
import { startSeats } from './machine.mjs';

const storage = await PersistentStorage.open({ path: 'log' });
const server = new OmniPaxosConfig({ configurationId: 1, pid: 7, peers: [] }).build(storage);
const { info, bytes } = await storage.loadSnapshot();
assert.deepEqual([info.snapshotIdx, ...bytes], [1, 1, 2, 3]);
server.append('new');
while (server.getDecidedIdx() < 3) {
  server.tick();
  server.durable(await storage.flush());
}
assert.deepEqual(server.readDecided(1), [{ big: 2n ** 64n }, 'new']);
await storage.close();

const node = await startSeats();
const facts = await node.read(({ rows, prices }) => [Object.entries(rows), prices.front]);
assert.deepEqual(facts, [[['2', 'ada'], ['5', 'bob']], 30n]);
assert.equal(await node.submit({ seat: 7, name: 'cy' }), 8);
await node.close();
console.log('ok');
