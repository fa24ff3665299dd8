/** Input that has tripped an assertion in Redis. The simulated cluster fails a test for any (G77). */

import { expect, it } from 'vitest';

import { sealPayload } from '../../../../src/features/redis/rdb/payload.ts';
import { SimulatedCluster } from './simulated-gateway.ts';

const FREE = { charge: () => undefined, allocate: () => undefined };
const cluster = new SimulatedCluster('unusual input');
const gateway = cluster.startGateway();

/** Returns the connection and its id. */
async function connect() {
  const connection = gateway.connect();
  const [id] = await connection.run('CLIENT ID');
  return [connection, String(id)] as const;
}

it('a blocking pop without a key gets an error, and its client may disconnect', async () => {
  const [connection] = await connect();
  expect(await connection.run('BZPOPMAX 7')).toEqual([expect.stringMatching(/^-ERR wrong number/)]);
  connection.end();
  await cluster.pass(100);
  expect(connection.isClosed).toBe(true);
});

it('a client that is unblocked while more of its commands arrive gets each reply once', async () => {
  const [[blocked, id], [other]] = [await connect(), await connect()];
  const first = blocked.send('BLPOP none 0', 'INCR n');
  await cluster.pass(100);
  const replies = [first, other.send(`CLIENT UNBLOCK ${id}`), blocked.send('INCR n')];
  expect(await cluster.until(Promise.all(replies))).toEqual([['*-1', 1], [1], [2]]);
});

it('a client that is unblocked just as it times out gets one reply', async () => {
  const [[blocked, id], [other]] = [await connect(), await connect()];
  for (let delayMs = 0; delayMs < 40; delayMs++) {
    const replies = blocked.send('BLPOP none 0.02', 'PING');
    await cluster.pass(delayMs);
    await other.run(`CLIENT UNBLOCK ${id}`);
    expect(await cluster.until(replies)).toEqual(['*-1', '+PONG']);
  }
});

it('a restored sorted set that names a member twice can still grow', async () => {
  const [connection] = await connect();
  // The type is followed by a listpack of 17 bytes with the pairs (a, 1) and (a, 2).
  const twice = '\x11\x11\x11\0\0\0\x04\0\x81a\x02\x01\x01\x81a\x02\x02\x01\xff';
  await connection.run(['RESTORE', 'twice', '0', sealPayload(twice, FREE)]);
  const members = Array.from({ length: 200 }, (_, at) => `${at} m${at}`).join(' ');
  const replies = await connection.run(`ZADD twice 3 a ${members}`, 'ZCARD twice');
  expect(replies[1]).toBe(201);
});

it('RESTORE rejects an element that is longer than its list', async () => {
  const [connection] = await connect();
  // A quicklist with one ziplist of 17 bytes, whose only element claims to have 63.
  const overlong = '\x0e\x01\x11\x11\0\0\0\x0a\0\0\0\x01\0\0\x3fAAAA\xff';
  const restore = ['RESTORE', 'overlong', '0', sealPayload(overlong, FREE)];
  expect(await connection.run(restore, 'EXISTS overlong')).toEqual(['-ERR Bad data format', 0]);
});
