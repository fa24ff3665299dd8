/** What the comparison with Redis cannot show: batching, order, time, limits and refusals. */

import { beforeAll, beforeEach, describe, expect, test } from 'vitest';

import { OmnikvError } from '../../src/core/errors.js';
import { keysOf } from '../../src/core/kv/operations/index.js';
import { MAX_VALUE_BYTES } from '../../src/core/limits.js';
import { Glob } from '../../src/core/keyspace/model/glob.js';
import { fingerprintOf } from '../../src/core/redis/commands/scripts.js';
import { errorReply } from '../../src/core/keyspace/model/reply.js';
import {
  plain,
  SimulatedCluster,
  type SimulatedGateway,
  type TestConnection,
} from './simulated-gateway.js';

let cluster: SimulatedCluster;
let gateway: SimulatedGateway;
let redis: TestConnection;

beforeAll(() => {
  cluster = new SimulatedCluster('commands');
});

beforeEach(async () => {
  gateway = cluster.startGateway();
  redis = gateway.connect();
  await cluster.until(gateway.client.send({ kind: 'setQuota', quotaBytes: undefined }));
  await redis.run('FLUSHALL');
  gateway.requests.length = 0;
});

const range = (count: number) => Array.from({ length: count }, (_, at) => at);
const error = (start: string): unknown => expect.stringMatching(new RegExp(`^-${start}`));
const all = async (...sent: Promise<Parameters<typeof plain>[0][]>[]) =>
  (await cluster.until(Promise.all(sent))).map((replies) => replies.map(plain));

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
    expect(gateway.requests.map(({ kind }) => kind)).toEqual(['transaction', 'getMany']);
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
    await cluster.until(gateway.client.send({ kind: 'setQuota', quotaBytes: 500 }));
    const replies = await all(
      redis.send('DEL old', ['SET', 'big', 'x'.repeat(1_000)], 'INCR n'),
      gateway.connect().send('SET small 1'),
    );
    expect(replies).toEqual([[1, error('OOM command not allowed'), 1], ['+OK']]);
  });

  test('rejects only the commands outside the prefix of the credential', async () => {
    await redis.run('SET bank/secret 1');
    gateway.intercept = (request) => {
      const names =
        request.kind === 'transaction'
          ? keysOf(request)
          : request.kind === 'getMany'
            ? request.keys
            : ['prefix' in request ? request.prefix : ''];
      return names.every((name) => name.startsWith('shop/'))
        ? undefined
        : new OmnikvError('OMNIKV_NOT_ALLOWED', 'only shop/');
    };
    const denied = '-NOPERM only shop/';
    expect(
      await redis.run(
        'INCR shop/n',
        'GET bank/secret',
        'COPY bank/secret shop/x',
        'INCR shop/n',
        'KEYS *',
        'DBSIZE',
        'FLUSHALL',
        'KEYS shop/*',
        'SCAN 0 MATCH shop/?',
      ),
    ).toEqual([1, denied, denied, 2, denied, denied, denied, ['shop/n'], ['0', ['shop/n']]]);
  });
});

describe('a connection', () => {
  test('runs nothing before AUTH, and everything that is pipelined after it', async () => {
    redis.isAuthenticated = false;
    expect(await redis.run('INCR n', 'MULTI', 'AUTH secret', 'INCR n')).toEqual([
      error('NOAUTH'),
      error('NOAUTH'),
      '+OK',
      1,
    ]);
  });

  test('starts nothing while it is congested, and says when it holds too much', async () => {
    redis.isCongested = true;
    const replies = redis.send(...range(50).map(() => ['SET', 'k', 'x'.repeat(100_000)]));
    await cluster.pass(50);
    expect([gateway.requests.length, redis.pipeline.isFull]).toEqual([0, true]);
    redis.isCongested = false;
    redis.pipeline.run();
    await cluster.until(replies);
    expect([redis.pipeline.isFull, redis.pipeline.isIdle]).toEqual([false, true]);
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

  test('does not run after a WATCH that failed', async () => {
    expect(await redis.run(['WATCH', ''], 'MULTI', 'SET k 1', 'EXEC')).toEqual([
      error('ERR a key in omnikv'),
      '+OK',
      '+QUEUED',
      '*-1',
    ]);
  });

  test.each([
    ['a key that omnikv cannot store', [['SET', '\xff', '1']], 'EXECABORT .* valid UTF-8'],
    ['a command on all keys', ['KEYS *'], "EXECABORT .* cannot run 'keys'"],
    [
      'a value that would grow too large',
      [`SETRANGE k ${MAX_VALUE_BYTES} x`],
      'EXECABORT .* at most 1048576 bytes',
    ],
    ['too many commands', range(1_024).map(() => 'INCR m'), 'EXECABORT'],
    ['too many keys', [['DEL', ...range(1_024).map(String)]], 'ERR OMNIKV_TRANSACTION_TOO_LARGE'],
    [
      'too large replies',
      [['SET', 'k', 'x'.repeat(600_000)], 'GET k', 'GET k'],
      'ERR OMNIKV_TRANSACTION_TOO_LARGE',
    ],
  ])('changes nothing if it has %s', async (_, commands, start) => {
    const replies = await redis.run('MULTI', 'INCR n', ...commands, 'EXEC', 'DBSIZE');
    expect(replies.slice(-2)).toEqual([error(start), 0]);
  });

  test('fails if one of its commands could not be read', () => {
    const replies: unknown[] = [];
    const pipeline = gateway.engine.open(
      Object.assign(gateway.connect(), { reply: (reply: never) => replies.push(plain(reply)) }),
    );
    pipeline.push(['MULTI']);
    pipeline.pushError(errorReply('ERR too large'));
    pipeline.push(['EXEC']);
    pipeline.run();
    expect(replies).toEqual(['+OK', '-ERR too large', error('EXECABORT')]);
  });

  test('computes an update anew if the TTL that it depended on has changed', async () => {
    await redis.run('SET k old EX 100');
    const other = cluster.startGateway().connect();
    await other.run('INCR warm');
    // The write waits in the gateway until the other connection has removed the TTL.
    const { sender } = gateway.client;
    const send = sender.send.bind(sender);
    sender.send = (request, options, settle) => {
      if (request.kind === 'transaction')
        void other.send('PERSIST k').then(() => send(request, options, settle));
      else send(request, options, settle);
    };
    expect(
      (await redis.run('MULTI', 'EXPIRE k 0 XX', 'APPEND k new', 'EXEC', 'GET k')).slice(3),
    ).toEqual([[0, 6], 'oldnew']);
  });
});

describe('updates of one key', () => {
  test('from many connections share their requests, and none is lost', async () => {
    const other = cluster.startGateway();
    const replies = await all(
      ...range(60).map((at) =>
        (at % 2 === 0 ? gateway : other).connect().send('INCRBYFLOAT f 0.1'),
      ),
    );
    expect(new Set(replies.flat()).size).toBe(60);
    expect(await redis.run('GET f')).toEqual(['6']);
    expect(gateway.requests.length).toBeLessThan(15);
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
      const [[next, page]] = (await redis.run(`SCAN ${cursor} MATCH k*`)) as [[string, string[]]];
      for (const key of page) seen.add(key);
      cursor = next;
      await redis.run(`DEL ${page[0]}`, `SET new${++pageCount} 1`, 'SET k2499 changed');
      if (pageCount === 1) cluster.world.kill(leader);
    } while (cursor !== '0');
    cluster.world.start(leader);
    expect([pageCount, seen]).toEqual([3, new Set(keys)]);
  });

  test('are reported as partly deleted if a DEL stops halfway', async () => {
    await fill();
    let count = 0;
    gateway.intercept = ({ kind }) =>
      kind === 'delete' && ++count === 2
        ? new OmnikvError('OMNIKV_NO_QUORUM', 'no quorum')
        : undefined;
    expect(await redis.run(['DEL', ...keys])).toEqual([
      '-ERR omnikv deleted 1024 keys and then stopped: no quorum',
    ]);
  });
});

describe("omnikv's own limits", () => {
  test.each([
    [['GET', ''], '1 to 1024 bytes, not 0'],
    [['SET', 'k'.repeat(1_025), 'v'], '1 to 1024 bytes, not 1025'],
    [['SET', 'k', 'v'.repeat(MAX_VALUE_BYTES + 1)], 'at most 1048576 bytes'],
    [['SET', 'k', 'v', 'EX', '315360001'], 'at most 3650 days'],
    [['MSET', ...range(2_050).map(String)], 'at most 1024 keys'],
    [['LPUSH', 'k', 'v'], "unknown command 'LPUSH'"],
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
  test('that is unknown is rejected, and logged once', async () => {
    const rejected = error('ERR omnikv does not run Lua');
    expect(await redis.run(['EVAL', 'return 1', '0'], ['SCRIPT', 'LOAD', 'return 1'])).toEqual([
      rejected,
      rejected,
    ]);
    expect(gateway.warnings).toEqual([
      {
        event: 'unknown script',
        sha1: 'e0e1f9fabfc9d4800c877a703b823ac0578ff8db',
        fingerprint: fingerprintOf('return 1'),
      },
    ]);
  });

  test('is recognised whatever its layout, but not with another meaning', () => {
    const fingerprint = fingerprintOf('return f("a b", 1)');
    expect(fingerprintOf("-- a comment\n\treturn f( 'a b',1 )\r\n")).toBe(fingerprint);
    for (const other of [
      'return f("ab", 1)',
      'returnf("a b", 1)',
      '--[[ x ]] g()\nreturn f("a b", 1)',
    ]) {
      expect(fingerprintOf(other)).not.toBe(fingerprint);
    }
  });
});

test('a pattern with many stars is matched without exponential backtracking', () => {
  expect(new Glob(`${'a*'.repeat(500)}b`).matches('a'.repeat(1_024))).toBe(false);
  expect(new Glob('?'.repeat(1_000_000)).matches('a'.repeat(1_024))).toBe(false);
});
