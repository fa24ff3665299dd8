import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { OmniPaxosConfig, PersistentStorage } from 'omnikv';
import { startSeats } from './machine.mjs';

const storage = await PersistentStorage.open({ path: 'log' });
const events = [];
const note = (event) => events.push(event);
const server = new OmniPaxosConfig({ configurationId: 1, pid: 7, peers: [] }).build(storage, { logger: { info: note, warn: note, error: note } });
server.setPriority(2);
assert.equal(typeof server.tryBecomeLeader(), 'boolean');
server.append('new');
// This loop never flushes, because tick() does.
while (server.getDecidedIdx() < 2) {
  server.tick();
  await sleep(1);
}
assert.deepEqual(server.readDecided(0), [{ big: 2n ** 64n }, 'new']);
assert.equal(server.isSynchronised, true);
assert.notDeepEqual(events, []);
await storage.close();

// The recorded log also holds a command that threw, and the record of its failure.
const node = await startSeats();
assert.deepEqual(await node.read(({ rows }) => Object.entries(rows)), [['2', 'ada']]);
assert.equal(await node.submit({ seat: 7, name: 'cy' }), 8);
await assert.rejects(node.submit({ seat: 7, name: 'di' }), /seat 7 is taken/);
await node.finishUpgrade();
await node.close();
console.log('ok');
