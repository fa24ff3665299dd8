/** The limits of a gateway fit its memory, and the user that holds the most pays for a shortage. */

import { beforeAll, describe, expect, test } from 'vitest';

import { MAX_REDIS_VALUE_BYTES } from '../../../../src/core/store/kv/model/format-constants.ts';
import { memoryLimitsFor } from '../../../../src/features/redis/gateway/model/memory-limits.ts';
import { GatewayHarness } from './gateway-harness.ts';
import { encodeCommand } from './resp-streams.ts';
import { SimulatedCluster } from './simulated-gateway.ts';

const KiB = 1024;
const MiB = 1024 * KiB;
const GiB = 1024 * MiB;
const POD = memoryLimitsFor({ heapBytes: 512 * MiB, machineBytes: GiB });

describe('the limits', () => {
  test('admit 256 MiB of arguments, replies and messages on a machine of 8 GiB', () => {
    const limits = memoryLimitsFor({ heapBytes: 2 * GiB, machineBytes: 7.6 * GiB });
    expect(limits.commandBytes).toBeGreaterThan(4 * MAX_REDIS_VALUE_BYTES);
    expect(limits.argumentCount).toBeGreaterThan(7_000_000);
    expect(limits.replyBytes).toBeGreaterThan(256 * MiB);
    expect(Math.min(limits.unreadBytes, limits.unreadBudgetBytes)).toBeGreaterThan(256 * MiB);
  });

  test('add up to less than a quarter of a pod of 1 GiB', () => {
    const inputBytes = POD.incompleteBytes + POD.unansweredBudgetBytes;
    const keptBytes = POD.subscriptionBytes + POD.scriptBytes + POD.trackingBytes;
    expect(inputBytes + POD.totalUnreadBytes + keptBytes).toBeLessThan(GiB / 4 - 64 * MiB);
  });

  test('reject a command at its header, and name the lack of memory', async () => {
    const harness = new GatewayHarness({ memoryLimits: POD });
    const header = `*3\r\n$3\r\nSET\r\n$1\r\na\r\n$${MAX_REDIS_VALUE_BYTES}\r\n`;
    expect(await harness.ask(harness.connect(), header)).toMatch(/^-ERR .*has little memory/);
  });

  test('count the commands of a transaction, and not only their bytes', async () => {
    const harness = new GatewayHarness({ memoryLimits: { ...POD, argumentCount: 40 } });
    const replies = await harness.ask(harness.connect(), `MULTI\n${'PING\n'.repeat(11)}EXEC\n`);
    expect(replies).toMatch(/^\+OK\r\n(?:\+QUEUED\r\n){10}-ERR .*40 arguments.*\r\n-EXECABORT/);
  });
});

describe('when memory is short', () => {
  let cluster: SimulatedCluster;
  let greedy: string;
  let modest: string;

  beforeAll(async () => {
    cluster = new SimulatedCluster('memory limits');
    const gateway = cluster.startGateway();
    [greedy, modest] = [await gateway.addUser('greedy'), await gateway.addUser('modest')];
  });

  test('the incomplete command of a modest user survives, although it is the oldest', async () => {
    const gateway = cluster.startGateway({ incompleteBytes: 300 * KiB });
    const command = encodeCommand('ECHO', 'v'.repeat(150 * KiB));
    for (const auth of [modest, greedy, greedy, greedy]) {
      const { socket } = await gateway.logIn(auth);
      socket.stopReading();
      socket.send(command.slice(0, -10));
      await cluster.pass(1);
    }
    const logins = [{ action: 'redis.login' }, { action: 'redis.login' }];
    expect(gateway.warnings).toMatchObject([...logins, { event: 'bad-request', client: 2 }]);
  });

  test('the connection of a modest user stays, although it has the most unread replies', async () => {
    const gateway = cluster.startGateway({ totalUnreadBytes: 500 * KiB });
    const connections = [];
    for (const auth of [modest, greedy, greedy, greedy]) {
      const connection = await gateway.logIn(auth);
      connection.socket.stopReading();
      void connection.send(['ECHO', 'v'.repeat((auth === modest ? 250 : 200) * KiB)]);
      await cluster.pass(1);
      connections.push(connection);
    }
    expect(connections.map(({ isClosed }) => isClosed)).toEqual([false, true, false, false]);
  });

  test('a user that has filled its share of subscriptions leaves space for another', async () => {
    const gateway = cluster.startGateway({ subscriptionBytes: 16 * KiB });
    const connection = await gateway.logIn(greedy);
    const replies = await connection.run(
      ...Array.from({ length: 32 }, (_, at) => `SUBSCRIBE ${at}`),
    );
    expect(replies.at(-1)).toMatch(/^-ERR the subscriptions of this user.*little memory/);
    expect(await (await gateway.logIn(modest)).run('SUBSCRIBE a')).toEqual([['subscribe', 'a', 1]]);
  });

  test('a read whose reply does not fit gets an error that names the lack of memory', async () => {
    const connection = cluster.startGateway({ replyBytes: 100 * KiB }).connect();
    await connection.run(['SET', 'large', 'v'.repeat(400 * KiB)]);
    expect((await connection.run('GET large'))[0]).toMatch(/^-ERR .*a reply.*little memory/);
  });

  test('a large message counts once for all its subscribers', async () => {
    const gateway = cluster.startGateway({ totalUnreadBytes: 400 * KiB });
    const subscribers = Array.from({ length: 8 }, () => gateway.connect());
    for (const subscriber of subscribers) {
      await subscriber.run('SUBSCRIBE large');
      subscriber.socket.stopReading();
    }
    const message = 'v'.repeat(200 * KiB);
    await gateway.connect().run(['PUBLISH', 'large', message]);
    await cluster.pass(100);
    for (const { socket } of subscribers) socket.resumeReading();
    await cluster.pass(1);
    for (const { messages } of subscribers)
      expect(messages).toEqual([['message', 'large', message]]);
  });
});
