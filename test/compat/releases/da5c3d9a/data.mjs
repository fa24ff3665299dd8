import assert from 'node:assert/strict';
import { openRedis } from './resp.mjs';

/** The recorded passwords protect nothing else. */
export const PASSWORDS = ['the old password of the fixture', 'the new password of the fixture'];
/** TTLs run while the cluster is stopped, so the recorded ones end in the year 3000. */
export const DEADLINE_MS = 32_503_680_000_000;
export const range = (length) => Array.from({ length }, (_, at) => String(at));
export const library = (name) => `#!lua name=${name}\nredis.register_function{function_name='${name}', callback=function(keys) return redis.call('LLEN', keys[1]) end, flags={'no-writes'}}`;

export async function withRedis(path, use) {
  const redis = openRedis(path);
  const expect = async (command, value) => assert.deepEqual(await redis.call(command), value, String(command));
  await use(expect, redis).finally(() => redis.close());
}

/** A busy node asks the client to try again while it hashes a password. */
export async function logIn(redis, name, password) {
  for (;;) {
    const reply = await redis.call(['AUTH', name, password]);
    if (reply !== '-LOADING') return reply;
  }
}

/** The archive's snapshot holds the keys that begin with a, and its log creates those with b. */
export const expectKeys = (path) => withRedis(path, async (expect, redis) => {
  await expect('GET shop/stock', '40');
  for (const db of [0, 15]) {
    await expect(`SELECT ${db}`, 'OK');
    for (const p of ['a', 'b']) {
      await expect(`MGET ${p}:text ${p}:copy`, [`in-${db}`, `in-${db}`]);
      await expect(`HMGET ${p}:hash kept timed ended`, ['\xff\0', '2', null]);
      const [kept, timed] = await redis.call(`HPTTL ${p}:hash FIELDS 2 kept timed`);
      assert.ok(kept === -1 && timed > 36_500 * 86_400_000);
      await expect(`LRANGE ${p}:list 0 -1`, range(600));
      await expect(`SMEMBERS ${p}:set`, ['-3', '2']);
      await expect(`ZRANGE ${p}:zset 0 -1`, range(600));
      await expect(`XPENDING ${p}:stream workers`, [1, '1-1', '1-1', [['ann', '1']]]);
      await expect(`FCALL_RO length_${p} 1 ${p}:list`, 600);
    }
  }
});

export async function expectUsers(path) {
  for (const password of PASSWORDS) {
    await withRedis(path, async (expect, redis) => {
      await expect('HPEXPIRETIME a:hash FIELDS 1 timed', [DEADLINE_MS]);
      assert.equal(await logIn(redis, 'shop', password), 'OK');
      await expect('FLUSHALL', '-NOPERM');
    });
  }
}

/** The last write of the archive flushed database 4, which had one key. */
export const expectFlushedKey = (path, value) => withRedis(path, async (expect) => {
  await expect('SELECT 4', 'OK');
  await expect('GET orders', value);
});
