import assert from 'node:assert/strict';

const DAY_MS = 86_400_000;

/** Checks what both recorded clusters and their backups contain. */
export async function expectData(kv) {
  for (let n = 1n; n <= 30n; n++) assert.equal(await kv.get(`shop/key${n}`), n === 20n ? undefined : n * n);
  assert.equal(await kv.get('shop/note'), 'hello world');
  assert.deepEqual([...(await kv.get('shop/bytes'))], [0, 255]);
  assert.equal(await kv.get('shop/stock'), 40n);
  // A TTL runs only while its cluster does, so these do not depend on today's date.
  for (const [key, days] of [['shop/session', 365], ['shop/touched', 30]]) {
    assert.equal(Math.round((await kv.ttl(key)) / DAY_MS), days);
  }
  assert.equal(await kv.ttl('shop/note'), null);
  assert.equal(await kv.get('shop/expired'), undefined);
}
