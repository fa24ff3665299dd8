/** SELECT does not end a run, and each command still uses the database that was selected before it (G3). */

import { beforeEach, expect, it } from 'vitest';

import { SimulatedCluster } from './simulated-gateway.ts';

const cluster = new SimulatedCluster('select');
const gateway = cluster.startGateway();
const client = gateway.connect();

beforeEach(async () => {
  await client.run('SELECT 0', 'FLUSHALL');
  gateway.requests.length = 0;
});

it('a pipeline that changes its database takes one request', async () => {
  const writes = ['SET k a', 'SELECT 1', 'SET k b', 'SELECT 16', 'APPEND k c'];
  const replies = await client.run(...writes, 'SELECT 0', 'GET k', 'SELECT 1', 'GET k');
  expect(replies).toEqual([
    ...['+OK', '+OK', '+OK', '-ERR DB index is out of range', 2],
    ...['+OK', 'a', '+OK', 'bc'],
  ]);
  expect(gateway.requests.map(({ kind }) => kind)).toEqual(['redis']);
  expect(await client.run('GET k')).toEqual(['bc']);
});

it('the commands that the leader did not reach keep their databases', async () => {
  const large = 'x'.repeat(40_000);
  await client.run(['SET', 'large', large]);
  // A large reply cannot share an entry, so the leader stops at that GET.
  const rest = ['INCR k', 'SELECT 1', 'INCR k', 'CLIENT INFO', 'SELECT 2', 'GET k'];
  const replies = await client.run('SET k 5', 'GET large', ...rest);
  const info: unknown = expect.stringContaining(' db=1 ');
  expect(replies).toEqual(['+OK', large, 6, '+OK', 1, info, '+OK', null]);
});

it('a user of one database cannot select another behind a write', async () => {
  const user = await gateway.logIn(await gateway.addUser('app', { db: 3 }));
  const replies = await user.run('SELECT 3', 'SET k a', 'SELECT 1', 'APPEND k b');
  expect(replies).toEqual(['+OK', '+OK', '-NOPERM this user may use only database 3', 2]);
});

it('a blocked client is served before the writer returns to its key', async () => {
  const popped = gateway.connect().send('BLPOP jobs 0');
  await cluster.pass(500);
  const replies = await client.run('RPUSH jobs a', 'SELECT 1', 'SELECT 0', 'RPUSH jobs b');
  expect(replies).toEqual([1, '+OK', '+OK', 1]);
  expect(await cluster.until(popped)).toEqual([['jobs', 'a']]);
});

it('an EXEC does not share a request with a WATCH in another database', async () => {
  const transaction = ['MULTI', 'INCR k', 'EXEC'];
  // The first transaction makes the gateway learn its own rights.
  await client.run('WATCH k', ...transaction);
  await cluster.pass(500);
  gateway.requests.length = 0;
  expect((await client.run('WATCH k', 'SELECT 1', ...transaction)).at(-1)).toEqual([1]);
  expect(gateway.requests).toHaveLength(2);
});

it('the statistics count each SELECT of a pipeline once', async () => {
  await client.run('CONFIG RESETSTAT');
  await client.run('SET k a', 'SELECT 1', 'SELECT 16', 'GET k');
  const [info] = await client.run('INFO commandstats');
  expect(info).toMatch(/cmdstat_select:calls=2,.*failed_calls=1/);
});
