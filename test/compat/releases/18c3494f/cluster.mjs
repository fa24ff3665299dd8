import assert from 'node:assert/strict';
import { ConditionFailedError, connect } from 'omnikv/client';
import { answers, must, omnikv, record } from './commands.mjs';
import { expectData } from './data.mjs';
import { useHosts } from './hosts.mjs';

async function coordinate(kv) {
  // The holder of this lock died when the data was recorded, long before its TTL.
  assert.equal(await kv.tryLock('shop/job'), undefined);
  const watch = kv.watch({ prefix: 'w/' });
  const lock = await kv.lock('report', { ttlMs: 600_000 });
  const { results } = await kv.transaction().ifHeld(lock).ifAbsent('w/a').put('w/a', 'x').increment('w/n', 3n).commit();
  assert.deepEqual(results, [undefined, 3n]);
  await lock.release();
  await assert.rejects(kv.transaction().ifHeld(lock).delete('w/a').commit(), { code: 'OMNIKV_LOCK_LOST' });
  await assert.rejects(kv.transaction().ifAbsent('w/a').delete('w/n').commit(), ConditionFailedError);
  await kv.update(['w/n'], (entries) => [['w/n', entries.get('w/n').value * 2n]]);
  assert.equal(await kv.decrement('w/n'), 5n);
  assert.equal((await kv.getMany(['w/a', 'w/n'])).get('w/a').value, 'x');
  await kv.touch('w/a', 1);
  const seen = [];
  for await (const change of watch) {
    if (seen.push([change.key, change.value ?? change.isExpired]) === 5) break;
  }
  assert.deepEqual(seen, [['w/a', 'x'], ['w/n', 3n], ['w/n', 6n], ['w/n', 5n], ['w/a', true]]);
  const place = await kv.semaphore('exports', 2, { ttlMs: 600_000 });
  assert.ok(place.fence > lock.fence);
  await place.release();
}

async function withClient(use) {
  const kv = await connect({ dir: process.env.OMNIKV_DIR, deadlineMs: 60_000 });
  await use(kv).finally(() => kv.close());
}

for (const command of ['verify --files', 'entries 1', 'config 1', 'check history.ndjson', 'export level-2.backup --keep-deadlines --output level-2.ndjson']) {
  record(command);
}
must('start --timeout 60s');
must('wait --for synced --timeout 60s');
assert.equal(must('status').store.level, 2);
await withClient(expectData);
await withClient(coordinate);

for (const command of ['put a 5 --ttl 1h', 'put a 6 --if-value 4', 'put a 6 --if-present --keep-ttl', 'get a --meta', 'expire a never', 'expire absent 1h', 'decr a 2', 'decr a 9', 'mget a absent', 'del a --if-version 1', 'quota', 'lock list']) {
  record(`${command} --timeout 10s`);
}
record('lock shop/job --wait 0 --timeout 10s --json -- true');
record('transaction --timeout 10s', 'check a 4; incr a; put b 6');
record('transaction --timeout 10s', 'check a 4; incr a');
for (const command of ['status', 'why', 'verify', 'backup new.backup', 'stop']) {
  record(command);
}

const directory = process.env.OMNIKV_DIR;
for (const level of [2, 3]) {
  process.env.OMNIKV_DIR = `${directory}-restored-${level}`;
  try {
    // Without the flag, the age of the backup would shorten its TTLs.
    record(`restore level-${level}.backup --nodes 1 --keep-deadlines`);
    must('start --timeout 60s');
    await withClient(expectData);
    if (level === 3) assert.equal(must('get r:negative').value.value, '-5');
  } finally {
    omnikv('destroy --yes');
  }
}

await useHosts();
console.log(JSON.stringify(answers));
