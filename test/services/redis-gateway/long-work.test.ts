/** Commands whose work grows with the data or with their pattern hold up no other client for long. */

import { beforeAll, describe, expect, test } from 'vitest';

import type { Request } from '../../../src/core/runtime/client/index.js';
import { OmnikvError } from '../../../src/core/base/errors.js';
import { MAX_SCAN_LIMIT } from '../../../src/core/base/limits.js';
import type { ClientRequestBody } from '../../../src/core/logic/wire/client-messages.js';
import {
  SimulatedCluster,
  type SimulatedGateway,
  type TestConnection,
} from './simulated-gateway.js';

let cluster: SimulatedCluster;
let gateway: SimulatedGateway;
let redis: TestConnection;

beforeAll(() => {
  cluster = new SimulatedCluster('long work');
  gateway = cluster.startGateway();
  redis = gateway.connect();
});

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

  test('is read in short pages, and keeps its place in a pipeline', async () => {
    gateway.requests.length = 0;
    const replies = await redis.run('KEYS *77', 'SET 77 v', 'DEL 77');
    expect([sorted(replies[0]), ...replies.slice(1)]).toEqual([sevens, '+OK', 1]);
    expect(gateway.requests.filter(isPage)).toHaveLength(6);
    expect(gateway.requests.filter(isLongRead)).toEqual([]);
  });

  test('lists a key once although it moves to a later page', async () => {
    const other = cluster.startGateway().connect();
    const listed = redis.send('KEYS *77');
    await sent(gateway, 2, isPage);
    // A key of another type is listed after all strings.
    await other.run('DEL k77', 'SADD k77 a');
    expect(sorted((await cluster.until(listed))[0])).toEqual(sevens);
  });

  test('is one step inside MULTI', async () => {
    gateway.requests.length = 0;
    const [, , reply] = await redis.run('MULTI', 'KEYS *77', 'EXEC');
    expect(sorted((reply as unknown[])[0])).toEqual(sevens);
    expect(gateway.requests.filter(isPage)).toEqual([]);
  });

  test('fails as a whole if a page fails, and the next one works', async () => {
    let count = 0;
    gateway.intercept = (request) =>
      isPage(request) && ++count === 3 ? new OmnikvError('OMNIKV_NO_QUORUM', 'none') : undefined;
    expect(await redis.run('KEYS *77', 'KEYS k50000*')).toEqual([
      expect.stringMatching(/^-MASTERDOWN/),
      ['k50000'],
    ]);
  });

  test('stops when its client is gone', async () => {
    const gone = gateway.connect();
    gateway.requests.length = 0;
    void gone.send('KEYS *77');
    await sent(gateway, 1, isPage);
    gone.socket.stream.destroy();
    await cluster.pass(1_000);
    expect(gateway.requests.filter(isPage).length).toBeLessThan(3);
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
  const costly = `*[${'~'.repeat(1_000_000)}]`;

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
    await greedy.run(['PSUBSCRIBE', `*[${'~'.repeat(50_000)}]`]);
    await modest.run('PSUBSCRIBE *a*b');
    const channel = `${'a'.repeat(100)}b`;
    await redis.run(['PUBLISH', channel, 'hello']);
    await cluster.pass(100);
    expect([greedy.isClosed, modest.isClosed]).toEqual([true, false]);
    expect(modest.messages).toEqual([['pmessage', '*a*b', channel, 'hello']]);
  });
});
