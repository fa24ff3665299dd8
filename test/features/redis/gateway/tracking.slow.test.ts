/** A client that caches is told of every change of what it has read (G35). */

import { beforeEach, describe, expect, it } from 'vitest';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { REDIS_TRACKING_LEASE_MS } from '../../../../src/core/base/limits.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import {
  SimulatedCluster,
  type SimulatedGateway,
  type TestConnection,
} from './simulated-gateway.ts';

const ALL = null;

const cluster = new SimulatedCluster('tracking');
let gateway: SimulatedGateway;
/** A client of another gateway. */
const writer = cluster.startGateway().connect();

beforeEach(async () => {
  await writer.run('FLUSHALL', 'SELECT 0');
  gateway = cluster.startGateway();
  return async () => void (await cluster.until(gateway.gateway.close(100)));
});

async function tracking(options = '', client = gateway.connect()): Promise<TestConnection> {
  const replies = await client.run('HELLO 3', `CLIENT TRACKING ON ${options}`.trim());
  expect(replies[1]).toBe('+OK');
  return client;
}

/** Lets time pass, and returns the keys that were invalidated since the last call. */
async function invalidated({ messages }: TestConnection, waitMs = 200): Promise<unknown[]> {
  await cluster.pass(waitMs);
  return messages.splice(0).flatMap(([, keys]) => keys);
}

/** Delays the responses to the gateway's requests of one kind. */
function delay(kind: string, delayMs: () => number): void {
  const { sender } = gateway.client;
  const send = sender.send.bind(sender);
  sender.send = (request, options, settle) => {
    const resolve: typeof settle.resolve = (reply) => {
      gateway.life.after(delayMs(), () => settle.resolve(reply));
    };
    send(request, options, request.kind === kind ? { ...settle, resolve } : settle);
  };
}

describe('the default mode', () => {
  it('invalidates a key once after each read, and nothing while all is quiet', async () => {
    const client = await tracking();
    await writer.run('SET a 0');
    await client.run('MGET a b', 'ZUNION 2 z y', 'ZUNION x y', 'SCARD s');
    expect(await invalidated(client, 3 * REDIS_TRACKING_LEASE_MS)).toEqual([]);
    await writer.run('SET a 1', 'SET a 2', 'SET c 1', 'HSET b f v', 'ZADD y 1 m', 'SADD s m');
    expect(await invalidated(client)).toEqual(['a', 'b', 'y', 's']);
    await client.run('GET a');
    await writer.run('EXPIRE a 100');
    expect(await invalidated(client)).toEqual(['a']);
  });

  it('tracks the keys that a script reads, whether or not it declares them', async () => {
    const client = await tracking();
    const script = "redis.call('set', 'w', 1) return redis.call('mget', 'a', ARGV[1])";
    await client.run(['EVAL', script, '1', 'unread', 'b']);
    await client.run('MULTI', ['EVAL_RO', "return redis.call('get', 'c')", '0'], 'GET d', 'EXEC');
    await writer.run('MSET w 1 unread 1 a 1 b 1 c 1 d 1');
    expect(await invalidated(client)).toEqual(['a', 'b', 'c', 'd']);
    await client.run(['EVAL', "for n = 1, 2000 do redis.call('get', n) end", '1', '7']);
    expect(await invalidated(client)).toEqual([ALL]);
    await writer.run('SET 7 v');
    expect(await invalidated(client)).toEqual(['7']);
  });

  it('reports expiries, native writes, flushes and swaps', async () => {
    const client = await tracking();
    await writer.run('SET string v PX 100', 'RPUSH list v', 'PEXPIRE list 150');
    await client.run('EXISTS string list native');
    await cluster.until(gateway.client.send({ kind: 'increment', key: 'native', by: 1n }));
    expect(await invalidated(client, 500)).toEqual(['native', 'string', 'list']);
    for (const command of ['SWAPDB 0 1', 'FLUSHALL']) {
      await client.run('GET k');
      await writer.run(command);
      expect(await invalidated(client)).toEqual(['k', ALL]);
    }
  });

  it('reports evictions, even those that a write of a NOLOOP client has caused', async () => {
    const page = 'x'.repeat(900);
    const setQuota = (quotaBytes: number | undefined): Promise<unknown> =>
      cluster.until(gateway.client.send({ kind: 'setQuota', quotaBytes }));
    await writer.run('CONFIG SET maxmemory-policy allkeys-lru', `RPUSH list ${page}`);
    await setQuota(1_500);
    const client = await tracking('NOLOOP');
    await client.run('EXISTS list string', `SET string ${page}`);
    expect(await invalidated(client)).toEqual(['list']);
    await setQuota(100);
    expect(await invalidated(client)).toEqual(['string']);
    await setQuota(undefined);
    await writer.run('CONFIG SET maxmemory-policy noeviction');
  });

  it('is counted in INFO', async () => {
    await tracking();
    expect(await gateway.connect().run('INFO clients')).toEqual([
      expect.stringContaining('tracking_clients:1\r\n'),
    ]);
  });

  it("invalidates a client's own write before the feed reports it", async () => {
    delay('redisEvents', () => 400);
    const client = await tracking();
    await client.run('GET k');
    await client.run('SET k v');
    expect(client.messages).toEqual([['invalidate', ['k']]]);
  });

  it('invalidates a key whose change the feed has passed before the reply to the read', async () => {
    const client = await tracking();
    delay('redisRead', () => 300);
    const reading = client.send('GET k');
    await cluster.pass(50);
    await writer.run('SET k v');
    expect(await invalidated(client, 100)).toEqual([]);
    expect(await cluster.until(reading)).toEqual([null]);
    expect(await invalidated(client)).toEqual(['k']);
  });

  it('repeats an invalidation that directly followed the reply, unless the key is read again', async () => {
    const client = await tracking();
    delay('redisRead', () => 300);
    const reading = client.send('MGET a b');
    await cluster.pass(50);
    await writer.run('MSET a 1 b 1');
    await cluster.until(reading);
    await client.run('GET b');
    expect(await invalidated(client, 3_000)).toEqual(['a', 'b', 'a']);
  });

  it('invalidates the oldest keys when they outgrow their memory', async () => {
    gateway = cluster.startGateway({ trackingBytes: 10_000 });
    const client = await tracking();
    const keys = Array.from({ length: 100 }, (_, at) => `k${at}`);
    await client.run(...keys.map((key) => `GET ${key}`));
    const evicted = await invalidated(client);
    expect(evicted.length).toBeGreaterThan(60);
    await writer.run(...keys.map((key) => `SET ${key} v`));
    expect([...evicted, ...(await invalidated(client))]).toEqual(keys);
  });

  it.each(['CLIENT TRACKING OFF', 'RESET', 'HELLO 2'])('ends with %s', async (command) => {
    const client = await tracking();
    await client.run('GET k', command);
    await writer.run('SET k v');
    expect(await invalidated(client, 3_000)).toEqual([]);
    const count = gateway.requests.length;
    await cluster.pass(3_000);
    expect(gateway.requests).toHaveLength(count);
  });

  it('invalidates everything after a transaction that has turned it on', async () => {
    const client = gateway.connect();
    await client.run('HELLO 3', 'MULTI', 'CLIENT TRACKING ON', 'GET k', 'EXEC');
    expect(await invalidated(client)).toEqual([ALL]);
  });
});

describe('the other modes', () => {
  it('OPTIN tracks the command or transaction after CLIENT CACHING, in one round trip', async () => {
    const client = await tracking('OPTIN');
    const count = gateway.requests.length;
    const cached = ['CLIENT CACHING YES', 'MULTI', 'PTTL b', 'GET c', 'EXEC'];
    await client.run('GET a', ...cached, 'GET d', 'CLIENT CACHING YES', 'GET e', 'GET f');
    expect(gateway.requests.slice(count)).toHaveLength(1);
    await writer.run('MSET a 1 b 1 c 1 d 1 e 1 f 1');
    expect(await invalidated(client)).toEqual(['b', 'c', 'e']);
  });

  it('OPTOUT tracks all but the command after CLIENT CACHING', async () => {
    const client = await tracking('OPTOUT');
    await client.run('GET a', 'CLIENT CACHING NO', 'GET b', 'GET c');
    await client.run('MULTI', 'GET d', 'CLIENT CACHING NO', 'EXEC', 'GET e');
    await writer.run('MSET a 1 b 1 c 1 d 1 e 1');
    expect(await invalidated(client)).toEqual(['a', 'c', 'd', 'e']);
  });

  it('BCAST reports writes under its prefixes', async () => {
    const client = await tracking('BCAST PREFIX a: PREFIX long:');
    await writer.run('MSET a:1 1 b:1 1 long:1 1 a 1');
    expect(await invalidated(client)).toEqual(['a:1', 'long:1']);
    await writer.run('DEL a:1');
    expect(await invalidated(client)).toEqual(['a:1']);
  });

  it.each([
    ['', ['MGET k other'], 'k'],
    ['', ['INCR hits', 'GET k'], 'k'],
    ['', ['MULTI', 'GET k', 'EXEC'], 'k'],
    ['', ['GETEX k PERSIST'], 'k'],
    ['NOLOOP', ['SET k own'], 'k'],
    ['', [['EVAL', "return redis.call('get', 'k')", '0']], 'k'],
    ['', [['EVAL', "for n = 1, 1100 do redis.call('get', 'k' .. n) end", '0']], ALL],
  ])(
    'BCAST %s repeats an invalidation that overtook the reply to %j',
    async (option, commands, key) => {
      const client = await tracking(`BCAST PREFIX k ${option}`);
      for (const kind of ['redis', 'redisRead']) delay(kind, () => 300);
      const reading = client.send(...commands);
      await cluster.pass(50);
      await writer.run('MSET k new other new');
      expect(await invalidated(client, 100)).toContain('k');
      await cluster.until(reading);
      expect(await invalidated(client)).toEqual([key]);
    },
  );

  it('BCAST invalidates nothing because of reads, however many they are', async () => {
    gateway = cluster.startGateway({ trackingBytes: 10_000 });
    const [client, listener] = [await tracking(), await tracking('BCAST')];
    await client.run('GET k');
    await listener.run(['MGET', ...Array.from({ length: 100 }, (_, at) => `k${at}`)]);
    await listener.run(['EVAL', "for n = 1, 1100 do redis.call('get', n) end", '0']);
    expect([await invalidated(client), await invalidated(listener)]).toEqual([[], []]);
  });

  it("NOLOOP omits a client's own writes, but not their expiry", async () => {
    const client = await tracking('BCAST NOLOOP');
    delay('redis', () => 20);
    await client.run('SET own v PX 400');
    await writer.run('SET other v');
    expect(await invalidated(client)).toEqual(['other']);
    expect(await invalidated(client, 500)).toEqual(['own']);
  });

  it('NOLOOP reports the write of another client that shares an entry with its own', async () => {
    const [client, other] = [await tracking('NOLOOP'), gateway.connect()];
    await client.run('GET k');
    await cluster.until(Promise.all([client.send('SET k 1'), other.send('SET k 2')]));
    expect(await invalidated(client)).toEqual(['k']);
  });

  it('are described by CLIENT TRACKINGINFO, and reject what Redis rejects', async () => {
    const client = await tracking('BCAST NOLOOP PREFIX b PREFIX a');
    const error = (text: string): unknown => expect.stringContaining(text);
    expect(
      await client.run(
        'CLIENT TRACKINGINFO',
        'CLIENT TRACKING ON BCAST PREFIX ab',
        'CLIENT TRACKING ON',
        'CLIENT CACHING YES',
        'CLIENT TRACKING ON REDIRECT 99',
        'CLIENT TRACKING OFF',
        'CLIENT TRACKING ON PREFIX a',
        'CLIENT TRACKINGINFO',
      ),
    ).toEqual([
      ['flags', ['on', 'bcast', 'noloop'], 'redirect', 0, 'prefixes', ['a', 'b']],
      error("Prefix 'ab' overlaps with an existing prefix 'a'"),
      error("can't switch BCAST mode"),
      error('only valid when tracking is enabled in OPTIN mode'),
      error('does not exist on this gateway'),
      '+OK',
      error('PREFIX option requires BCAST'),
      ['flags', ['off'], 'redirect', -1, 'prefixes', []],
    ]);
  });
});

describe('REDIRECT (G65)', () => {
  const CHANNEL = '__redis__:invalidate';
  const redirectTo = async (listener: TestConnection): Promise<string> =>
    `CLIENT TRACKING ON REDIRECT ${String(await listener.run('CLIENT ID'))}`;

  it('reaches a subscriber in RESP2, who hears nothing else beyond its prefix', async () => {
    const auth = await gateway.addUser('erp', { prefix: 'erp:' });
    const [listener, reader] = [await gateway.logIn(auth), await gateway.logIn(auth)];
    await reader.run(await redirectTo(listener), 'HELLO 2', 'MGET erp:early erp:a');
    await writer.run('SET erp:early 1');
    await cluster.pass(200);
    await listener.run(`SUBSCRIBE ${CHANNEL}`);
    await writer.run('SET erp:a 1', `PUBLISH ${CHANNEL} secret`);
    await cluster.pass(200);
    await writer.run('FLUSHALL');
    await cluster.pass(200);
    expect(listener.messages).toEqual([
      ['message', CHANNEL, ['erp:a']],
      ['message', CHANNEL, ALL],
    ]);
    expect(reader.messages).toEqual([]);
  });

  it('reaches a connection in RESP3 until that changes its user', async () => {
    const listener = gateway.connect();
    await listener.run('HELLO 3');
    const reader = gateway.connect();
    await reader.run('HELLO 3', await redirectTo(listener), 'MGET a b');
    await writer.run('SET a 1');
    expect(await invalidated(listener)).toEqual(['a']);
    await listener.run(await gateway.addUser('stranger'));
    await writer.run('SET b 1');
    expect(await invalidated(listener)).toEqual([]);
    const [id] = await listener.run('CLIENT ID');
    expect(reader.messages).toEqual([['tracking-redir-broken', id]]);
    expect(await reader.run('CLIENT TRACKINGINFO', await redirectTo(listener))).toEqual([
      ['flags', ['on', 'broken_redirect'], 'redirect', id, 'prefixes', []],
      expect.stringContaining('the same gateway, user'),
    ]);
  });

  it('invalidates everything if the gateway closes the connection that has read', async () => {
    const [listener, reader] = [gateway.connect(), gateway.connect()];
    await listener.run('HELLO 3');
    await reader.run(await redirectTo(listener), 'GET a');
    const lost = new OmnikvError('OMNIKV_PROTOCOL', 'the outcome is unknown');
    gateway.intercept = ({ kind }) => (kind === 'redis' ? lost : undefined);
    expect(await reader.run('SET b 1')).toEqual([undefined]);
    reader.end();
    await cluster.pass(200);
    await writer.run('SET a 1');
    expect(await invalidated(listener)).toEqual([ALL]);
  });

  it('rejects a connection that has not authenticated', async () => {
    gateway.connect('remote');
    const [reply] = await gateway.connect().run('CLIENT TRACKING ON REDIRECT 1');
    expect(reply).toContain('does not exist');
  });
});

it('a user learns only of changes of its own keys', async () => {
  const auth = await gateway.addUser('shop', { prefix: 'shop:', db: 0 });
  const listener = await tracking('BCAST', await gateway.logIn(auth));
  const reader = await tracking('', await gateway.logIn(auth));
  await reader.run('ZRANGE bank:a x y', 'MGET shop:a shop:b');
  await writer.run('MSET bank:a 1 shop:a 1', 'SELECT 1', 'SET shop:b 1', 'FLUSHDB');
  expect([await invalidated(listener), await invalidated(reader)]).toEqual([
    ['shop:a'],
    ['shop:a'],
  ]);
  expect(await listener.run(await gateway.addUser('bank'))).toEqual([
    expect.stringContaining('cannot change its user'),
  ]);
});

describe('a gateway that may have missed a change names the keys that were read', () => {
  it('when a write changes more keys than its node reports', async () => {
    const [client, listener] = [await tracking(), await tracking('BCAST PREFIX k')];
    for (const each of [client, listener]) await each.run('MGET k other');
    const pairs = Array.from({ length: 600 }, (_, at) => [String(at).padEnd(1_000, '.'), 'v']);
    await writer.run(['MSET', ...pairs.flat()]);
    expect(await invalidated(client)).toEqual(['k', 'other']);
    expect(await invalidated(listener)).toEqual(['k', ALL]);
    await client.run('GET k');
    await writer.run('SET k v');
    expect([await invalidated(client), await invalidated(listener)]).toEqual([['k'], ['k']]);
    // The client may not have stored this key yet when its first invalidation arrived.
    expect(await invalidated(client, 1_500)).toContain('other');
  });

  it('when it is cut off', async () => {
    const client = await tracking();
    await client.run('GET k');
    gateway.intercept = () => new OmnikvError('OMNIKV_UNREACHABLE', 'cut off');
    expect(await invalidated(client, REDIS_TRACKING_LEASE_MS + 500)).toEqual(['k']);
  });

  it('when its reads succeed, but its feed does not move', async () => {
    const client = await tracking();
    await client.run('GET k');
    delay('redisEvents', () => 60_000);
    await cluster.pass(600);
    await writer.run('SET k v');
    expect(await invalidated(client, REDIS_TRACKING_LEASE_MS + 500)).toEqual(['k']);
  });

  it('when its node rejects the poll for events', async () => {
    gateway.intercept = ({ kind }) =>
      kind === 'redisEvents' ? new OmnikvError('OMNIKV_PROTOCOL', 'a malformed poll') : undefined;
    const client = await tracking();
    await client.run('GET k');
    expect(await invalidated(client)).toEqual(['k']);
  });
});

it('a cache ends up current after random reads, writes, delays and deaths of nodes', async () => {
  const prng = new Prng('cache');
  const client = await tracking();
  delay('redisRead', () => prng.pick([0, 0, 30]));
  delay('redisEvents', () => prng.pick([0, 0, 30]));
  const keys = Array.from({ length: 8 }, (_, at) => `k${at}`);
  const cache = new Map<unknown, unknown>();
  const applyInvalidations = (): void => {
    for (const [, names] of client.messages.splice(0)) {
      if (names === ALL) cache.clear();
      else for (const name of names as unknown[]) cache.delete(name);
    }
  };
  let checkedCount = 0;
  for (let round = 0; round < 30; round++) {
    const victim = round % 10 === 5 ? cluster.world.pids[(round - 5) / 10]! : undefined;
    if (victim !== undefined) cluster.world.kill(victim);
    for (let step = 0; step < 4; step++) {
      const key = prng.pick(keys);
      const writing = writer.send(`INCR ${prng.pick([key, ...keys])}`);
      cache.set(key, (await client.run(`GET ${key}`))[0]);
      applyInvalidations();
      await cluster.until(writing);
    }
    if (victim !== undefined) cluster.world.start(victim);
    await cluster.pass(victim === undefined ? 150 : REDIS_TRACKING_LEASE_MS + 500);
    applyInvalidations();
    const cached = [...cache.keys()] as string[];
    if (cached.length === 0) continue;
    expect([[...cache.values()]]).toEqual(await writer.run(['MGET', ...cached]));
    checkedCount += cached.length;
  }
  expect(checkedCount).toBeGreaterThan(30);
});
