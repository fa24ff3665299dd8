/** The costly commands of one user slow the others down, but never fail them (G30, G32). */

import { beforeAll, describe, expect, test } from 'vitest';

import type { Request } from '../../../../src/core/client/index.ts';
import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { BatchReader } from '../../../../src/features/redis/engine/batch/batch.ts';
import { DEFAULT_MEMORY_LIMITS } from '../../../../src/features/redis/gateway/model/memory-limits.ts';
import { GatewayHarness } from './gateway-harness.ts';
import { encodeArguments } from './resp-streams.ts';
import { SimulatedCluster } from './simulated-gateway.ts';

const cluster = new SimulatedCluster('fairness');
const gateway = cluster.startGateway();
let greedy: string;
let modest: string;

beforeAll(async () => {
  [greedy, modest] = [await gateway.addUser('greedy'), await gateway.addUser('modest')];
});

function usersOf(request: Request): number[] {
  if (request.kind !== 'redis') return [];
  const reader = new BatchReader(request.batch);
  const users = new Set<number>();
  for (let unit = reader.next(); unit !== undefined; unit = reader.next()) users.add(unit.user);
  return [...users];
}

describe('requests', () => {
  test('of one user do not wait behind the backlog of another, or share its batches', async () => {
    const connections = [];
    for (let at = 0; at < 12; at++) connections.push(await gateway.logIn(greedy));
    const other = await gateway.logIn(modest);
    gateway.requests.length = 0;
    const backlog = connections.map((each) => each.send(['SET', 'a', 'v'.repeat(140_000)]));
    await cluster.until(Promise.all([...backlog, other.send('INCR b')]));
    const batches = gateway.requests.map(usersOf).filter((users) => users.length > 0);
    expect(batches.filter((users) => users.length > 1)).toEqual([]);
    expect(batches[1]).not.toEqual(batches[0]);
  });

  test.each(['OMNIKV_TIMEOUT', 'OMNIKV_OVERLOADED'] as const)(
    'are sent again after %s from a busy leader',
    async (code) => {
      gateway.intercept = () => new OmnikvError(code, 'waited');
      const replies = Promise.all(
        [`INCR ${code}`, 'GET none'].map((line) => gateway.connect().send(line)),
      );
      await cluster.pass(300);
      gateway.intercept = () => undefined;
      expect(await cluster.until(replies)).toEqual([[1], [null]]);
    },
  );

  test('for a large reply that the leader keeps dropping end with an error', async () => {
    const connection = gateway.connect();
    await connection.run(['SET', 'large', 'v'.repeat(300_000)]);
    let lossesLeft = Infinity;
    gateway.intercept = ({ kind }) =>
      kind === 'redisMore' && lossesLeft-- > 0
        ? new OmnikvError('OMNIKV_HISTORY_GONE', '')
        : undefined;
    expect(await connection.run('GET large')).toEqual([expect.stringMatching(/^-ERR .*dropped/)]);
    lossesLeft = 2;
    expect((await connection.run('GET large'))[0]).toHaveLength(300_000);
  });
});

describe('the commands that the gateway executes', () => {
  test.each([
    ['pipeline', 'SCRIPT FLUSH\n'.repeat(100)],
    ['transaction', `MULTI\n${'SCRIPT FLUSH\n'.repeat(100)}EXEC\n`],
  ])('let another client in between those of a %s', async (_name, commands) => {
    const harness = new GatewayHarness();
    const [busy, other] = [harness.connect(), harness.connect()];
    let countBeforeReply = 0;
    harness.gateway.scripts.clear = () => {
      harness.scheduler.advance(50);
      if (countBeforeReply === 0) setImmediate(() => other.send('PING\n'));
      if (other.received === '') countBeforeReply++;
    };
    expect(await harness.ask(busy, commands)).toContain('+OK\r\n'.repeat(100));
    expect(other.received).toBe('+PONG\r\n');
    expect(countBeforeReply).toBeLessThan(5);
  });

  const askWithMany = (start: string, words: string, count: number, replyBytes?: number) => {
    const memoryLimits = { ...DEFAULT_MEMORY_LIMITS, ...(replyBytes && { replyBytes }) };
    const harness = new GatewayHarness({ memoryLimits });
    harness.connect();
    const line = `${start}${` ${words}`.repeat(count)}`;
    return harness.ask(harness.connect(), encodeArguments(line.split(' ')));
  };

  test('accept as many names and filters as release 0.3.0 did', async () => {
    expect(await askWithMany('COMMAND INFO', 'eval', 5_000)).toMatch(/^\*5000\r\n/);
    expect(await askWithMany('CLIENT KILL', 'type Normal user default', 5_000)).toBe(':1\r\n');
    expect(await askWithMany('CLIENT KILL', 'id 1 id 2', 5_000)).toBe(':0\r\n');
  });

  test('reject arguments or a reply beyond their memory', async () => {
    const rejection = /^-ERR omnikv allows at most/;
    expect(await askWithMany('INFO', 'x'.repeat(1 << 20), 7)).toMatch(rejection);
    expect(await askWithMany('COMMAND INFO', 'eval', 5_000, 100_000)).toMatch(rejection);
  });
});

test("costly patterns fail neither another user's PUBLISH nor its subscription", async () => {
  const [costly, ordinary] = [await gateway.logIn(greedy), await gateway.logIn(modest)];
  const pattern = `*${`[${'q'.repeat(497)}0-9]`.repeat(40)}`;
  await costly.run(...Array.from({ length: 40 }, (_, at) => `PSUBSCRIBE ${pattern}x${at}`));
  await ordinary.run('PSUBSCRIBE *[0-9a-f]z');
  const channel = `${'0123456789'.repeat(20)}z`;
  expect(await (await gateway.logIn(modest)).run(`PUBLISH ${channel} paid`)).toEqual([1]);
  await cluster.pass(100);
  expect([costly.isClosed, ordinary.isClosed]).toEqual([true, false]);
  expect(ordinary.messages).toHaveLength(1);
});
