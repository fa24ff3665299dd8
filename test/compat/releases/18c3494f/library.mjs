import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { OmniPaxosConfig, PersistentStorage } from 'omnikv';
import { startShop } from './machine.mjs';

assert.equal(typeof createRequire(import.meta.url)('omnikv').replicate, 'function');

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

const members = [1, 2, 4];
const nodes = await Promise.all(members.map((id) => startShop(id, members)));
for (const node of nodes) {
  assert.deepEqual(await node.read((state) => state), {
    stock: new Map([['lamp', 2n]]),
    orders: [{ buyer: 'ada', note: new Date(7) }, { buyer: 'bob', note: Uint8Array.of(0, 255) }],
    buyers: new Set(['ada', 'bob']),
  });
  assert.deepEqual(node.members, members);
}
await assert.rejects(nodes[0].submit({ buyer: 'eve', count: 3n }), { code: 'OMNIKV_COMMAND_FAILED' });
assert.equal(typeof (await nodes[2].submit({ buyer: 'cy', count: 2n })), 'number');
assert.deepEqual(await nodes[1].read(({ stock, buyers }) => [stock.get('lamp'), buyers.has('eve')]), [0n, false]);
await Promise.all(nodes.map((node) => node.close()));
console.log('ok');
