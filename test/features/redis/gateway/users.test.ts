/** Users log in at any gateway, cannot see or harm each other, and are cut off when revoked. */

import { describe, expect, it } from 'vitest';

import { listUsers, revokeAccess } from '../../../../src/features/hosts/admin/access.ts';
import { OmnikvError } from '../../../../src/core/base/errors.ts';
import {
  MAX_REDIS_COMMANDS_BEFORE_AUTH,
  MAX_REDIS_CONNECTIONS_BEFORE_AUTH,
  REDIS_AUTH_TIMEOUT_MS,
} from '../../../../src/core/base/limits.ts';
import { SimulatedCluster } from './simulated-gateway.ts';

const startingWith = (text: string): unknown => expect.stringMatching(new RegExp(`^${text}`));

async function twoUsers(seed: string) {
  const cluster = new SimulatedCluster(seed);
  const gateway = cluster.startGateway();
  const shopAuth = await gateway.addUser('shop', { prefix: 'shop:' });
  const bankAuth = await gateway.addUser('bank', { prefix: 'bank:' });
  const [shop, bank] = [await gateway.logIn(shopAuth), await gateway.logIn(bankAuth)];
  return { cluster, gateway, shopAuth, bankAuth, shop, bank };
}

describe('AUTH', () => {
  it('works at every gateway, also within HELLO, and a failure changes nothing', async () => {
    const { cluster, shopAuth, bankAuth } = await twoUsers('auth');
    const client = cluster.startGateway().connect('app');
    const wrong = startingWith('-WRONGPASS');
    const swapped = bankAuth.replace('bank', 'shop');
    expect(
      await client.run('AUTH x', 'AUTH default x', 'AUTH NO x', swapped, 'get shop:k'),
    ).toEqual([wrong, wrong, wrong, wrong, startingWith('-NOAUTH')]);
    const replies = await client.run(`HELLO 3 ${shopAuth}`, 'AUTH bank x', 'set shop:k v', 'get k');
    expect(replies.slice(1)).toEqual([wrong, '+OK', startingWith('-NOPERM')]);
    expect(await client.run('reset', 'get shop:k')).toEqual(['+RESET', startingWith('-NOAUTH')]);
  });

  it('needs no name for the user named default', async () => {
    const gateway = new SimulatedCluster('default').startGateway();
    const auth = await gateway.addUser('default', { role: 'reader' });
    const client = await gateway.logIn(auth.replace(' default', ''));
    expect(await client.run('get k', 'set k v')).toEqual([null, startingWith('-NOPERM')]);
  });

  it('cannot carry subscriptions over to another user', async () => {
    const { shop, bankAuth } = await twoUsers('carry');
    const replies = await shop.run('hello 3', 'subscribe shop:c', bankAuth);
    expect(replies[2]).toMatch(/cannot change its user/);
  });

  it('tells the client to try again while there is no quorum', async () => {
    const { gateway, shopAuth } = await twoUsers('loading');
    gateway.intercept = () => new OmnikvError('OMNIKV_NO_QUORUM', 'no quorum');
    expect(await gateway.connect('app').run(shopAuth)).toEqual([startingWith('-LOADING')]);
  });

  it('slows down a host that guesses, across its connections, but no other host', async () => {
    const { cluster, gateway, shopAuth } = await twoUsers('guess');
    const durationOf = async (host: string, auth: string): Promise<number> => {
      const startUs = cluster.world.queue.nowUs;
      await gateway.connect(host).run(auth);
      return (cluster.world.queue.nowUs - startUs) / 1_000;
    };
    for (let guess = 0; guess < 10; guess++) await durationOf('guesser', `AUTH shop ${guess}`);
    expect(await durationOf('guesser', 'AUTH shop 10')).toBeGreaterThanOrEqual(1_000);
    expect(await durationOf('guesser', shopAuth)).toBeGreaterThanOrEqual(1_000);
    expect(await durationOf('app', shopAuth)).toBeLessThan(500);
  });
});

it('no response of the cluster contains the hash of a password', async () => {
  const { cluster, gateway } = await twoUsers('hash');
  const users = await cluster.until(listUsers(gateway.client));
  const state = await cluster.until(gateway.client.send({ kind: 'accessState' }));
  expect(users.map(({ name }) => name)).toEqual(['shop', 'bank']);
  expect(JSON.stringify([users, state])).not.toMatch(/[0-9a-f]{64}/);
});

describe('a revocation', () => {
  it("closes the user's idle, blocked and subscribed connections on every gateway", async () => {
    const { cluster, gateway, shop, bank, shopAuth } = await twoUsers('revoke');
    const other = cluster.startGateway();
    const [blocked, subscribed] = [await other.logIn(shopAuth), await other.logIn(shopAuth)];
    const popped = blocked.send('blpop shop:l 0');
    await subscribed.run('psubscribe shop:*');
    const owner = gateway.connect();
    await owner.run('publish shop:c before');
    await cluster.pass(100);

    await cluster.until(revokeAccess(gateway.client, 'shop'));
    await owner.run('publish shop:c after', 'rpush shop:l a');
    await cluster.pass(1_000);
    expect([shop, blocked, subscribed, bank].map(({ isClosed }) => isClosed)).toEqual([
      true,
      true,
      true,
      false,
    ]);
    expect(subscribed.messages.map((message) => message.at(-1))).toEqual(['before']);
    expect(JSON.stringify(await popped)).not.toContain('shop:l');
    expect(await owner.run('llen shop:l')).toEqual([1]);
  });

  it('is not undone by a new user of the same name', async () => {
    const { cluster, gateway, shop, shopAuth } = await twoUsers('again');
    await cluster.until(revokeAccess(gateway.client, 'shop'));
    await gateway.addUser('shop', { prefix: 'shop:' });
    expect(await shop.run('set shop:k v')).not.toEqual(['+OK']);
    expect(await gateway.connect('app').run(shopAuth)).toEqual([startingWith('-WRONGPASS')]);
  });
});

describe('a user', () => {
  it("can neither list, kill nor unblock another's connections", async () => {
    const { cluster, gateway, shop, bank } = await twoUsers('clients');
    const [id] = (await bank.run('client id')).map(String);
    void bank.send('blpop bank:l 0');
    await cluster.pass(100);
    const [list] = await shop.run('client list');
    expect(String(list).match(/user=\w+/g)).toEqual(['user=shop']);
    expect(
      await shop.run(
        `client kill id ${id}`,
        'client kill type normal',
        `client unblock ${id}`,
        'client kill user bank',
      ),
    ).toEqual([0, 0, 0, "-ERR No such user 'bank'"]);
    expect(await gateway.connect().run('client kill user bank')).toEqual([1]);
  });

  it("can neither find, run nor flush another's scripts", async () => {
    const { shop, bank } = await twoUsers('scripts');
    const [sha1] = (await bank.run(['script', 'load', 'return 1'])).map(String);
    expect(await bank.run(`evalsha ${sha1} 0`)).toEqual([1]);
    expect(await shop.run(`script exists ${sha1}`, `evalsha ${sha1} 0`, 'script flush')).toEqual([
      [0],
      startingWith('-NOSCRIPT'),
      '+OK',
    ]);
    expect(await bank.run(`script exists ${sha1}`)).toEqual([[1]]);
  });

  it('gets from INFO, ROLE and PUBSUB what libraries need, and nothing about another', async () => {
    const { gateway, shop, bank } = await twoUsers('info');
    await bank.run(
      'set bank:k v',
      ['eval', "return redis.error_reply('SECRET x')", '0'],
      'psubscribe bank:*',
    );
    const [info, role, patternCount] = await shop.run('info', 'role', 'pubsub numpat');
    expect([role, patternCount]).toEqual([['master', 0, []], 0]);
    for (const field of [
      'redis_version:7',
      'loading:0',
      'role:master',
      'maxmemory_policy:noeviction',
      'connected_clients:1\r',
      'pubsub_clients:0',
    ]) {
      expect(info).toContain(field);
    }
    expect(info).not.toMatch(/SECRET|db0|total_commands|cached_scripts/);

    const inDatabase1 = await gateway.logIn(await gateway.addUser('one', { db: 1 }));
    const replies = await inDatabase1.run('select 1', 'set k v', 'info keyspace');
    expect(String(replies[2]).match(/db\d+/g)).toEqual(['db1']);
  });
});

describe('a login that is still being checked at the deadline', () => {
  /** After its wrong passwords, the host waits a second for each attempt. */
  async function halfASecondBeforeTheDeadline(seed: string) {
    const { cluster, gateway, shopAuth } = await twoUsers(seed);
    await gateway.connect('app').run(...Array<string>(10).fill('AUTH shop wrong'));
    const client = gateway.connect('app');
    await cluster.pass(REDIS_AUTH_TIMEOUT_MS - 500);
    return { cluster, client, shopAuth };
  }

  it.each(['', 'HELLO 2 '])('succeeds, and keeps its connection: %sAUTH', async (hello) => {
    const { cluster, client, shopAuth } = await halfASecondBeforeTheDeadline('late');
    const replies = await client.run(hello + shopAuth, 'incr shop:n');
    await cluster.pass(2 * REDIS_AUTH_TIMEOUT_MS);
    expect([replies[1], ...(await client.run('incr shop:n'))]).toEqual([1, 2]);
  });

  it('gets its error if it fails, and is the last attempt of its connection', async () => {
    const { client, shopAuth } = await halfASecondBeforeTheDeadline('late and wrong');
    const replies = await client.run('AUTH shop wrong', shopAuth);
    expect(replies).toEqual([startingWith('-WRONGPASS'), undefined]);
    expect(client.isClosed).toBe(true);
  });

  it('leaves the whole time for the next login after a RESET', async () => {
    const { cluster, client, shopAuth } = await halfASecondBeforeTheDeadline('late and reset');
    expect(await client.run(shopAuth, 'reset', 'ping')).toEqual([
      '+OK',
      '+RESET',
      startingWith('-NOAUTH'),
    ]);
    await cluster.pass(REDIS_AUTH_TIMEOUT_MS - 500);
    expect(client.isClosed).toBe(false);
    await cluster.pass(1_000);
    expect(client.isClosed).toBe(true);
  });
});

describe('a connection that does not authenticate', () => {
  it('is closed after a short time, whether it is idle or trickles, also after RESET', async () => {
    const { cluster, gateway, shop, bank } = await twoUsers('idle');
    const [idle, slow] = [gateway.connect('a'), gateway.connect('a')];
    await bank.run('reset');
    slow.socket.send('*2\r\n$4\r\nAUTH\r\n$9000\r\n');
    for (let passedMs = 0; passedMs <= REDIS_AUTH_TIMEOUT_MS; passedMs += 1_000) {
      slow.socket.send('x');
      await cluster.pass(1_000);
    }
    expect([idle, slow, bank, shop].map(({ isClosed }) => isClosed)).toEqual([
      true,
      true,
      true,
      false,
    ]);
  });

  it('is closed after a few commands or bytes, but a large pipeline may follow AUTH', async () => {
    const { cluster, gateway, shopAuth } = await twoUsers('garbage');
    const replies = await gateway.connect('a').run(...Array<string>(5_000).fill('ping'));
    expect(replies.filter(Boolean)).toHaveLength(MAX_REDIS_COMMANDS_BEFORE_AUTH);
    const blank = gateway.connect('a');
    blank.socket.send('\r\n'.repeat(50_000));
    await cluster.pass(10);
    expect(blank.isClosed).toBe(true);
    const set = `set shop:k ${'v'.repeat(200_000)}`;
    expect(await gateway.connect('a').run(shopAuth, set)).toEqual(['+OK', '+OK']);
  });

  it('displaces neither an authenticated client nor one of another host', async () => {
    const { cluster, gateway, shop, shopAuth } = await twoUsers('flood');
    const waiting = gateway.connect('app');
    for (let count = 0; count < 2 * MAX_REDIS_CONNECTIONS_BEFORE_AUTH; count++)
      gateway.connect('flood');
    await cluster.pass(10);
    expect(gateway.gateway.clients.size).toBe(MAX_REDIS_CONNECTIONS_BEFORE_AUTH + 2);
    expect(await waiting.run(shopAuth)).toEqual(['+OK']);
    expect(await gateway.connect('flood').run(shopAuth)).toEqual(['+OK']);
    expect(await shop.run('incr shop:n')).toEqual([1]);
  });
});
