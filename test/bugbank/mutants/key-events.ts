/** Mutants of key-space notifications and client tracking (G33 to G35). */

import assert from 'node:assert/strict';

import type * as Simulated from '../../features/redis/gateway/simulated-gateway.ts';
import type { Load, Mutant } from '../mutant.ts';

const NOT_SIMULATED = 'no simulated client uses notifications or tracking';

async function gatewayOf(load: Load) {
  const { SimulatedCluster } = await load<typeof Simulated>(
    'test/features/redis/gateway/simulated-gateway.ts',
  );
  const cluster = new SimulatedCluster('mutants');
  return { cluster, gateway: cluster.startGateway() };
}

async function invalidatesAfterReply(load: Load, command: string): Promise<void> {
  const { cluster, gateway } = await gatewayOf(load);
  const [client, writer] = [gateway.connect(), gateway.connect()];
  await client.run('HELLO 3', command);
  await writer.run('SET k old');
  const { sender } = gateway.client;
  const send = sender.send.bind(sender);
  sender.send = (request, options, settle) => {
    const resolve: typeof settle.resolve = (reply) => {
      gateway.life.after(300, () => settle.resolve(reply));
    };
    send(request, options, request.kind === 'redisRead' ? { ...settle, resolve } : settle);
  };
  const reading = client.send('GET k');
  await cluster.pass(50);
  await writer.run('SET k new');
  await cluster.pass(100);
  client.messages.length = 0;
  assert.deepEqual(await cluster.until(reading), ['old']);
  await cluster.pass(200);
  assert.deepEqual(client.messages, [['invalidate', ['k']]]);
}

export const KEY_EVENT_MUTANTS: readonly Mutant[] = [
  {
    id: 135,
    title: "a key-event channel tells a user the names of other users' keys",
    takenFrom: 'rule G34',
    edits: [
      {
        file: 'src/features/redis/gateway/events/subscriptions.ts',
        find: 'mayWatch(login, db, key)',
        replace: 'true',
      },
    ],
    unseenBySimulator: NOT_SIMULATED,
    async kill(load) {
      const { cluster, gateway } = await gatewayOf(load);
      const shop = await gateway.logIn(await gateway.addUser('shop', { prefix: 'shop:' }));
      await shop.run('CONFIG SET notify-keyspace-events E$', 'SUBSCRIBE __keyevent@0__:set');
      await gateway.connect().run('MSET bank:a 1 shop:a 1');
      await cluster.pass(200);
      assert.deepEqual(shop.messages, [['message', '__keyevent@0__:set', 'shop:a']]);
    },
  },
  {
    id: 136,
    title:
      'a client caches an old value for ever, because the change overtook the reply to its read',
    takenFrom: 'rule G35',
    edits: [
      {
        file: 'src/features/redis/gateway/tracking/tracking.ts',
        find: 'if (this.#mayHaveChanged(key, sinceIdx))',
        replace: 'if (false)',
      },
    ],
    unseenBySimulator: NOT_SIMULATED,
    kill: (load) => invalidatesAfterReply(load, 'CLIENT TRACKING ON'),
  },
  {
    id: 163,
    title: 'a broadcast overtakes the old value, and is not repeated',
    takenFrom: 'rule G35',
    edits: [
      {
        file: 'src/features/redis/gateway/tracking/tracking.ts',
        find: 'isBroadcast && !this.#listensTo(cache, key)',
        replace: 'isBroadcast',
      },
    ],
    unseenBySimulator: NOT_SIMULATED,
    kill: (load) => invalidatesAfterReply(load, 'CLIENT TRACKING ON BCAST'),
  },
];
