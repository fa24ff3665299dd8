/** What a failed assertion in a gateway stops. The bug bank shares this scenario. */

import assert from 'node:assert/strict';

import { AssertionCounter } from '../../../../src/core/base/assert.ts';
import { SimulatedCluster } from './simulated-gateway.ts';

/** Three connections share a batch, and the second has a bug that answers each command twice. */
export async function closesOneConnection(command: string): Promise<void> {
  const cluster = new SimulatedCluster('assertions');
  cluster.world.assertions = { last: undefined };
  const assertions = new AssertionCounter();
  const gateway = cluster.startGateway();
  const [first, faulty, last] = [gateway.connect(), gateway.connect(), gateway.connect()];
  const client = [...gateway.gateway.clients][1]!;
  const reply = client.reply.bind(client);
  client.reply = (bytes) => {
    reply(bytes);
    reply(bytes);
  };
  const replies = [first.send('INCR a'), faulty.send(command), last.send('INCR a')];
  await cluster.pass(1_000);
  assert.deepEqual(await cluster.until(Promise.all([replies[0], replies[2]])), [[1], [2]]);
  assert.deepEqual([first.isClosed, faulty.isClosed, last.isClosed], [false, true, false]);
  assert.equal(assertions.count, 1);
  assert.match(JSON.stringify(gateway.warnings), /a reply belongs to no command \(G3\)/);
  assert.deepEqual(await gateway.connect().run('GET a'), ['2']);
}
