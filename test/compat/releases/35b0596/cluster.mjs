import assert from 'node:assert/strict';
import { ConditionFailedError, connect, MAX_U64, parseU64 } from 'omnikv/client';
import { answers, must, record } from './commands.mjs';

const TEN_SECONDS = '--timeout 10s';
const down = record('why leader').at(-1);
assert.deepEqual(down.nodes.map((node) => node.isCandidate), [false, false, false]);
record('why stuck');
record('status');
record('log verify');
record('log show 1 --from 1 --to 3');
record('config show 1');
record('config validate');
must('start --timeout 60s');
must('wait --for synced --timeout 60s');

const { clusterId } = must('config show');
const nodes = new Map([1, 2, 3].map((pid) => [pid, `${process.env.OMNIKV_DIR}/run/node${pid}.sock`]));
const client = connect({ clusterId, nodes });
for (let n = 1n; n < 60n; n++) assert.equal((await client.get(`key${n}`)).value.value, n * n);
assert.equal(await client.get('key60'), undefined);
assert.equal((await client.get('last')).value.value, MAX_U64);
assert.deepEqual((await client.get('note')).value, { kind: 'text', value: 'hello world' });
const { version } = await client.put('n', parseU64('7'));
await assert.rejects(client.put('n', 8n, { ifAbsent: true }), ConditionFailedError);
assert.equal((await client.get('n')).version, version);
await client.close();

for (const command of ['put a 1', 'put a 2 --if-absent', 'get a', 'get absent', 'incr a 2', 'cas a 3 4', 'scan key1', 'del a']) {
  record(`${command} ${TEN_SECONDS}`);
}
record('batch', 'put b 1\nget b\n');
record('put');
record('explain OMNIKV_NO_QUORUM');
const watched = record('status --watch --detail --timeout 5s --interval 100ms --for 200ms');
assert.ok(watched.length > 1 && watched.every((line) => line.nodes.length === 3 && 'health' in line));
for (const command of ['status', 'leader', 'why leader', 'why stuck', 'verify', 'top --for 100ms', 'isolate 3', 'split 1,2/3', 'heal', 'crash 3', 'recover 3', 'stop']) {
  record(command);
}
console.log(JSON.stringify(answers));
