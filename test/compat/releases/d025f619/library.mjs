import assert from 'node:assert/strict';
import { isStopSign, MemoryStorage } from 'omnikv';
import { storageContract } from 'omnikv/testing';
import { append, close, runUntil, startServer, words } from './logs.mjs';
import { startSeats } from './machine.mjs';

const kindsOf = ({ items }) => [...new Set(items.map(({ kind }) => kind))];

// Servers 1 and 2 have a snapshot and later entries. Server 3 stopped early, and needs that snapshot.
const saved = await Promise.all([[1, [2, 3]], [2, [1, 3]], [3, [1, 2]]].map(([pid, peers]) => startServer('snapshots', pid, peers, { hasSnapshots: true })));
await append(saved, words(45, 46));
for (const node of saved) {
  assert.deepEqual(node.state, words(0, 46));
  assert.ok(kindsOf(node).includes('snapshot'));
}
await close(saved);

// The release trimmed the first 6 of 10 entries.
const unprepared = await startServer('trimmed', 1, []);
await assert.rejects(append([unprepared], words(10, 11)), { code: 'OMNIKV_HISTORY_GONE' });
await close([unprepared]);
const gaps = await startServer('trimmed', 1, [], { take: { acceptsGaps: true } });
await append([gaps], words(10, 12));
assert.deepEqual([gaps.items[0], gaps.state], [{ kind: 'trimmed', nextIdx: 6 }, words(6, 12)]);
// A server that has just restarted first waits for its peers.
await runUntil([gaps], () => {
  try {
    gaps.server.trim(8);
    return true;
  } catch (error) {
    assert.equal(error.code, 'OMNIKV_MEMBERS_BEHIND');
    return false;
  }
});
await runUntil([gaps], () => gaps.server.getCompactedIdx() === 8);
await close([gaps]);
const resumed = await startServer('trimmed', 1, [], { take: { fromIdx: 9 } });
await append([resumed], words(12, 13));
assert.deepEqual([kindsOf(resumed), resumed.state], [['entry'], words(9, 13)]);
await close([resumed]);

// Server 2 joined server 1 after two entries.
const members = [await startServer('members', 1, []), await startServer('members', 2, [1], { isJoining: true })];
await append(members, words(3, 4));
for (const { server, state, items } of members) {
  assert.deepEqual(state, words(0, 4));
  assert.deepEqual(server.getConfiguration().members, [1, 2]);
  assert.deepEqual(server.readDecided(0).map(isStopSign), [false, false, true, false, false]);
  assert.deepEqual([items[2].kind, items[2].stopSign.next.members], ['stopSign', [1, 2]]);
}
await close(members);

const contract = storageContract({ create: () => new MemoryStorage(), open: false, makeEntry: (number) => `entry ${number}` });
assert.ok(contract.length > 0 && contract.every(({ name }) => typeof name === 'string'));
for (const { run } of contract) await run();

// The recorded log also holds a command that threw, and the record of its failure.
const node = await startSeats();
assert.deepEqual(await node.read(({ rows }) => Object.entries(rows)), [['2', 'ada']]);
assert.equal(await node.submit({ seat: 7, name: 'cy' }), 8);
await assert.rejects(node.submit({ seat: 7, name: 'di' }), /seat 7 is taken/);
await node.close();
console.log('ok');
