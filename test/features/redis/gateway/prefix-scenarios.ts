/** What holds for several prefixes. The tests and the mutants share these scenarios. */

import assert from 'node:assert/strict';

import { limitedTo } from '../../../../src/core/store/kv/model/access.ts';
import { commonPrefixes } from '../../../../src/core/store/kv/model/prefixes.ts';
import { levelOf } from '../../../../src/core/store/kv/operations/index.ts';
import { SimulatedCluster } from './simulated-gateway.ts';

export const SHOP = limitedTo(['shop:', 'café:', 'cart:']);

export async function getsEachEventOfItsPrefixesOnce(): Promise<void> {
  const cluster = new SimulatedCluster('prefixes');
  const gateway = cluster.startGateway();
  const auth = await gateway.addUser('shop', SHOP);
  const [events, cache] = [await gateway.logIn(auth), await gateway.logIn(auth)];
  await events.run('CONFIG SET notify-keyspace-events KE$', 'SUBSCRIBE __keyevent@0__:set');
  await events.run('PSUBSCRIBE __keyspace@0__:ca*');
  await events.run('PSUBSCRIBE *');
  await cache.run('HELLO 3', 'CLIENT TRACKING ON BCAST');
  const cafe = Buffer.from('café:a').toString('latin1');
  const owner = gateway.connect();
  await owner.run(['MSET', 'cash:a', '1', 'shop:a', '1', cafe, '1', 'cart:a', '1', 'ca', '1']);
  await owner.run('PUBLISH cash:news x', 'PUBLISH cart:news x');
  await cluster.pass(200);
  const of = (topic: string) => events.messages.filter((message) => message[1] === topic);
  const keys = ['shop:a', cafe, 'cart:a'];
  assert.deepEqual(
    of('__keyevent@0__:set').map((message) => message[2]),
    keys,
  );
  assert.deepEqual(
    of('__keyspace@0__:ca*').map((message) => message[2]),
    [`__keyspace@0__:${cafe}`, '__keyspace@0__:cart:a'],
  );
  assert.deepEqual(
    of('*').filter((message) => message[3] === 'x'),
    [['pmessage', '*', 'cart:news', 'x']],
  );
  assert.deepEqual(
    cache.messages.flatMap((message) => message[1]),
    keys,
  );
}

export function needsLevel7(): void {
  const client = { role: 'writer', name: 'shop', ...SHOP } as const;
  const user = { ...client, db: undefined, isFlushDenied: true };
  for (const change of [
    { kind: 'password', user, passwordHash: '', nowMs: 0 },
    { kind: 'chosenPassword', user, passwordHash: '', salt: '', nowMs: 0 },
    { kind: 'invite', id: '', offer: client, nowMs: 0, expiresAtMs: 1 },
  ] as const) {
    assert.equal(levelOf({ kind: 'access', change }), 7);
  }
}

export function hasOnlyWhatItsGatewayHasToo(): void {
  assert.deepEqual(commonPrefixes(['a', 'bb', 'c'], ['b', 'ax', 'ay', 'd']), ['ax', 'ay', 'bb']);
  assert.equal(commonPrefixes(['a', 'b'], ['c', 'd']), undefined);
}
