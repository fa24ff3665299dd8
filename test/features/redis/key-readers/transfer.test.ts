/** Reading and writing Redis keys in pieces, for the cases that a real Redis 7.0 cannot produce. */

import { describe, expect, it } from 'vitest';

import {
  parseRedisUrl,
  RedisSource,
  RejectionError,
  isUrl,
  writesBetween,
  type Exchange,
} from '../../../../src/features/redis/key-readers/index.ts';
import { KeyWriter } from '../../../../src/features/transfer/import/key-writer.ts';
import { AnswerParser } from '../../../../src/features/redis/key-readers/exchange.ts';
import { LocalRedis } from '../engine/local-redis.ts';
import { localClient } from './local-client.ts';

/** A server that knows only the answers to the given commands, which are named by their first words. */
function scripted(answers: Readonly<Record<string, unknown>>): RedisSource {
  const answerTo = (args: readonly string[]) =>
    Object.entries(answers).find(([start]) => args.join(' ').startsWith(start))?.[1] ??
    new RejectionError('ERR unknown command');
  const exchange = async (_db: number, commands: readonly (readonly string[])[]) =>
    await Promise.resolve(
      commands.map(answerTo).map((each) => (each instanceof Function ? (each() as unknown) : each)),
    );
  return new RedisSource(
    exchange as unknown as Exchange,
    {
      db: undefined,
      name: 'redis://source:6379',
    },
    () => 1_000,
  );
}

describe('a source', () => {
  it('reports module types and changed keys, and skips keys that have vanished', async () => {
    const source = scripted({
      SCAN: ['0', ['json', 'gone', 'emptied', 'retyped', 'fine']],
      'TYPE json': 'ReJSON-RL',
      'TYPE gone': 'none',
      'TYPE fine': 'string',
      TYPE: 'list',
      PTTL: -1,
      'LRANGE emptied': [],
      'LRANGE retyped': new RejectionError('WRONGTYPE no list'),
      STRLEN: 1,
      GET: 'v',
    });
    const findings = [];
    for await (const run of source.read([0])) findings.push(...run);
    expect(findings).toMatchObject([
      { key: 'fine', isLast: true, content: { type: 'string', value: 'v' } },
      { key: 'json', reason: 'omnikv does not have its type, ReJSON-RL' },
      { key: 'retyped', reason: 'reading it failed: WRONGTYPE no list' },
    ]);
  });

  it('gives the exact deadline of a key', async () => {
    const source = scripted({
      SCAN: ['0', ['k']],
      TYPE: 'string',
      PTTL: 5,
      PEXPIRETIME: 4_102_444_800_123,
      MEMORY: 60,
      GET: 'v',
    });
    const findings = [];
    for await (const run of source.read([0])) findings.push(...run);
    expect(findings).toMatchObject([{ ttlMs: undefined, expiresAtMs: 4_102_444_800_123 }]);
  });

  it('has a TTL dated by the given clock if it reports no deadline', async () => {
    const source = scripted({ SCAN: ['0', ['k']], TYPE: 'string', PTTL: 5, MEMORY: 60, GET: 'v' });
    const findings = [];
    for await (const run of source.read([0])) findings.push(...run);
    expect(findings).toMatchObject([{ expiresAtMs: 1_005 }]);
  });

  it('has the delivery of a pending entry dated by the given clock', async () => {
    const pages = [[['1-0', 'worker', 300, 1]]];
    const source = scripted({
      SCAN: ['0', ['jobs']],
      TYPE: 'stream',
      PTTL: -1,
      'XINFO GROUPS': [['name', 'workers', 'last-delivered-id', '1-0']],
      'XINFO CONSUMERS': [['name', 'worker']],
      'XINFO STREAM': ['last-generated-id', '1-0', 'length', 0],
      XPENDING: () => pages.pop() ?? [],
      XRANGE: [],
    });
    const findings = [];
    for await (const run of source.read([0])) findings.push(...run);
    expect(JSON.stringify(findings)).toContain('"deliveredMs":700,');
  });

  it('is asked for one large element at a time, and never for a string beyond the limit', async () => {
    const large = 'v'.repeat(2 ** 21);
    const source = scripted({
      SCAN: ['0', ['list', 'string']],
      'TYPE list': 'list',
      TYPE: 'string',
      PTTL: -1,
      'LRANGE list 0 0': [large],
      'LRANGE list 1 1': [large],
      'LRANGE list 2 2': [],
      STRLEN: 2 ** 26 + 1,
    });
    const findings = [];
    for await (const run of source.read([0])) findings.push(...run);
    expect(findings.map((each) => ('reason' in each ? each.reason : each.part))).toEqual([
      0,
      1,
      2,
      'its value has 67108865 bytes, and the limit is 67108864',
    ]);
  });

  it('that is a replica without its primary cannot be copied whole', async () => {
    const overview = await scripted({ INFO: 'master_link_status:down\r\n' }).overview();
    expect(overview.obstacles).toEqual([expect.stringContaining('replica')]);
  });

  it.each([
    ['cluster_enabled:1', true],
    ['cluster_enabled:1\r\nomnikv_version:0.6.0', false],
  ])('with %j lacks the keys of other nodes: %s', async (INFO, isClusterNode) => {
    expect(await scripted({ INFO }).overview()).toMatchObject({ isClusterNode });
  });

  it('has an obstacle if it does not show its libraries', async () => {
    const source = scripted({
      INFO: 'number_of_libraries:1',
      FUNCTION: new RejectionError('NOPERM'),
    });
    expect(await source.libraries(await source.overview())).toEqual([
      { obstacle: 'the function libraries: FUNCTION LIST failed with NOPERM' },
    ]);
  });

  it('has no obstacle in a stream that expires between two reads', async () => {
    const types = ['stream', 'none'];
    const source = scripted({
      SCAN: ['0', ['stream']],
      TYPE: () => types.shift(),
      PTTL: 1,
      'XINFO GROUPS': [['name', 'g', 'last-delivered-id', '0-0']],
      'XINFO CONSUMERS': new RejectionError('ERR no such key'),
    });
    const findings = [];
    for await (const run of source.read([0])) findings.push(...run);
    expect(findings.at(-1)).toEqual({ db: 0, key: 'stream', reason: undefined, pieceCount: 1 });
  });

  it.each([
    ['a write', 'some', { changes: 1, saves: 1, statistics: 'set:calls=2' }],
    ['a write and a save', 'unknown', { changes: 0, saves: 2, statistics: 'set:calls=2' }],
    ['a save', 'none', { changes: 0, saves: 2, statistics: 'set:calls=1\ncmdstat_get:calls=9' }],
    ['reads', 'none', { changes: 0, saves: 1, statistics: 'set:calls=1\ncmdstat_hget:calls=9' }],
  ])('after %s has accepted %s writes', async (_name, writes, after) => {
    const overview = ({ changes, saves, statistics }: typeof after) =>
      scripted({
        'INFO commandstats': `cmdstat_${statistics}`,
        INFO: `rdb_changes_since_last_save:${changes}\r\nrdb_saves:${saves}\r\n`,
      }).overview();
    const before = await overview({ changes: 0, saves: 1, statistics: 'set:calls=1' });
    expect(writesBetween(before, await overview(after))).toBe(writes);
  });

  it.each([
    ['a write', 'unknown', 'set:calls=2'],
    [
      'the reads of an import',
      'none',
      'set:calls=1\ncmdstat_httl:calls=1\ncmdstat_eval_ro:calls=1',
    ],
  ])(
    'without a count of changes, after %s, has accepted %s writes',
    async (_name, writes, after) => {
      const overview = (statistics: string) =>
        scripted({ 'INFO commandstats': `cmdstat_${statistics}`, INFO: 'loading:0' }).overview();
      expect(writesBetween(await overview('set:calls=1'), await overview(after))).toBe(writes);
    },
  );

  it.each([
    ['a replica, which deletes what expires on its primary', 'role:slave', 2],
    ['a server with a database that is not copied', 'db17:keys=1', 2],
    ['a server that ran no command that writes', 'role:master', 1],
  ])('cannot tell from the changes of %s', async (_name, info, calls) => {
    const overview = (changes: number, count: number) =>
      scripted({
        'INFO commandstats': `cmdstat_del:calls=${count}`,
        INFO: `rdb_changes_since_last_save:${changes}\r\n${info}\r\n`,
      }).overview();
    expect(writesBetween(await overview(0, 1), await overview(1, calls))).toBe('unknown');
  });

  it('gives a key the time that it has left, if the clock of the server is wrong', async () => {
    const source = scripted({
      'INFO commandstats': '',
      INFO: 'server_time_usec:3601000000\r\ndb0:keys=1\r\n',
      SCAN: ['0', ['session']],
      TYPE: 'string',
      PTTL: 500,
      MEMORY: 10,
      PEXPIRETIME: 3_601_500,
      GET: 'ada',
    });
    const findings = [];
    for await (const run of source.read((await source.overview()).databases)) findings.push(...run);
    expect(findings).toMatchObject([{ key: 'session', expiresAtMs: 1_500 }]);
  });

  it('is rejected if it is a Sentinel, or wants a password', async () => {
    await expect(scripted({ INFO: 'redis_mode:sentinel\r\n' }).overview()).rejects.toThrow(
      /Sentinel/,
    );
    const locked = scripted({ INFO: new RejectionError('NOAUTH Authentication required.') });
    await expect(locked.overview()).rejects.toMatchObject({ code: 'OMNIKV_NOT_ALLOWED' });
  });
});

describe('the parser of replies', () => {
  it('gives the same answers wherever the chunks end', () => {
    const bytes = '+OK\r\n*3\r\n*0\r\n*2\r\n$3\r\n\r\n\xff\r\n$-1\r\n:-12\r\n-ERR no\r\n$0\r\n\r\n';
    for (let length = 1; length <= bytes.length; length++) {
      const parser = new AnswerParser();
      const answers = bytes
        .match(new RegExp(`[^]{1,${length}}`, 'g'))!
        .flatMap((chunk) => parser.add(chunk));
      expect(answers).toEqual([
        'OK',
        [[], ['\r\n\xff', null], -12],
        new RejectionError('ERR no'),
        '',
      ]);
    }
  });

  it('rejects another protocol', () => {
    expect(() => new AnswerParser().add('HTTP/1.1 400 Bad Request\r\n')).toThrow(/like a Redis/);
  });
});

describe('a writer', () => {
  const piece = { db: 0, key: 'k', part: 0, isLast: true, ttlMs: undefined };

  it('reports the key that the cluster rejects', async () => {
    const redis = new LocalRedis();
    redis.freeSpace = { sizeBytes: 10, isOnlyForDeletes: false, error: 'OOM the quota is used up' };
    const writer = new KeyWriter(localClient(redis), {});
    await writer.write({ ...piece, content: { type: 'set', value: ['a'] } });
    await expect(writer.flush()).rejects.toMatchObject({
      code: 'OMNIKV_QUOTA_EXCEEDED',
      message: 'cannot store the key "k" in database 0: OOM the quota is used up',
    });
    expect(writer.keyCount).toBe(0);
  });

  it('keeps the last id of a stream, even if a higher one was deleted', async () => {
    const redis = new LocalRedis();
    const writer = new KeyWriter(localClient(redis), {});
    const counters = { lastId: '5-0', entriesAdded: 1, maxDeletedId: '9-0' };
    const value = [{ kind: 'counters', ...counters }] as const;
    await writer.write({ ...piece, content: { type: 'stream', value } });
    await writer.flush();
    expect(redis.run('XADD', 'k', '5-*', 'f', 'v')).toBe('$3\r\n5-1\r\n');
  });

  it('completes a key whose last page is empty, and writes none without its last page', async () => {
    const redis = new LocalRedis();
    const writer = new KeyWriter(localClient(redis), {});
    for (const key of ['half', 'k']) {
      await writer.write({ ...piece, key, isLast: false, content: { type: 'list', value: ['a'] } });
    }
    await writer.write({ ...piece, part: 1, content: { type: 'list', value: [] } });
    await writer.flush();
    expect([writer.keyCount, redis.run('KEYS', '*')]).toEqual([1, '*1\r\n$1\r\nk\r\n']);
  });
});

describe('a Redis URL', () => {
  it('names the server without its password', () => {
    expect(parseRedisUrl('REDISS://me:a%40b@[::1]/3')).toEqual({
      ...{ host: '::1', port: 6379, isTls: true, db: 3 },
      ...{ username: 'me', password: 'a@b', name: 'rediss://[::1]:6379' },
    });
  });

  it('may name a socket', () => {
    expect(parseRedisUrl('unix://me:a%40b@/run/redis@1.sock?db=3')).toMatchObject({
      socketPath: '/run/redis@1.sock',
      name: '/run/redis@1.sock',
      username: 'me',
      password: 'a@b',
      db: 3,
    });
  });

  it('may have the schemes of Valkey', () => {
    expect(['valkey://h', 'valkeys://h'].map((url) => parseRedisUrl(url).isTls)).toEqual([
      false,
      true,
    ]);
  });

  it.each([
    'redis+sentinel://:secret@h',
    'redis://:secret@',
    'unix://:secret@relative.sock',
    'unix:///a.sock?password=secret',
    'redis://:secret@h/x',
    'redis://h?password=secret',
    'redis://:secret%@h',
  ])('%s is rejected without being echoed', (url) => {
    expect(isUrl(url)).toBe(true);
    expect(() => parseRedisUrl(url)).toThrow(/^the Redis URL (?!.*secret)/);
  });
});
