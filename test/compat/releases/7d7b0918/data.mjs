import assert from 'node:assert/strict';
import { openRedis } from './resp.mjs';

/** The recorded password protects nothing else. */
export const PASSWORD = 'a password of the fixture';
/** TTLs of this release run while the cluster is stopped, so the recorded ones end in the year 3000. */
export const DEADLINE_MS = 32_503_680_000_000;
export const LARGE_OFFSET = 1_100_000;
const CENTURY_MS = 36_500 * 86_400_000;
const range = (length) => Array.from({ length }, (_, at) => String(at));

export async function withRedis(path, use) {
  const redis = openRedis(path);
  const expect = async (command, value) => assert.deepEqual(await redis.call(command), value, String(command));
  await use(expect, redis).finally(() => redis.close());
}

/** The archive's snapshot holds the keys that begin with a, and its log creates those with b. */
export const expectKeys = (path) => withRedis(path, async (expect, redis) => {
  await expect('GET shop/stock', '40');
  await expect('STRLEN large', LARGE_OFFSET + 3);
  await expect('GETRANGE large -4 -1', '\0end');
  for (const db of [0, 15]) {
    await expect(`SELECT ${db}`, 'OK');
    for (const p of ['a:', 'b:']) {
      await expect(`MGET ${p}text ${p}expired`, [`in-${db}`, null]);
      await expect(`HGETALL ${p}hash`, ['b', '2', 'a', '\xff\0']);
      await expect(`HGETALL ${p}restored`, ['b', '2', 'a', '\xff\0']);
      await expect(`LRANGE ${p}list 0 -1`, range(600));
      await expect(`SMEMBERS ${p}set`, ['-3', '2']);
      await expect(`ZRANGE ${p}zset 0 -1`, range(600));
      await expect(`PFCOUNT ${p}visitors`, 4);
      await expect(`GEOHASH ${p}places oslo`, ['u4xsud7cj10']);
      await expect(`XPENDING ${p}stream workers`, [1, '1-1', '1-1', [['ann', '1']]]);
      await expect(`XLEN ${p}stream`, 2);
      for (const key of ['text', 'hash']) assert.ok((await redis.call(`PTTL ${p}${key}`)) > CENTURY_MS, key);
      await expect(`PTTL ${p}set`, -1);
    }
  }
});

export const expectSettings = (path) => withRedis(path, async (expect, redis) => {
  for (const key of ['a:text', 'a:hash', 'b:text', 'b:hash']) await expect(`PEXPIRETIME ${key}`, DEADLINE_MS);
  await expect('CONFIG GET notify-keyspace-events', ['notify-keyspace-events', 'gxE']);
  await expect('CONFIG GET slowlog-max-len', ['slowlog-max-len', '7']);
  await expect('SELECT 1', 'OK');
  await expect('CONFIG GET maxmemory-policy', ['maxmemory-policy', 'allkeys-lru']);
  // A busy node asks the client to try again while it hashes the password.
  while ((await redis.call(['AUTH', 'shop', PASSWORD])) === '-LOADING');
  await expect('ACL WHOAMI', 'shop');
});

/** The last write of the archive flushed database 4, which had one key. */
export const expectFlushedKey = (path, value) => withRedis(path, async (expect) => {
  await expect('SELECT 4', 'OK');
  await expect('GET orders', value);
});
