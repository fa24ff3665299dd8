import assert from 'node:assert/strict';
import { ConditionFailedError, connect } from 'omnikv/client';

async function store(kv) {
  for (const value of [2n ** 64n - 1n, 'hello world']) {
    await kv.put('value', value);
    assert.equal(await kv.get('value'), value);
  }
  await kv.put('bytes', Uint8Array.of(0, 255), { ttlMs: 600_000 });
  assert.deepEqual([...(await kv.get('bytes'))], [0, 255]);
  assert.ok((await kv.ttl('bytes')) <= 600_000);
  assert.equal(await kv.ttl('value'), null);
  await assert.rejects(kv.put('value', 'other', { ifAbsent: true }), ConditionFailedError);
  const accounts = kv.space('account:', { json: true });
  await accounts.put('ada', { balance: 5, since: new Date(0) });
  await accounts.update(['ada'], (entries) => [['ada', { ...entries.get('ada').value, balance: 6 }]]);
  assert.deepEqual(await accounts.get('ada'), { balance: 6, since: '1970-01-01T00:00:00.000Z' });
  await assert.rejects(accounts.put('bob', { tags: new Set() }), { code: 'OMNIKV_INVALID_VALUE' });
  await assert.rejects(accounts.update(['ada'], (entries) => [['ada', entries.get('bob')]]));
}

async function coordinate(kv) {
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

export async function useClient(dir) {
  const kv = await connect({ dir, deadlineMs: 60_000 });
  try {
    await store(kv);
    await coordinate(kv);
  } finally {
    await kv.close();
  }
}
