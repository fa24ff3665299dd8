/** WATCH travels with the commands around it, and still notices every change after it (G15). */

import { beforeAll, beforeEach, expect, it } from 'vitest';

import { SimulatedCluster } from './simulated-gateway.ts';

const cluster = new SimulatedCluster('watch');
const gateway = cluster.startGateway();
const client = gateway.connect();
const other = gateway.connect();

const ABORTED = '*-1';
const INCREMENT = ['MULTI', 'INCR k', 'EXEC'];

beforeAll(async () => {
  // The first transaction makes the gateway learn its own rights.
  await client.run(['SET', 'large', 'x'.repeat(40_000)], 'WATCH k', ...INCREMENT);
});

beforeEach(async () => {
  await client.run('SET k 0');
  gateway.requests.length = 0;
});

it('a pipeline of whole transactions takes one request', async () => {
  const one = ['WATCH k', 'GET k', 'WATCH j k', ...INCREMENT];
  const replies = await client.run(...one, ...one, ...one);
  expect(replies).toEqual(
    [0, 1, 2].flatMap((n) => ['+OK', `${n}`, '+OK', '+OK', '+QUEUED', [n + 1]]),
  );
  expect(gateway.requests.map(({ kind }) => kind)).toEqual(['redis']);
});

it("the connection's own write aborts EXEC if it follows WATCH, and not if it precedes it", async () => {
  expect((await client.run('WATCH k', 'SET k 5', ...INCREMENT)).at(-1)).toBe(ABORTED);
  expect((await client.run('SET k 6', 'WATCH k', ...INCREMENT)).at(-1)).toEqual([7]);
  await client.run('SET k 8', 'WATCH k', 'GET k');
  expect((await client.run(...INCREMENT)).at(-1)).toEqual([9]);
});

it('a write of another connection counts, although it was ready for the same batch', async () => {
  await cluster.until(Promise.all([client.send('SET j 1', 'WATCH k'), other.send('SET j 2')]));
  await other.run('SET k 5');
  expect((await client.run('WATCH j', ...INCREMENT)).at(-1)).toBe(ABORTED);
  const [[, , seen]] = await cluster.until(
    Promise.all([client.send('SET j 1', 'WATCH k', 'GET k'), other.send('SET k 10')]),
  );
  expect((await client.run(...INCREMENT)).at(-1)).toEqual(seen === '10' ? [11] : ABORTED);
});

it.each([
  ['SET k 5', ABORTED],
  ['SET j 5', [2]],
])('if a batch stops before EXEC and %s comes between, EXEC returns %j', async (write, reply) => {
  // A large reply cannot share an entry, so the leader stops at that GET.
  const own = client.send('SET k 1', 'WATCH k', 'GET large', ...INCREMENT);
  const [replies] = await cluster.until(Promise.all([own, other.send(write)]));
  expect(replies.at(-1)).toEqual(reply);
});

it('EXEC returns null after a WATCH that has failed in the same pipeline', async () => {
  const confined = await gateway.logIn(await gateway.addUser('app', { prefix: 'k' }));
  for (const [connection, key] of [
    [confined, 'other'],
    [client, 'k'.repeat(70_000)],
  ] as const) {
    const replies = await connection.run(`WATCH ${key}`, ...INCREMENT, 'GET k');
    expect(replies[0]).not.toBe('+OK');
    expect(replies.slice(-2)).toEqual([ABORTED, '0']);
  }
});

const keysOf = (count: number, length: number) =>
  Array.from({ length: count }, (_, at) => `${at}:`.padEnd(length, 'k'));
const SMALL = { commandBytes: 1_000, argumentCount: 40 };

it.each([
  ['has no key', {}, []],
  ['is too large for the gateway to execute', {}, keysOf(7_000, 1_000)],
  ['has too many bytes to be read', SMALL, keysOf(2, 600)],
  ['has too many arguments to be read', SMALL, keysOf(40, 3)],
  ['is too large for a transaction', SMALL, keysOf(20, 3)],
])('a WATCH that %s fails its EXEC, and only that one', async (_, limits, keys) => {
  const connection = cluster.startGateway(limits).connect();
  const replies = await connection.run(['watch', ...keys], ...INCREMENT, ...INCREMENT);
  expect(replies[0]).toMatch(/^-ERR /);
  expect([replies[3], replies[6]]).toEqual([ABORTED, [1]]);
});

it('a WATCH that is refused before the login fails its EXEC', async () => {
  const auth = await gateway.addUser('late');
  const replies = await gateway.connect('app').run('WATCH k', auth, ...INCREMENT, 'GET k');
  expect(replies).toEqual([
    expect.stringMatching(/^-NOAUTH /),
    '+OK',
    '+OK',
    '+QUEUED',
    ABORTED,
    '0',
  ]);
});

it('a WATCH inside MULTI fails its EXEC', async () => {
  const replies = await client.run('MULTI', 'WATCH k', 'INCR k', 'EXEC', 'GET k');
  expect(replies.slice(-2)).toEqual([expect.stringMatching(/^-EXECABORT /), '0']);
});

it('UNWATCH forgets a refused WATCH, and no other refused command fails a later EXEC', async () => {
  const connection = cluster.startGateway(SMALL).connect();
  const refused = [['DEL', ...keysOf(2, 600)], ['DEL', ...keysOf(40, 3)], 'GET'];
  expect((await connection.run('WATCH', 'UNWATCH', ...refused, ...INCREMENT)).at(-1)).toEqual([1]);
});

it('a transaction that ends without EXEC leaves no watch behind', async () => {
  const replies = await client.run('WATCH k', 'UNWATCH', 'SET k 3', 'WATCH j', ...INCREMENT);
  expect(replies.at(-1)).toEqual([4]);
});
