/** Key-space notifications arrive once and in order (G33), and only for keys that one may read (G34). */

import { describe, expect, it } from 'vitest';

import {
  SimulatedCluster,
  type SimulatedGateway,
  type TestConnection,
} from './simulated-gateway.ts';

const SETTING = 'notify-keyspace-events';
const NOPERM: unknown = expect.stringMatching(/^-NOPERM /);

async function start(seed: string, flags: string) {
  const cluster = new SimulatedCluster(seed);
  const [first, gateway] = [cluster.startGateway(), cluster.startGateway()];
  const writer = first.connect();
  expect(await writer.run(['CONFIG', 'SET', SETTING, flags])).toEqual(['+OK']);
  return { cluster, gateway, writer };
}

async function subscribed(gateway: SimulatedGateway, pattern: string): Promise<TestConnection> {
  const subscriber = gateway.connect();
  await subscriber.run(`PSUBSCRIBE ${pattern}`);
  return subscriber;
}

/** Returns each message as `CHANNEL MESSAGE`, and forgets it. */
function heard({ messages }: TestConnection): string[] {
  return messages.splice(0).map((items) => items.slice(-2).join(' '));
}

/** The events on key-space channels, as `KEY EVENT`. */
function events(subscriber: TestConnection): string[] {
  return heard(subscriber).map((line) => line.replace('__keyspace@0__:', ''));
}

describe('the setting', () => {
  it('is the same at every gateway, and survives a restart of all nodes', async () => {
    const { cluster, gateway, writer } = await start('setting', 'Eg$lshzxetdK');
    for (const pid of cluster.world.pids) cluster.world.kill(pid);
    for (const pid of cluster.world.pids) cluster.world.start(pid);
    await cluster.pass(3_000);
    const client = gateway.connect();
    expect(await client.run(`CONFIG GET ${SETTING}`, 'CONFIG GET notify*')).toEqual([
      [SETTING, 'AKE'],
      [SETTING, 'AKE'],
    ]);
    const subscriber = await subscribed(gateway, '__keyspace@0__:*');
    await writer.run('SET k v', ['CONFIG', 'SET', SETTING, ''], 'SET k w');
    await cluster.pass(100);
    expect(events(subscriber)).toEqual(['k set']);
    expect(await client.run(`CONFIG GET ${SETTING}`, 'DBSIZE')).toEqual([[SETTING, ''], 1]);
  });

  it('rejects an unknown class, and the class of misses with the reason', async () => {
    const { writer } = await start('invalid', '');
    expect(await writer.run(`CONFIG SET ${SETTING} KEq`, `CONFIG SET ${SETTING} KEm`)).toEqual([
      expect.stringMatching(/^-ERR CONFIG SET failed .* Invalid event class character/),
      expect.stringMatching(/^-ERR CONFIG SET failed .* omit the class 'm'/),
    ]);
  });

  it('lets any user turn classes on, but none off', async () => {
    const { gateway, writer } = await start('users', 'Kl');
    const reader = await gateway.logIn(await gateway.addUser('r', { role: 'reader', prefix: 'r' }));
    const get = `CONFIG GET ${SETTING}`;
    expect(
      await reader.run(`CONFIG SET ${SETTING} Ex`, ['CONFIG', 'SET', SETTING, ''], get),
    ).toEqual(['+OK', '+OK', [SETTING, 'lxKE']]);
    expect(await reader.run(`CONFIG SET ${SETTING} g hash-max-listpack-value 1`)).toEqual([NOPERM]);
    expect(await writer.run(`CONFIG SET ${SETTING} Ex`, get)).toEqual(['+OK', [SETTING, 'xE']]);
  });

  it('can change on a full store', async () => {
    const { cluster, gateway, writer } = await start('full', '');
    await writer.run('SET k v');
    await cluster.until(gateway.client.send({ kind: 'setQuota', quotaBytes: 1 }));
    expect(await writer.run(`CONFIG SET ${SETTING} KEA`)).toEqual(['+OK']);
  });

  it('causes no event while it selects no channel', async () => {
    const { cluster, gateway, writer } = await start('off', 'An');
    const subscriber = await subscribed(gateway, '*');
    await writer.run('SET k v PX 1', 'PUBLISH c m');
    await cluster.pass(500);
    expect(heard(subscriber)).toEqual(['c m']);
  });
});

describe('events', () => {
  it('come on both channels, in order with published messages, for the classes that are on', async () => {
    const { cluster, gateway, writer } = await start('channels', 'KE$');
    const subscriber = await subscribed(gateway, '*');
    await writer.run('SELECT 3', 'PUBLISH c 1', 'SET k v', 'DEL k', 'PUBLISH c 2');
    await cluster.pass(100);
    expect(heard(subscriber)).toEqual([
      'c 1',
      '__keyspace@3__:k set',
      '__keyevent@3__:set k',
      'c 2',
    ]);
  });

  it('reach the first subscriber of a gateway that already follows other channels', async () => {
    const { cluster, gateway, writer } = await start('join', 'KA');
    await gateway.connect().run('SUBSCRIBE other');
    const subscriber = await subscribed(gateway, '__keyspace@0__:*');
    await writer.run('SET k v');
    await cluster.pass(3_000);
    expect(events(subscriber)).toEqual(['k set']);
  });

  it('are not sent to a gateway that has not asked for them', async () => {
    const { cluster, gateway, writer } = await start('unasked', 'KEA');
    await gateway.connect().run('SUBSCRIBE other');
    const count = gateway.requests.length;
    await writer.run('SET k v');
    await cluster.pass(100);
    expect(gateway.requests).toHaveLength(count);
  });

  it('are dropped with a script that is discarded', async () => {
    const { cluster, gateway, writer } = await start('discarded', 'KAn');
    const shop = await gateway.logIn(await gateway.addUser('shop', { prefix: 'shop:' }));
    const subscriber = await subscribed(gateway, '__keyspace@0__:*');
    const script = "redis.call('set', 'shop:a', 1) redis.call('get', 'other')";
    expect(await shop.run(['EVAL', script, '0'])).toEqual([NOPERM]);
    await writer.run('SET k v');
    await cluster.pass(100);
    expect(events(subscriber)).toEqual(['k new', 'k set']);
  });

  it('call a key new only if it did not exist', async () => {
    const { cluster, gateway, writer } = await start('new', 'Kn');
    const subscriber = await subscribed(gateway, '__key*');
    await writer.run('RPUSH a 1 2', 'SET a v', 'DEL a', 'HSET a f v', 'SET b v', 'SWAPDB 0 1');
    await cluster.pass(100);
    expect(events(subscriber)).toEqual(['a new', 'a new', 'b new']);
  });

  it('report each expiry once, whether the clock, a read or a write removes the key', async () => {
    const { cluster, gateway, writer } = await start('expired', 'Ex');
    const subscriber = await subscribed(gateway, '__keyevent@*');
    const keys = Array.from({ length: 1_500 }, (_, at) => `k${at}`);
    const fill = keys.flatMap((key, at) => [
      at % 2 === 0 ? `SET ${key} v` : `SADD ${key} m`,
      `PEXPIRE ${key} 500`,
    ]);
    await writer.run('MULTI', ...fill, 'EXEC');
    const reader = gateway.connect();
    while ((await reader.run('EXISTS k0 k1 k998 k999'))[0] !== 0) await writer.run('DEL none');
    await writer.run('SET k997 v', 'SET k996 v');
    await cluster.pass(500);
    expect(heard(subscriber).sort()).toEqual(
      keys.map((key) => `__keyevent@0__:expired ${key}`).sort(),
    );
  });

  it('include the writes of native clients', async () => {
    const { cluster, gateway, writer } = await start('native', 'KAn');
    await writer.run('RPUSH list a');
    const subscriber = await subscribed(gateway, '__keyspace@0__:*');
    const value = { kind: 'text', value: 'v' } as const;
    for (const operation of [
      { kind: 'put', key: 'k', value, ttlMs: 60_000 },
      { kind: 'touch', key: 'k', ttlMs: undefined },
      { kind: 'touch', key: 'k', ttlMs: undefined },
      { kind: 'put', key: 'k', value, ttlMs: undefined },
      { kind: 'delete', keys: ['list', 'k', 'none'] },
      { kind: 'increment', key: 'ü', by: 1n },
      { kind: 'touch', key: 'ü', ttlMs: 10 },
    ] as const) {
      await cluster.until(gateway.client.send({ condition: undefined, ...operation }));
    }
    await cluster.pass(500);
    expect(events(subscriber).join(', ')).toBe(
      'k new, k set, k expire, k persist, k set, list del, k del, ' +
        'Ã¼ new, Ã¼ set, Ã¼ expire, Ã¼ expired',
    );
  });

  it('arrive once and in order while each node dies in turn', async () => {
    const { cluster, gateway, writer } = await start('failover', 'K$');
    const subscriber = await subscribed(gateway, '__keyspace@0__:*');
    const expected: string[] = [];
    for (const pid of [...cluster.world.pids, cluster.leader!]) {
      const keys = Array.from({ length: 20 }, (_, at) => `k${expected.length + at}`);
      expected.push(...keys.map((key) => `${key} set`));
      await writer.run(...keys.slice(0, 10).map((key) => `SET ${key} v`));
      const inFlight = writer.send(...keys.slice(10).map((key) => `SET ${key} v`));
      await cluster.pass(1);
      cluster.world.kill(pid);
      await cluster.until(inFlight);
      cluster.world.start(pid);
      await cluster.pass(2_000);
    }
    expect(events(subscriber)).toEqual(expected);
  });
});

describe('a user', () => {
  it('with a prefix or a database hears only of its keys, through the usual patterns', async () => {
    const { cluster, gateway, writer } = await start('rights', 'KE$');
    const shop = await gateway.logIn(await gateway.addUser('shop', { prefix: 'shop:' }));
    const one = await gateway.logIn(await gateway.addUser('one', { db: 1 }));
    await shop.run('SUBSCRIBE __keyevent@0__:set', 'PSUBSCRIBE __keyspace@*__:*');
    await one.run('PSUBSCRIBE *');
    await writer.run('SET bank:a 1', 'SET shop:a 1', 'SELECT 1', 'SET b 1');
    await writer.run('PUBLISH __keyevent@0__:set bank:forged');
    await cluster.pass(200);
    expect(heard(shop)).toEqual(['__keyspace@0__:shop:a set', '__keyevent@0__:set shop:a']);
    expect(heard(one).slice(0, -1)).toEqual(['__keyspace@1__:b set', '__keyevent@1__:set b']);
  });

  it('with a database finds no key of another database among the channels', async () => {
    const { gateway, writer } = await start('channel names', 'KEA');
    const own = ['__keyspace@1__:b', '__keyevent@0__:set', 'news'];
    const all = ['__keyspace@0__:session:7', ...own];
    await gateway.connect().run(...all.map((channel) => `SUBSCRIBE ${channel}`));
    const one = await gateway.logIn(await gateway.addUser('one', { db: 1 }));
    const [channels] = (await one.run('PUBSUB CHANNELS')) as [string[]];
    expect(channels.toSorted()).toEqual(own.toSorted());
    expect((await writer.run('PUBSUB CHANNELS'))[0]).toHaveLength(4);
  });

  it('cannot subscribe to the channels of keys outside its prefix', async () => {
    const { gateway } = await start('foreign', 'KEA');
    const shop = await gateway.logIn(await gateway.addUser('shop', { prefix: 'shop:' }));
    expect(
      await shop.run(
        'SUBSCRIBE __keyspace@0__:bank:a',
        'PSUBSCRIBE __keyspace@0__:bank:*',
        'PSUBSCRIBE _*',
        'PSUBSCRIBE __keyspace@0__:sh*',
      ),
    ).toEqual([NOPERM, NOPERM, NOPERM, ['psubscribe', '__keyspace@0__:sh*', 1]]);
  });
});

it('neither reports nor counts the expiry of the records that a dead gateway left', async () => {
  const { cluster, gateway, writer } = await start('hidden', 'AKE');
  const dying = cluster.startGateway();
  await dying.connect().run('SUBSCRIBE news');
  const subscriber = await subscribed(gateway, '__key*');
  const listeners = async () => ((await writer.run('PUBSUB NUMSUB news'))[0] as unknown[])[1];
  expect(await listeners()).toBe(1);
  dying.life.stop();
  while ((await listeners()) !== 0) await cluster.pass(2_000);
  await cluster.pass(1_000);
  expect([heard(subscriber), subscriber.isClosed, gateway.warnings]).toEqual([[], false, []]);
  expect(await writer.run('INFO stats')).toEqual([expect.stringContaining('expired_keys:0\r\n')]);
});
