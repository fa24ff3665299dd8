import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { openRedis } from './resp.mjs';

const DAY_MS = 86_400_000;
const BINARY = '\xff\0\r\n';
const range = (length) => Array.from({ length }, (_, at) => String(at));

/** The recorded users protect nothing else. */
export const PASSWORDS = JSON.parse(readFileSync('passwords.json', 'utf8'));

export async function expectNativeData(kv) {
  assert.equal(await kv.get('shop/stock'), 40n);
  assert.equal(await kv.get('shop/note'), 'hello world');
  assert.deepEqual([...(await kv.get('shop/bytes'))], [0, 255]);
  assert.equal(Math.round((await kv.ttl('shop/session')) / DAY_MS), 365);
  assert.equal(await kv.get('b:number'), 42n);
  await assert.rejects(kv.get('b:hash'), { code: 'OMNIKV_INVALID_KEY' });
}

/** The snapshots hold the keys that begin with a, and the log after them creates those with b. */
export async function expectRedisData(path) {
  const redis = openRedis(path);
  const expect = async (command, value) => assert.deepEqual(await redis.call(command), value, String(command));
  for (const db of [0, 1, 15]) {
    await expect(`SELECT ${db}`, 'OK');
    for (const p of ['a:', 'b:']) {
      await expect(`MGET ${p}number ${p}text ${p}patched ${p}expired ${p}deleted`, ['42', `in ${db}`, '\0\0xy', null, null]);
      await expect(['GET', p + BINARY], BINARY);
      await expect(`HGETALL ${p}hash`, ['b', '2', 'a', BINARY]);
      await expect(`HGETALL ${p}copy`, ['b', '2', 'a', BINARY]);
      await expect(`LRANGE ${p}list 0 -1`, ['z', 'between', 'A', '']);
      await expect(`SMEMBERS ${p}integers`, ['-3', '2', '10']);
      assert.deepEqual((await redis.call(`SMEMBERS ${p}set`)).sort(), ['x', 'y']);
      await expect(`ZRANGE ${p}zset 0 -1 WITHSCORES`, ['low', '-inf', 'a', '1.5', 'b', '1.5', 'high', 'inf']);
      await expect(`XRANGE ${p}stream - +`, [['2-1', ['n', '2']], ['4-1', ['n', '4']], ['5-1', ['n', '5']]]);
      await expect(`XINFO GROUPS ${p}stream`, [
        ['name', 'idle', 'consumers', 0, 'pending', 0, 'last-delivered-id', '5-1', 'entries-read', null, 'lag', 0],
        ['name', 'workers', 'consumers', 3, 'pending', 3, 'last-delivered-id', '4-1', 'entries-read', 4, 'lag', 1],
      ]);
      const pending = await redis.call(`XPENDING ${p}stream workers - + 10`);
      assert.deepEqual(pending.map(([id, consumer, , count]) => [id, consumer, count]), [['2-1', 'bob', 2], ['3-1', 'ann', 1], ['4-1', 'ann', 1]]);
      await expect(`XLEN ${p}empty`, 0);
      await expect(`TYPE ${p}empty`, 'stream');
      // This release stored no reading of a clock, so its TTLs do not depend on today's date.
      for (const [key, days] of Object.entries({ text: 3650, hash: 30, copy: 30, list: 40, set: 50, zset: 60, stream: 70 })) {
        assert.equal(Math.round((await redis.call(`PTTL ${p}${key}`)) / DAY_MS), days, key);
      }
      await expect(`PTTL ${p}integers`, -1);
    }
  }
  await expect('SELECT 2', 'OK');
  for (const p of ['a:', 'b:']) {
    await expect(`LRANGE ${p}list 0 -1`, range(600));
    assert.deepEqual((await redis.call(`SMEMBERS ${p}set`)).sort(), range(600).sort());
    assert.deepEqual((await redis.call(`HKEYS ${p}hash`)).sort(), range(600).sort());
    await expect(`ZRANGE ${p}zset 0 -1`, range(600));
  }
  await expect('SELECT 3', 'OK');
  await expect('KEYS *', ['swapped']);
  await expect('SELECT 4', 'OK');
  await expect('DBSIZE', 0);
  redis.close();
}

/** The snapshots hold the user `reports`, and the log creates `worker` and revokes `gone`. */
export async function expectUsers(path) {
  const redis = openRedis(path);
  const expect = async (command, value) => assert.deepEqual(await redis.call(command), value, command);
  await expect(`AUTH gone ${PASSWORDS.gone}`, '-WRONGPASS');
  await expect(`AUTH reports ${PASSWORDS.worker}`, '-WRONGPASS');
  await expect(`AUTH reports ${PASSWORDS.reports}`, 'OK');
  await expect('GET a:text', '-NOPERM');
  await expect('SELECT 1', 'OK');
  await expect('GET a:text', 'in 1');
  await expect('GET b:text', '-NOPERM');
  await expect('SET a:new 1', '-NOPERM');
  await expect(`AUTH worker ${PASSWORDS.worker}`, 'OK');
  await expect('SET new 1', 'OK');
  redis.close();
}
