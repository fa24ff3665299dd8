/** Blocking pops that are tried as reads (G56). The bug bank uses these too. */

import assert from 'node:assert/strict';

import { SimulatedCluster } from './simulated-gateway.ts';

/** The worker's last pop has timed out. */
async function idleWorker() {
  const cluster = new SimulatedCluster('empty pops');
  const gateway = cluster.startGateway();
  const worker = gateway.connect();
  await worker.run('BLPOP q 0.01');
  return { cluster, gateway, worker, producer: gateway.connect() };
}

export async function writesNoEntry(): Promise<void> {
  const { cluster, worker } = await idleWorker();
  const { consensus } = cluster.world.node(cluster.leader!);
  const before = consensus.getAcceptedIdx();
  for (const pop of [
    'BLPOP q r 0.01',
    'BRPOP q 0.01',
    'BLMPOP 0.01 1 q LEFT',
    'BLMOVE q r LEFT LEFT 0.01',
    'BRPOPLPUSH q r 0.01',
    'BZPOPMIN q 0.01',
    'BZPOPMAX q 0.01',
    'BZMPOP 0.01 1 q MIN',
    'XREAD BLOCK 10 STREAMS q $',
  ]) {
    assert.deepEqual(await worker.run(pop), ['*-1']);
    assert.equal(consensus.getAcceptedIdx(), before, pop);
  }
}

export async function takesAnElementOnce(): Promise<void> {
  const { worker, producer } = await idleWorker();
  await producer.run('RPUSH q a b');
  assert.deepEqual(await worker.run('BRPOP q 0', 'LRANGE q 0 -1'), [['q', 'b'], ['a']]);
  const [statistics] = await worker.run('INFO commandstats');
  assert.match(statistics as string, /cmdstat_brpop:calls=1,.*failed_calls=0/);
}

export async function keepsItsPlace(): Promise<void> {
  const { cluster, gateway, worker, producer } = await idleWorker();
  const { sender } = gateway.client;
  const send = sender.send.bind(sender);
  const held: (() => void)[] = [];
  sender.send = (request, options, settle) => {
    if (request.kind === 'redisRead') held.push(() => send(request, options, settle));
    else send(request, options, settle);
  };
  const first = worker.send('BLPOP q 0');
  await cluster.pass(10);
  const second = gateway.connect().send('BLPOP q 0');
  while (gateway.gateway.blockedCount < 1) await cluster.pass(10);
  sender.send = send;
  for (const release of held) release();
  while (gateway.gateway.blockedCount < 2) await cluster.pass(10);
  await producer.run('RPUSH q a b');
  assert.deepEqual((await cluster.until(Promise.all([first, second]))).flat(2), [
    'q',
    'a',
    'q',
    'b',
  ]);
}

export async function survivesAFailover(): Promise<void> {
  const { cluster, worker, producer } = await idleWorker();
  cluster.world.kill(cluster.leader!);
  const reply = worker.send('BLPOP q 0');
  await producer.run('RPUSH q a');
  assert.deepEqual(await cluster.until(reply), [['q', 'a']]);
}

export async function sparesABusyWorker(): Promise<void> {
  const { gateway, worker, producer } = await idleWorker();
  await producer.run('RPUSH q a b c d');
  await worker.run('BLPOP q 0', 'BLPOP q 0');
  gateway.requests.length = 0;
  await worker.run('BLPOP q 0', 'BLPOP q 0');
  assert.ok(!gateway.requests.some(({ kind }) => kind === 'redisRead'));
}
