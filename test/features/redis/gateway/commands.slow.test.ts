/** What the comparison with Redis cannot show: batching, order, time, limits and refusals. */

import { beforeEach, describe, expect, test } from 'vitest';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { MAX_REDIS_VALUE_BYTES } from '../../../../src/core/store/kv/model/format-constants.ts';
import {
  SimulatedCluster,
  type SimulatedGateway,
  type TestConnection,
} from './simulated-gateway.ts';

const cluster = new SimulatedCluster('commands', { segmentBytes: 4 << 20 });
let gateway: SimulatedGateway;
let redis: TestConnection;

beforeEach(async () => {
  gateway = cluster.startGateway();
  redis = gateway.connect();
  await cluster.until(gateway.client.send({ kind: 'setQuota', quotaBytes: undefined }));
  await redis.run('FLUSHALL');
  gateway.requests.length = 0;
});

const range = (count: number) => Array.from({ length: count }, (_, at) => at);
const error = (start: string): unknown => expect.stringMatching(new RegExp(`^-${start}`));
const all = (...sent: Promise<unknown[]>[]) => cluster.until(Promise.all(sent));

describe('batching', () => {
  test('makes one request of the writes of a turn, and one of its reads', async () => {
    const replies = await all(
      ...range(20).map((at) =>
        gateway.connect().send(`SET k${at} v NX`, `INCR n${at}`, `GET k${at}`),
      ),
      ...range(20).map(() => gateway.connect().send('GET none', 'TTL none')),
    );
    expect(replies).toEqual([
      ...range(20).map(() => ['+OK', 1, 'v']),
      ...range(20).map(() => [null, -2]),
    ]);
    expect(gateway.requests.map(({ kind }) => kind)).toEqual(['redis', 'redisRead']);
  });

  test('keeps the order of a long pipeline with every kind of command (G3)', async () => {
    const commands = range(1_500).flatMap((at) =>
      (at % 300 === 0 ? ['APPEND s x', 'ECHO e', 'DBSIZE'] : []).concat('INCR n', 'GET n'),
    );
    const counts = (await redis.run(...commands)).filter((_, at) => commands[at]!.endsWith(' n'));
    expect(counts).toEqual(range(1_500).flatMap((at) => [at + 1, String(at + 1)]));
    expect(gateway.requests.length).toBeLessThan(30);
  });

  test('lets no large value fail the command of another connection', async () => {
    const large = 'x'.repeat(600_000);
    await redis.run(['SET', 'a', large], ['SET', 'b', large]);
    const replies = await all(
      gateway.connect().send('INCR n', 'GET a', 'GETDEL b', 'INCR n'),
      gateway.connect().send('GET a', 'GET a', 'MGET a a a'),
      gateway.connect().send('GETEX a PERSIST'),
    );
    expect(replies).toEqual([[1, large, large, 2], [large, large, [large, large, large]], [large]]);
  });

  test('rejects only the commands that exceed the quota', async () => {
    await redis.run('SET old 1');
    await cluster.until(gateway.client.send({ kind: 'setQuota', quotaBytes: 900 }));
    const replies = await all(
      redis.send('DEL old', ['SET', 'big', 'x'.repeat(1_000)], 'INCR n'),
      gateway.connect().send('SET small 1'),
    );
    expect(replies).toEqual([[1, error('OOM command not allowed'), 1], ['+OK']]);
  });

  test('answers the reads among writes that the credential may not send', async () => {
    await redis.run('SET k 1');
    gateway.intercept = ({ kind }) =>
      kind === 'redis' ? new OmnikvError('OMNIKV_NOT_ALLOWED', 'only reads') : undefined;
    const denied = '-NOPERM only reads';
    expect(await redis.run('GET k', 'INCR k', 'GET k', 'DEL k')).toEqual([
      '1',
      denied,
      '1',
      denied,
    ]);
  });

  test('continues a batch that fills more than one round', async () => {
    const count = 12;
    const commands = range(count).flatMap((at) => [
      `SETRANGE k${at} 0 x`,
      `COPY big k${at} REPLACE`,
    ]);
    await redis.run(['SET', 'big', 'x'.repeat(400_000)]);
    expect(await all(redis.send(...commands), gateway.connect().send('INCR n'))).toEqual([
      commands.map(() => 1),
      [1],
    ]);
  });

  test('sends a large reply in parts, and answers the reads around it', async () => {
    const items = range(3_000).map((at) => String(at).padEnd(1_000, 'x'));
    await redis.run(['RPUSH', 'list', ...items], 'SET k v');
    const replies = await all(
      gateway.connect().send('GET k'),
      redis.send('GET k', 'LRANGE list 0 -1', 'GET k'),
      gateway.connect().send('GET k'),
      gateway.connect().send('INCR n', 'LRANGE list 0 -1', 'INCR n'),
    );
    expect(replies).toEqual([['v'], ['v', items, 'v'], ['v'], [1, items, 2]]);
    expect(gateway.requests.map(({ kind }) => kind)).toContain('redisMore');
  });
});

describe('databases', () => {
  test('are separate, and take any bytes as keys', async () => {
    const key = '\xff\0';
    expect(
      await redis.run(['SET', key, '0'], 'SELECT 15', ['GET', key], 'SET k 15', 'FLUSHDB'),
    ).toEqual(['+OK', '+OK', null, '+OK', '+OK']);
    expect(await redis.run('SELECT 0', 'KEYS *')).toEqual(['+OK', [key]]);
  });

  test('stay selected after EXEC, but only if it ran', async () => {
    const select = ['MULTI', 'SELECT 1', 'ECHO e', 'INCR n', 'EXEC', 'GET n'];
    const aborted = await redis.run('WATCH n', 'SET n 7', ...select);
    expect(aborted.slice(-2)).toEqual(['*-1', '7']);
    expect((await redis.run(...select)).slice(-2)).toEqual([['+OK', 'e', 1], '1']);
  });

  test('appear in INFO with the memory of the cluster', async () => {
    const replies = await redis.run('SET a 1', 'SELECT 3', 'SET a 1 EX 99', 'SADD s 1', 'INFO');
    expect(replies.at(-1)).toMatch(
      /used_memory:[1-9].*db0:keys=1,expires=0.*db3:keys=2,expires=1/s,
    );
  });
});

describe('expiry', () => {
  test('ends a key after its TTL and not before, also after a rename', async () => {
    await redis.run('SET a 1 PX 3000', 'SET b 1 PX 3000');
    await cluster.pass(2_000);
    await redis.run('RENAME b c');
    await cluster.pass(800);
    expect(await redis.run('EXISTS a c')).toEqual([2]);
    await cluster.pass(400);
    expect(await redis.run('EXISTS a c')).toEqual([0]);
  });

  test('shows the current time left in a batch of writes, after a quiet period (V11)', async () => {
    await redis.run('SET k 1 EX 100');
    await cluster.pass(5_000);
    const [, inside] = (await redis.run('INCR k', 'PTTL k')) as number[];
    const [outside] = (await redis.run('PTTL k')) as [number];
    expect(inside! - outside).toBeLessThan(50);
  });
});

describe('a transaction', () => {
  test('does not run if another connection has changed a watched key', async () => {
    await redis.run('WATCH k');
    await gateway.connect().run('SET k theirs');
    expect((await redis.run('MULTI', 'SET k mine', 'EXEC', 'GET k')).slice(2)).toEqual([
      '*-1',
      'theirs',
    ]);
  });

  test('without commands has an empty reply, or null if a watched key has changed', async () => {
    expect((await redis.run('MULTI', 'EXEC')).at(-1)).toEqual([]);
    expect((await redis.run('WATCH k', 'MULTI', 'EXEC')).at(-1)).toEqual([]);
    expect((await redis.run('WATCH k', 'MULTI', 'UNWATCH', 'EXEC')).at(-1)).toEqual(['+OK']);
    expect((await redis.run('WATCH k', 'SET k 1', 'MULTI', 'EXEC')).at(-1)).toBe('*-1');
  });

  test('does not run after a WATCH that failed', async () => {
    gateway.intercept = ({ kind }) =>
      kind === 'redisRead' ? new OmnikvError('OMNIKV_NO_QUORUM', 'no quorum') : undefined;
    expect(await redis.run('WATCH k', 'MULTI', 'SET k 1', 'EXEC')).toEqual([
      error('MASTERDOWN'),
      '+OK',
      '+QUEUED',
      '*-1',
    ]);
  });

  test('changes nothing if it has a value that would grow too large', async () => {
    const tooLarge = `SETRANGE k ${MAX_REDIS_VALUE_BYTES} x`;
    const replies = await redis.run('MULTI', 'INCR n', tooLarge, 'EXEC', 'DBSIZE');
    expect(replies.slice(-2)).toEqual([error('EXECABORT'), 0]);
  });

  test('can have 50,000 commands', async () => {
    const replies = await redis.run('MULTI', ...range(50_000).map(() => 'INCR n'), 'EXEC');
    expect((replies.at(-1) as number[]).at(-1)).toBe(50_000);
  });
});

describe('many keys', () => {
  const keys = range(2_500).map((at) => `k${at}`);
  const fill = () => redis.run(...keys.map((key) => `SET ${key} ${key}`));

  test('can be named in one MGET, EXISTS and DEL', async () => {
    await fill();
    expect(
      await redis.run(['MGET', ...keys], ['EXISTS', ...keys], ['DEL', ...keys], 'DBSIZE'),
    ).toEqual([keys, 2_500, 2_500, 0]);
  });

  test('are all returned by a SCAN that outlasts changes and its leader (G4)', async () => {
    await fill();
    const seen = new Set<string>();
    let cursor = '0';
    let pageCount = 0;
    const leader = cluster.leader!;
    do {
      const [[next, page]] = (await redis.run(`SCAN ${cursor} MATCH k* COUNT 1000`)) as [
        [string, string[]],
      ];
      for (const key of page) seen.add(key);
      cursor = next;
      await redis.run(`DEL ${page[0] ?? 'none'}`, `SET new${++pageCount} 1`, 'SET k2499 changed');
      if (pageCount === 1) cluster.world.kill(leader);
    } while (cursor !== '0');
    cluster.world.start(leader);
    expect([pageCount > 1, seen]).toEqual([true, new Set(keys)]);
  });
});

describe("omnikv's own limits", () => {
  test.each([
    [['SET', 'k'.repeat(65_537), 'v'], '65536 bytes'],
    [['SETRANGE', 'k', String(MAX_REDIS_VALUE_BYTES), 'v'], '67108864 bytes'],
  ])('are named in the error (%#)', async (command, words) => {
    expect(await redis.run(command, 'DBSIZE')).toEqual([error(`ERR .*${words}`), 0]);
  });

  test('store values in the kinds that its own clients expect', async () => {
    await redis.run(['MSET', 'number', '5', 'text', '\xc3\xa9', 'digits', '007', 'bytes', '\xff']);
    const keys = ['number', 'text', 'digits', 'bytes'];
    const { found } = await cluster.until(
      gateway.client.send({
        kind: 'getMany',
        keys,
        consistency: 'linearizable',
        omitsValues: false,
      }),
    );
    expect(found.map((each) => each?.value.value)).toEqual([5n, 'é', '007', Uint8Array.of(255)]);
  });
});

describe('a script', () => {
  const BODY = "return redis.call('INCR', KEYS[1])";

  test('that was loaded runs on a leader that has never seen it', async () => {
    const [sha1] = (await redis.run(['SCRIPT', 'LOAD', BODY])) as [string];
    const call = `EVALSHA ${sha1} 1 n`;
    expect(await redis.run('INCR n', call, call)).toEqual([1, 2, 3]);
    const leader = cluster.leader!;
    cluster.world.kill(leader);
    expect((await redis.run('MULTI', call, call, 'EXEC')).at(-1)).toEqual([4, 5]);
    cluster.world.start(leader);
    expect(await redis.run('SCRIPT FLUSH', call)).toEqual(['+OK', error('NOSCRIPT')]);
  });

  test('that does not compile is not remembered', async () => {
    const broken = error('ERR Error compiling');
    expect(await redis.run(['SCRIPT', 'LOAD', '('], ['EVAL', '(', '0'])).toEqual([broken, broken]);
    expect(gateway.gateway.scripts.count).toBe(0);
  });
});
