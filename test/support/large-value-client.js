/**
 * Writes a value of 64 MiB together with a counter, and then reads it until standard input ends. It
 * prints one line for the write and one for each read. Its only argument is a rediss:// URL.
 */

import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { Redis } from 'ioredis';

const value = randomBytes(64 * 2 ** 20);
// The client must not hide a failure by sending a command again.
const redis = new Redis(process.argv[2], {
  tls: { ca: readFileSync('ca.pem') },
  retryStrategy: () => null,
});
const replies = await redis.multi().set('large', value).incr('counter').exec();
console.log(`wrote ${replies.map(([error, reply]) => error?.message ?? reply).join(' ')}`);
process.stdin.resume();
while (!process.stdin.readableEnded) {
  const isIntact = value.equals(await redis.getBuffer('large'));
  console.log(`read ${isIntact ? 'intact' : 'damaged'} ${await redis.get('counter')}`);
}
redis.disconnect();
