/** Publishers, and subscribers that go on at once on another connection, as Celery and Channels do. */

import { CHANNELS, VERSION_KEY, type SubscriptionCheck } from '../checks/subscriptions.ts';
import type { Application, RedisClient } from './application.ts';
import type { Connection } from '../process/connection.ts';
import { isErrorReply } from '../process/resp.ts';

const SHARD_CHANNEL = 'shard';

export function startPubSub(application: Application, check: SubscriptionCheck): void {
  const { prng } = application;
  const publish = (client: RedisClient, connection: Connection, channel: string) => {
    const message = `message-${application.nextId()}`;
    const line = `${channel === SHARD_CHANNEL ? 'SPUBLISH' : 'PUBLISH'} ${channel} ${message}`;
    const isAnnouncement = client.prng.chance(0.6);
    const calls = isAnnouncement
      ? connection.send('MULTI', `INCR ${VERSION_KEY}`, line, 'EXEC')
      : connection.send(line);
    check.publications.set(message, { channel, call: calls.at(-1)! });
    return calls.at(-1)!.ended;
  };
  for (let at = prng.int(1, 2); at > 0; at--) {
    application.repeat(`publisher${at}`, async (client) => {
      const connection = await client.connect();
      client.mayLeave(connection);
      await publish(client, connection, client.prng.pick([...CHANNELS, SHARD_CHANNEL]));
    });
  }
  for (let at = prng.int(1, 3); at > 0; at--) {
    let connection: Connection | undefined;
    application.repeat(`subscriber${at}`, async (client) => {
      const other = await client.connect();
      const isKept = connection?.isOpen === true && connection.process === other.process;
      if (!isKept) connection?.close();
      const own = (connection = isKept ? connection! : client.open(other.process));
      await listen({ application, check, client, own }, async (channel) => {
        if (client.prng.chance(0.5)) await publish(client, other, channel);
        else {
          const [read] = other.send(`GET ${VERSION_KEY}`);
          check.reads.push(read!);
          await read!.ended;
        }
      });
    });
  }
}

interface Listener {
  readonly application: Application;
  readonly check: SubscriptionCheck;
  readonly client: RedisClient;
  readonly own: Connection;
}

/** Subscribes for a while, and calls `goOn` without waiting for the confirmation. */
async function listen(listener: Listener, goOn: (channel: string) => Promise<void>): Promise<void> {
  const { application, check, client, own } = listener;
  const { prng } = client;
  const channel = prng.pick(CHANNELS);
  const { prefix, topic, channels } = prng.pick([
    { prefix: '', topic: channel, channels: [channel] },
    { prefix: '', topic: channel, channels: [channel] },
    { prefix: 'P', topic: 'news*', channels: CHANNELS },
    { prefix: 'S', topic: SHARD_CHANNEL, channels: [SHARD_CHANNEL] },
  ]);
  // The SUBSCRIBE must be first in its connection's queue when it arrives.
  await own.calls.at(-1)?.ended;
  const [subscribe] = own.send(`${prefix}SUBSCRIBE ${topic}`);
  const subscription = check.add(subscribe!, channels);
  own.onMessage = (message) => subscription.received.push(String(message.at(-1)));
  client.mayLeave(own);
  if (prng.chance(0.5)) await client.sleep(prng.exponential(prng.pick([0.1, 5])));
  await goOn(prng.pick(channels));
  if (isErrorReply(await subscribe!.ended)) own.close();
  await client.sleep(prng.exponential(prng.pick([1, 100, 1_000])));
  // The last subscription stays, and must get all messages.
  if (application.isStopping) return;
  [subscription.unsubscribe] = own.send(`${prefix}UNSUBSCRIBE ${topic}`);
  if (isErrorReply(await subscription.unsubscribe!.ended)) own.close();
  own.onMessage = undefined;
}
