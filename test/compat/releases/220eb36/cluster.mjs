import assert from 'node:assert/strict';
import { ConditionFailedError, connect } from 'omnikv/client';
import { answers, must, omnikv, record } from './commands.mjs';

async function expectData() {
  const kv = await connect({ dir: process.env.OMNIKV_DIR });
  for (let n = 1n; n <= 90n; n++) assert.equal(await kv.get(`key${n}`), n === 60n ? undefined : n * n);
  assert.equal(await kv.get('note'), 'hello world');
  assert.deepEqual([...(await kv.get('bytes'))], [0, 255]);
  assert.equal(await kv.get('visits'), 42n);
  await assert.rejects(kv.put('note', 'other', { ifAbsent: true }), ConditionFailedError);
  await kv.close();
}

for (const command of ['why', 'why leader', 'status', 'verify --files', 'entries 1', 'config 1', 'check history.ndjson']) {
  record(command);
}
must('start --timeout 60s');
must('wait --for synced --timeout 60s');
await expectData();
assert.deepEqual(must('status').members, [1, 3, 4]);

for (const command of ['put a 1', 'put a 2 --if-absent', 'get a --meta', 'get absent', 'incr a 2', 'cas a 3 4', 'scan key1', 'del a']) {
  record(`${command} --timeout 10s`);
}
record('batch', 'put b 1\nget b\n');
record('import', 'put c 1\n');
record('put');
for (const command of ['status', 'status --watch --for 100ms', 'why', 'member list', 'verify', 'backup new.backup', 'cut 1-3', 'heal', 'crash 3', 'recover 3', 'stop']) {
  record(command);
}

process.env.OMNIKV_DIR += '-restored';
try {
  record('restore state.backup');
  must('start --timeout 60s');
  await expectData();
} finally {
  omnikv('destroy --yes');
}
console.log(JSON.stringify(answers));
