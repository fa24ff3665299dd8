import assert from 'node:assert/strict';
import { connect } from 'omnikv';
import { answers, must, omnikv, record } from './commands.mjs';
import { expectNativeData, expectRedisData, expectUsers } from './data.mjs';
import { useHost } from './host.mjs';
import { recordRedis } from './redis.mjs';

const directory = process.env.OMNIKV_DIR;
const gateway = () => `${process.env.OMNIKV_DIR}/run/redis.sock`;

async function expectData() {
  const kv = await connect({ dir: process.env.OMNIKV_DIR, deadlineMs: 60_000 });
  await expectNativeData(kv).finally(() => kv.close());
  await expectRedisData(gateway());
}

async function inNewCluster(name, use) {
  process.env.OMNIKV_DIR = `${directory}-${name}`;
  await use().finally(() => omnikv('destroy --yes'));
}

for (const command of ['verify --files', 'entries 1', 'config 1', 'export level-4.backup --keep-deadlines --output new.ndjson']) {
  record(command);
}
record('start --timeout 60s');
must('wait --for synced --timeout 60s');
await expectData();
await expectUsers(gateway());
await recordRedis(gateway());
// Nothing that this release could do needs a higher level, which would prevent a rollback.
assert.equal(must('status').store.level, 4);

for (const command of ['access password late --role writer --prefix late: --db 2', 'access list', 'access revoke late', 'get a:hash', 'del a:hash']) {
  record(`${command} --timeout 10s`);
}
for (const command of ['disk 2 --delay 1ms --for 1h', 'disk', 'disk --heal', 'status', 'why', 'verify', 'backup new.backup', 'restart redis --timeout 60s', 'stop redis', 'start redis --timeout 60s', 'stop']) {
  record(command);
}

await inNewCluster('restored', async () => {
  // Without the flag, the age of the backup would shorten its TTLs.
  record('restore level-4.backup --nodes 1 --keep-deadlines');
  record('init --redis');
  must('start --timeout 60s');
  await expectData();
});
await inNewCluster('imported', async () => {
  must('init --nodes 1 --redis');
  must('start --timeout 60s');
  record('import level-4.ndjson --timeout 60s');
  await expectData();
});

await useHost();
console.log(JSON.stringify(answers));
