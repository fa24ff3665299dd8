import assert from 'node:assert/strict';
import { openRedis } from './resp.mjs';

/** The recorded password protects nothing else. */
export const PASSWORD = 'the password of the fixture';
export const range = (length) => Array.from({ length }, (_, at) => String(at));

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

/** The release wrote the keys that begin with shop:, flushed them, undid that, and wrote those with cart:. */
export const expectKeys = (path) => withRedis(path, async (expect, redis) => {
  for (const p of ['shop', 'cart']) {
    await expect(`GET ${p}:stock`, '40');
    await expect(`HMGET ${p}:hash kept timed`, ['\xff\0', '2']);
    assert.ok((await redis.call(`HPTTL ${p}:hash FIELDS 1 timed`))[0] > 36_500 * 86_400_000);
    await expect(`LRANGE ${p}:list 0 -1`, range(200));
    await expect(`XPENDING ${p}:stream workers`, [1, '1-1', '1-1', [['ann', '1']]]);
  }
});

export const expectUser = (path) => withRedis(path, async (expect, redis) => {
  assert.equal(await logIn(redis, 'shop', PASSWORD), 'OK');
  await expect('MGET shop:stock cart:stock', ['40', '40']);
  await expect('GET other', '-NOPERM');
});

export const sidekiqJob = (digit) => JSON.stringify({ class: 'Mail', args: [digit], queue: 'mail', retry: true, jid: String(digit).repeat(24), created_at: 1798761600, enqueued_at: 1798761600 });

/**
 * In `flushed`, the databases 3 and 4 each had job 1, were flushed, and then got job 2. The release undid the flush
 * of database 3, and then flushed database 1 more often than its record has rows.
 */
export const expectJobs = (path, db, digits) => withRedis(path, async (expect) => {
  await expect(`SELECT ${db}`, 'OK');
  await expect('LRANGE queue:mail 0 -1', digits.map(sidekiqJob));
});

/** When the release flushed the databases of `flushed`. */
export const RECORDED_MS = Date.parse('2027-01-04T03:33:45Z');
