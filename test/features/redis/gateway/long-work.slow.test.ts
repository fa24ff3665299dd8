/** Commands whose work grows with the data or with their pattern hold up no other client for long. */

import { beforeAll, describe, expect, test } from 'vitest';

import type { Request } from '../../../../src/core/client/index.ts';
import { MAX_SCAN_LIMIT } from '../../../../src/core/base/limits.ts';
import type { ClientRequestBody } from '../../../../src/core/store/wire/client-messages.ts';
import { SimulatedCluster, type SimulatedGateway } from './simulated-gateway.ts';

const cluster = new SimulatedCluster('long work');
const gateway = cluster.startGateway();
const redis = gateway.connect();

const isLongRead = (request: Request | ClientRequestBody) =>
  request.kind === 'redisRead' && request.isShort !== true;

const isPage = (request: Request) =>
  request.kind === 'redisRead' && Buffer.from(request.batch).includes('scan');

/** Lets time pass until the gateway has sent this many requests that `isWanted` selects. */
function sent(by: SimulatedGateway, count: number, isWanted: (request: Request) => boolean) {
  let left = count;
  return cluster.until(
    new Promise<void>((resolve) => {
      by.intercept = (request) => {
        if (isWanted(request) && --left === 0) resolve();
        return undefined;
      };
    }),
  );
}

describe('KEYS in a large database', () => {
  const keys = Array.from({ length: 5 * MAX_SCAN_LIMIT + 10 }, (_, at) => `k${at}`);
  const sevens = [...keys.filter((key) => key.endsWith('77')), '\r\n$77'].sort();
  const sorted = (reply: unknown) => (reply as string[]).toSorted();

  beforeAll(async () => {
    await redis.run(['MSET', ...keys.flatMap((key) => [key, ''])], ['SADD', '\r\n$77', 'a']);
  });

  test('is one read, and keeps its place in a pipeline', async () => {
    gateway.requests.length = 0;
    expect(sorted((await redis.run('KEYS *77'))[0])).toEqual(sevens);
    expect(gateway.requests.filter(isPage)).toEqual([]);
    const replies = await redis.run('KEYS *77', 'SET 77 v', 'KEYS 7*', 'DEL 77');
    expect([sorted(replies[0]), ...replies.slice(1)]).toEqual([sevens, '+OK', ['77'], 1]);
  });

  test('lists a key that is being renamed exactly once', async () => {
    const other = cluster.startGateway().connect();
    // A string is listed before the other keys, and a set after them.
    const turn = `if redis.call('del', 'job:a') == 1 then redis.call('sadd', 'job:b', 1)
      else redis.call('del', 'job:b') redis.call('set', 'job:a', 1) end`;
    await other.run(['EVAL', turn, '0']);
    const state = { isListing: true };
    const renaming = (async () => {
      while (state.isListing) await other.send(['EVAL', turn, '0']);
    })();
    for (let i = 0; i < 8; i++) expect((await redis.run('KEYS job:*'))[0]).toHaveLength(1);
    state.isListing = false;
    await cluster.until(renaming);
  });
});

test('a read that keeps the leader silent for seconds is answered at its first full attempt', async () => {
  const leader = cluster.leader!;
  const script = 'local sum = 0 for i = 1, 1000000 do sum = sum + 1 end return sum';
  const gateway = cluster.startGateway();
  const reply = gateway.connect().send(['EVAL_RO', script, '0']);
  await sent(gateway, 1, isLongRead);
  // Commands take no virtual time, so the whole cluster is stopped instead, as a busy notice does.
  for (const pid of cluster.world.pids) cluster.world.stop(pid);
  await cluster.pass(4_900);
  for (const pid of cluster.world.pids) cluster.world.resume(pid);
  expect(await cluster.until(reply)).toEqual([1_000_000]);
  expect(cluster.leader).toBe(leader);
  expect(gateway.requests.filter(isLongRead)).toHaveLength(1);
  expect(gateway.attempts.filter(isLongRead)).toHaveLength(1);
});

describe('a costly pattern that the gateway matches', () => {
  const costly = `*[${'~'.repeat(5_000_000)}]`;

  test.each(['CONFIG GET', 'COMMAND LIST FILTERBY PATTERN'])(
    'gets an error from %s',
    async (start) => {
      expect(await redis.run([...start.split(' '), costly])).toEqual([
        expect.stringMatching(/^-ERR matching the pattern needs more than/),
      ]);
    },
  );

  test('disconnects its subscriber, and no other', async () => {
    const [greedy, modest] = [gateway.connect(), gateway.connect()];
    await greedy.run(['PSUBSCRIBE', `*${`[${'a'.repeat(500)}]`.repeat(100)}~`]);
    await modest.run('PSUBSCRIBE *a*b');
    const channel = `${'a'.repeat(200)}b`;
    await redis.run(['PUBLISH', channel, 'hello']);
    await cluster.pass(100);
    expect([greedy.isClosed, modest.isClosed]).toEqual([true, false]);
    expect(modest.messages).toEqual([['pmessage', '*a*b', channel, 'hello']]);
  });
});
