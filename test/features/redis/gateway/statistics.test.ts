/** What an operator looks for: SLOWLOG, the counters of INFO, MONITOR and the log of discards. */

import { beforeAll, beforeEach, describe, expect, test } from 'vitest';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import {
  Recorder,
  type Discard,
} from '../../../../src/features/redis/engine/execution/recorder.ts';
import { answerOf } from '../../../../src/features/redis/engine/batch/answers.ts';
import { HIDDEN } from '../../../../src/features/redis/engine/batch/hidden-commands.ts';
import { findCommand } from '../../../../src/features/redis/engine/commands/table.ts';
import { ALL_RIGHTS } from '../../../../src/features/redis/engine/model/rights.ts';
import { statisticsOf } from '../../../../src/features/redis/engine/statistics/node-statistics.ts';
import { SlowLog } from '../../../../src/features/redis/engine/statistics/slow-log.ts';
import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import {
  commandUnit,
  GATEWAY,
  transactionUnit,
} from '../../../../src/features/redis/gateway/model/units.ts';
import { DiscardLog } from '../../../../src/features/redis/replica/discard-log.ts';
import { LocalRedis, unitOf } from '../engine/local-redis.ts';
import { TestSocket } from './gateway-harness.ts';
import { encodeArguments } from './resp-streams.ts';
import { SimulatedCluster, type TestConnection } from './simulated-gateway.ts';

const cluster = new SimulatedCluster('statistics');
const gateway = cluster.startGateway();
const redis = gateway.connect();
let shop: string;
let bank: string;

beforeAll(async () => {
  shop = await gateway.addUser('shop', { prefix: 'shop:' });
  bank = await gateway.addUser('bank');
});

beforeEach(() => redis.run('FLUSHALL', 'CONFIG RESETSTAT'));

async function info(section: string, connection = redis): Promise<Record<string, string>> {
  const [text] = (await connection.run(`INFO ${section}`)) as [string];
  return Object.fromEntries(
    [...text.matchAll(/^([^#:\r\n]+):(.*)\r$/gm)].map(([, name, value]) => [name!, value!]),
  );
}

describe('INFO', () => {
  test('counts each command once, under the name that its client used', async () => {
    const script = "return redis.call('incr', 'n')";
    const [sha1] = await redis.run(['SCRIPT', 'LOAD', `${script} + 1`]);
    await redis.run(['EVAL', script, '0'], ['EVAL', script, '0'], `EVALSHA ${String(sha1)} 0`);
    await redis.run('WATCH n', 'MULTI', 'LPOP n', 'GET n', 'EXEC', 'GET', 'KEYS *', 'PING');
    const blocked = gateway.connect().send('BLPOP jobs 0');
    await cluster.pass(100);
    await redis.run('RPUSH jobs a');
    await cluster.until(blocked);
    const counts = Object.entries(await info('commandstats')).map(([name, value]) => {
      const [, calls, rejected, failed] =
        /^calls=(\d+),usec=\d+,usec_per_call=[\d.]+,rejected_calls=(\d+),failed_calls=(\d+)$/.exec(
          value,
        )!;
      return `${name.slice('cmdstat_'.length)} ${calls!} ${rejected!} ${failed!}`;
    });
    expect(counts.toSorted()).toEqual([
      'blpop 1 0 0',
      'config|resetstat 1 0 0',
      'eval 2 0 0',
      'evalsha 1 0 0',
      'exec 1 0 0',
      'get 1 1 0',
      'incr 3 0 0',
      'keys 1 0 0',
      'lpop 1 0 1',
      'multi 1 0 0',
      'ping 1 0 0',
      'rpush 1 0 0',
      'script|load 1 0 0',
      'watch 1 0 0',
    ]);
  });

  test('counts the hits and misses of reads, and the bytes on the network', async () => {
    await redis.run(
      'SET a 1',
      'HSET h f v',
      'GET a',
      'MGET a b c',
      'TTL a',
      'HGET h none',
      'INCR n',
      'SCAN 0',
    );
    const before = await info('stats');
    expect(before).toMatchObject({ keyspace_hits: '4', keyspace_misses: '2' });
    await redis.run(['ECHO', 'e'.repeat(10_000)]);
    const after = await info('stats');
    for (const name of ['total_net_input_bytes', 'total_net_output_bytes']) {
      expect(Math.floor((Number(after[name]) - Number(before[name])) / 1_000)).toBe(10);
    }
  });

  test('counts each expired key once, whoever removes it', async () => {
    await redis.run('SET a 1 PX 50', 'SADD s m', 'PEXPIRE s 50', 'SET kept 1 EX 99');
    await cluster.pass(1_000);
    for (let ttlMs = 1; ttlMs <= 10; ttlMs++) {
      await redis.run(`SET b 1 PX ${ttlMs}`);
      await cluster.pass(ttlMs + 1);
      await redis.run('DEL b');
    }
    expect(await info('stats')).toMatchObject({ expired_keys: '12' });
  });

  test('counts the hashes with expiring fields, and each expired field once', async () => {
    await redis.run(
      'HSET h a 1 b 2 c 3',
      'HPEXPIRE h 50 FIELDS 2 a b',
      'HSETEX g PX 50 FIELDS 1 a 1',
    );
    expect(await info('keyspace')).toEqual({ db0: 'keys=2,expires=0,avg_ttl=0,subexpiry=2' });
    await cluster.pass(1_000);
    for (let ttlMs = 1; ttlMs <= 10; ttlMs++) {
      await redis.run(`HSETEX h PX ${ttlMs} FIELDS 1 d 4`);
      await cluster.pass(ttlMs + 1);
      await redis.run('HDEL h d');
    }
    expect(await info('keyspace stats')).toMatchObject({
      db0: 'keys=1,expires=0,avg_ttl=0,subexpiry=0',
      expired_subkeys: '13',
    });
  });

  test('counts the clients that watch keys', async () => {
    const watcher = gateway.connect();
    await watcher.run('WATCH a b', 'WATCH a');
    expect(await info('clients')).toMatchObject({ watching_clients: '1', total_watched_keys: '2' });
    await watcher.run('UNWATCH');
    expect(await info('clients')).toMatchObject({ watching_clients: '0', total_watched_keys: '0' });
  });

  test('shows a user with a prefix no counter of others', async () => {
    await redis.run('GET a');
    expect(Object.keys(await info('all', await gateway.logIn(shop))).join()).not.toMatch(
      /cmdstat|keyspace_hits/,
    );
    expect(await info('all', await gateway.logIn(bank))).toHaveProperty('cmdstat_get');
  });
});

describe('SLOWLOG', () => {
  const logged = async (connection: TestConnection): Promise<string[]> => {
    const [entries] = (await connection.run('SLOWLOG GET -1')) as [
      [0, 0, 0, string[], '', string][],
    ];
    return entries
      .map((entry) => `${entry[5]}: ${entry[3].join(' ')}`)
      .filter((line) => !/SLOWLOG|AUTH \(redacted\) \(redacted\)$/.test(line))
      .reverse();
  };

  test("shows every gateway's commands, but a user only its own (G39)", async () => {
    await redis.run('CONFIG SET slowlog-log-slower-than 0', 'SLOWLOG RESET');
    const [ofShop, ofBank] = [await gateway.logIn(shop), await cluster.startGateway().logIn(bank)];
    await ofShop.run('SET shop:a 1');
    await ofBank.run(['EVAL', 'return 1', '0']);
    await ofBank.run(['EVAL', 'return 1', '0']);
    await cluster.pass(2_000);
    const scripts = ['bank: EVAL return 1 0', 'bank: eval return 1 0'];
    expect(await logged(redis)).toEqual(['shop: SET shop:a 1', ...scripts]);
    expect(await logged(ofShop)).toEqual(['shop: SET shop:a 1']);
    expect(await logged(ofBank)).toEqual(scripts);
    await ofShop.run('SLOWLOG RESET');
    expect(await logged(redis)).toEqual(scripts);
    await redis.run('CONFIG SET slowlog-max-len 2 slowlog-log-slower-than -1');
    expect(await redis.run('GET a', 'SLOWLOG LEN', 'SLOWLOG RESET', 'SLOWLOG LEN')).toEqual([
      null,
      2,
      '+OK',
      0,
    ]);
  });

  test('gives a reader of all keys true counts, but no arguments of others (G39)', async () => {
    const reader = async (name: string, rights = {}) =>
      await gateway.logIn(await gateway.addUser(name, { role: 'reader', ...rights }));
    const agent = await reader('agent');
    const confined = [await reader('ofdb', { db: 0 }), await reader('ofshop', { prefix: 'shop:' })];
    const ofShop = await gateway.logIn(shop);
    await redis.run('CONFIG SET slowlog-max-len 99 slowlog-log-slower-than 0', 'SLOWLOG RESET');
    await ofShop.run('SET shop:secret 1', 'pasted-secret');
    await redis.run('CONFIG SET slowlog-log-slower-than -1');
    await cluster.pass(2_000);
    await agent.run('SLOWLOG RESET');
    expect(await logged(agent)).toContain('shop: SET (redacted)');
    expect(JSON.stringify(await agent.run('SLOWLOG GET -1'))).not.toContain('secret');
    expect(await agent.run('SLOWLOG LEN')).toEqual(await redis.run('SLOWLOG LEN'));
    expect(await info('clients', agent)).toEqual(await info('clients'));
    for (const other of confined) expect(await logged(other)).toEqual([]);
  });

  test('has the commands of every gateway itself, without their passwords', async () => {
    const other = await cluster.startGateway().logIn(shop);
    await redis.run('CONFIG SET slowlog-max-len 9 slowlog-log-slower-than 0', 'SLOWLOG RESET');
    await redis.run('CONFIG SET requirepass secret', 'AUTH secret');
    await cluster.pass(10_000);
    await other.run('ECHO a');
    expect(await logged(other)).toEqual(['shop: ECHO a']);
    expect(await logged(redis)).toEqual([
      'default: CONFIG SET',
      'default: AUTH (redacted)',
      'shop: ECHO a',
    ]);
    await redis.run('CONFIG SET slowlog-log-slower-than -1');
  });

  test("hides from a gateway with a prefix what is outside it, and keeps others' entries from a reader", () => {
    const log = new SlowLog();
    const callerOf = (prefix: string, mayWrite = true) => ({
      user: 0,
      rights: { ...ALL_RIGHTS, prefixes: [prefix], mayWrite },
    });
    for (const prefix of ['', 'a:', 'a:b:', 'c:']) {
      log.add({ ...callerOf(prefix), args: [prefix], unixMs: 0, durationMs: 0, userName: '' }, 9);
    }
    log.reset(callerOf('', false));
    expect(log.visibleTo(callerOf('a:')).flatMap(({ args }) => args)).toEqual(['a:b:', 'a:']);
  });
});

describe('the leader', () => {
  function timed() {
    const clock = { ms: 0, nowMs: () => clock.ms };
    const discards: Discard[] = [];
    const recorder = new Recorder({
      node: clock,
      clock,
      wallMs: () => 0,
      nameOf: () => 'app',
      onDiscard: (each) => discards.push(each),
    });
    Object.assign(recorder, { slowerThanMs: 10, maxSlowCount: 9 });
    const run = (...calls: [line: string, durationMs: number][]): void => {
      const commands = calls.map(([line]) => line.split(' '));
      recorder.begin(
        calls.length > 1 ? transactionUnit(commands, GATEWAY) : commandUnit(commands[0]!, GATEWAY),
      );
      commands.forEach((args, at) => {
        recorder.noteCall(findCommand(args[0]!)!, args, false);
        clock.ms += calls[at]![1];
      });
    };
    const slow = () =>
      statisticsOf(clock)
        .slowLog.visibleTo({ user: 0, rights: ALL_RIGHTS })
        .map(({ args, durationMs }) => `${args.join(' ')} ${durationMs}`)
        .reverse();
    return { recorder, run, slow, discards };
  }

  test('logs a slow command, and a transaction that is slow only as a whole', () => {
    const { recorder, run, slow } = timed();
    const runs: Parameters<typeof run>[] = [
      [['get a', 9]],
      [[`get ${'k'.repeat(130)}`, 10]],
      [
        ['get b', 1],
        ['sort c', 20],
        ['get d', 1],
      ],
      [
        ['get e', 6],
        ['get f', 6],
      ],
      [[`del${' k'.repeat(40)}`, 11]],
    ];
    for (const calls of runs) {
      run(...calls);
      recorder.finish({ kind: 'rest' }, ALL_RIGHTS);
    }
    run(['get again', 50]);
    recorder.abandon();
    expect(slow()).toEqual([
      `get ${'k'.repeat(128)}... (2 more bytes) 10`,
      'sort c 20',
      'EXEC get e get f 12',
      `del${' k'.repeat(30)} ... (10 more arguments) 11`,
    ]);
  });

  test('reports a discarded command without its data', () => {
    const { recorder, run, slow, discards } = timed();
    run(['set secret value', 700]);
    recorder.finish({ kind: 'discarded', error: 'OOM full' }, ALL_RIGHTS);
    expect(discards).toEqual([{ command: 'set', user: 'app', durationMs: 700, error: 'OOM full' }]);
    expect(slow()).toHaveLength(1);
  });

  test('limits the lines about cheap discards, but never omits a stall', () => {
    const lines: unknown[] = [];
    const log = new DiscardLog(
      { ...silentLogger, warn: (_event, fields) => lines.push(fields) },
      { nowMs: () => 0 },
    );
    const discard = { command: 'set', script: undefined, user: 'app', durationMs: 0, error: 'OOM' };
    for (let count = 0; count < 1_000; count++) log.add(discard);
    log.add({ ...discard, durationMs: 500 });
    expect([lines.length, lines.at(-1)]).toMatchObject([101, { durationMs: 500, heldBack: 900 }]);
  });
});

describe('MONITOR', () => {
  async function monitor(...before: string[]): Promise<TestSocket> {
    const socket = new TestSocket();
    gateway.gateway.accept(socket.stream, { address: 'watcher:1', needsPassword: false });
    socket.send([...before, 'MONITOR'].map((line) => encodeArguments(line.split(' '))).join(''));
    await cluster.pass(100);
    expect(socket.received).toBe('+OK\r\n'.repeat(before.length + 1));
    socket.received = '';
    return socket;
  }
  const linesOf = ({ received }: TestSocket) =>
    received
      .replaceAll(/^\+\d+\.\d{6} /gm, '')
      .split('\r\n')
      .slice(0, -1);

  test('hides passwords, and shows a user only its own commands (G39)', async () => {
    const [all, own] = [await monitor(), await monitor(shop)];
    const password = shop.split(' ')[2]!;
    const user = await gateway.logIn(shop);
    await user.run(['SET', 'shop:a', '"\r\n\xff'], 'ACL WHOAMI');
    await redis.run(
      `HELLO 2 AUTH none ${password}`,
      `HELLO ${password}`,
      `CONFIG SET requirepass ${password}`,
      `ACL SETUSER a >${password}`,
      'GET b',
    );
    await cluster.pass(10);
    const ofUser = ['[0 app:0] "SET" "shop:a" "\\"\\r\\n\\xff"', '[0 app:0] "ACL" "WHOAMI"'];
    expect(linesOf(own)).toEqual(ofUser);
    expect(linesOf(all)).toEqual(
      expect.arrayContaining([
        '[0 app:0] "AUTH" "(redacted)" "(redacted)"',
        ...ofUser,
        '[0 test:0] "GET" "b"',
      ]),
    );
    expect(all.received).not.toContain(password);
  });

  test('shows what a script calls, up to a limit', async () => {
    const [all, own] = [await monitor(), await monitor(shop)];
    const script =
      "redis.call('select', 1) for n = 1, 2000 do redis.call('incr', 'n') end return 1";
    expect(await redis.run(['EVAL', script, '0'])).toEqual([1]);
    await cluster.pass(10);
    expect([...new Set(linesOf(all).filter((line) => line.includes(' lua]')))]).toEqual([
      '[0 lua] "select" "1"',
      '[1 lua] "incr" "n"',
      '[1 lua] "... (more commands)"',
    ]);
    expect(linesOf(own)).toEqual([]);
  });

  test.each(['RESET', 'AUTH'])('ends with %s', async (command) => {
    const socket = await monitor();
    socket.send(`${command === 'AUTH' ? shop : command}\n`);
    await cluster.pass(100);
    await redis.run('GET secret');
    await cluster.pass(10);
    expect(socket.received).not.toContain('secret');
  });
});

test('INFO and HELLO report Redis 7.4', async () => {
  expect(await info('server')).toMatchObject({ redis_version: '7.4.0' });
  expect((await redis.run('HELLO 2'))[0]).toContain('7.4.0');
});

test('the probes of monitoring tools get an answer or advice', async () => {
  expect(
    await redis.run('MODULE LIST', 'LATENCY LATEST', 'LASTSAVE', 'CONFIG SET maxmemory 1gb'),
  ).toEqual([[], [], expect.any(Number), expect.stringContaining('omnikv quota')]);
});

test('LASTSAVE confirms no rejected BGSAVE, at any gateway', async () => {
  const [before, saving] = await redis.run('LASTSAVE', 'BGSAVE');
  expect(saving).toContain('omnikv backup');
  await cluster.pass(5_000);
  const other = cluster.startGateway().connect();
  expect([before, ...(await redis.run('LASTSAVE')), ...(await other.run('LASTSAVE'))]).toEqual([
    1, 1, 1,
  ]);
});

test('INFO asks for one status a second, and omits the resident memory if no node answers', async () => {
  const own = cluster.startGateway();
  own.intercept = ({ kind }) =>
    kind === 'status' ? new OmnikvError('OMNIKV_UNREACHABLE', 'no node answers') : undefined;
  const connection = own.connect();
  await connection.run('PING');
  const countStatuses = () => own.requests.filter(({ kind }) => kind === 'status').length;
  const before = countStatuses();
  for (let count = 0; count < 3; count++)
    expect(await info('memory', connection)).not.toHaveProperty('used_memory_rss');
  expect(countStatuses() - before).toBe(1);
});

test('CLIENT KILL MAXAGE closes only the old connections', async () => {
  const own = cluster.startGateway();
  const old = own.connect();
  await cluster.pass(2_001);
  const young = own.connect();
  expect(await own.connect().run('CLIENT KILL MAXAGE 2')).toEqual([1]);
  await cluster.pass(10);
  expect([old.isClosed, young.isClosed]).toEqual([true, false]);
});

test('a blocked XREAD of the last entry gets the entries that arrive', async () => {
  const reply = gateway.connect().send('XREAD BLOCK 0 STREAMS s +');
  await cluster.pass(100);
  await redis.run('MULTI', 'XADD s 1-1 f v', 'XADD s 2-1 f v', 'EXEC');
  expect(String(await cluster.until(reply))).toBe('s,1-1,f,v,2-1,f,v');
});

test('ACL names the user, and says that the rest of it is missing', async () => {
  expect(await (await gateway.logIn(shop)).run('ACL WHOAMI')).toEqual(['shop']);
  expect(await redis.run('ACL WHOAMI', 'ACL LIST')).toEqual([
    'default',
    "-ERR unknown subcommand 'LIST': omnikv does not support ACL, except for WHOAMI; use omnikv access",
  ]);
});

test.each([
  ['ASKING', 'Redis Cluster'],
  ['MODULE LOAD x', 'modules'],
  ['SYNC', 'copies over this port; use omnikv export'],
  ['JSON.GET k', 'modules'],
])('%s names the missing feature', async (line, feature) => {
  expect(await redis.run(line)).toEqual([
    expect.stringContaining(`omnikv does not support ${feature}`),
  ]);
});

test("a library's probe for a missing feature is an error reply, but no failure", async () => {
  await redis.run('CLIENT MAINT_NOTIFICATIONS ON', 'CLIENT NONSENSE');
  expect(gateway.gateway.totals).toMatchObject({ errorReplies: 2, declinedProbes: 1 });
});

test('INFO commands share a reading only if they arrived together, with nothing between them', async () => {
  const keyCounts = (replies: unknown[]) => JSON.stringify(replies).match(/(?<=db0:keys=)\d+/g);
  await redis.run('SET a 1');
  gateway.requests.length = 0;
  expect(keyCounts(await redis.run('INFO', 'INFO', 'INFO'))).toEqual(['1', '1', '1']);
  expect(gateway.requests.filter(({ kind }) => kind === 'redisRead')).toHaveLength(1);
  await cluster.startGateway().connect().run('SET b 1');
  expect(keyCounts(await redis.run('INFO', 'SET c 1', 'INFO'))).toEqual(['2', '3']);
});

test('PUBLISH counts a subscriber that an earlier unit of its round has recorded', () => {
  const local = new LocalRedis();
  const record = (count: number) => [
    ...HIDDEN.recordSubscribers.encode(['gateway', 1_000, 'update', 'channel', 'news', count]),
  ];
  const publish = ['PUBLISH', 'news', 'hello'];
  const units = [publish, record(2), publish, record(0), publish].map((args) => unitOf([args]));
  const answers = local.round(units)[0]!.results.map(answerOf);
  expect([answers[0], answers[2], answers[4]]).toEqual([0, 2, 0]);
});
