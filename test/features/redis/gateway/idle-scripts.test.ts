/** Scripts that are tried as reads (G56). */

import { expect, it } from 'vitest';

import { Prng } from '../../../../src/lab/simulator/index.ts';
import { SimulatedCluster } from './simulated-gateway.ts';

const POP = "return redis.call('LPOP', KEYS[1])";

/** The worker has run the script so often in vain that its next call is sent as a read. */
async function idleWorker(script: string, seed = 'idle scripts') {
  const cluster = new SimulatedCluster(seed);
  const gateway = cluster.startGateway();
  const [worker, producer] = [gateway.connect(), gateway.connect()];
  const call = ['EVAL', script, '1', 'q'];
  const poll = async () => (await worker.run(call))[0];
  for (let count = 0; count < 8; count++) await poll();
  const readCount = () => gateway.requests.filter(({ kind }) => kind === 'redisRead').length;
  return { cluster, worker, producer, call, poll, readCount };
}

it('a script that keeps finding nothing writes no log entry', async () => {
  const { cluster, poll } = await idleWorker(POP);
  const { consensus } = cluster.world.node(cluster.leader!);
  const before = consensus.getAcceptedIdx();
  for (let count = 0; count < 10; count++) await poll();
  expect(consensus.getAcceptedIdx()).toBe(before);
});

it('a script that finds work after all does it once, and counts as one call', async () => {
  const { producer, poll, readCount } = await idleWorker(POP);
  await producer.run('RPUSH q a b', 'CONFIG RESETSTAT');
  const before = readCount();
  expect(await poll()).toBe('a');
  expect(readCount()).toBe(before + 1);
  const [left, statistics] = await producer.run('LRANGE q 0 -1', 'INFO commandstats');
  expect(left).toEqual(['b']);
  expect(statistics).toMatch(/cmdstat_lpop:calls=1,/);
});

it('a script that writes and returns nothing is tried as a read only once', async () => {
  const { producer, poll, readCount } = await idleWorker("redis.call('INCR', KEYS[1])");
  const before = readCount();
  for (let count = 0; count < 42; count++) await poll();
  expect(readCount()).toBe(before);
  expect(await producer.run('GET q')).toEqual(['50']);
});

it('a script behind the write of another client is no read, which could overtake it', async () => {
  const { cluster, worker, producer, call, readCount } = await idleWorker(POP);
  const before = readCount();
  const replies = [producer.send('RPUSH q a'), worker.send(call)];
  expect((await cluster.until(Promise.all(replies))).flat()).toEqual([1, 'a']);
  expect(readCount()).toBe(before);
});

it.each([1, 2, 3])(
  'a poll gets each acknowledged job once, through failovers: seed %i',
  async (seed) => {
    const prng = new Prng(`polls ${seed}`);
    const { cluster, poll, readCount } = await idleWorker(POP, `polls ${seed}`);
    const producer = cluster.startGateway().connect();
    const nothing = await poll();
    const before = readCount();
    for (let job = 0; job < 6; job++) {
      for (let count = prng.int(0, 30); count > 0; count--) expect(await poll()).toBe(nothing);
      await producer.run(`RPUSH q ${job}`);
      const victim = prng.chance(0.5) ? cluster.leader : undefined;
      if (victim !== undefined) cluster.world.kill(victim);
      expect(await poll()).toBe(String(job));
      if (victim !== undefined) cluster.world.start(victim);
    }
    expect(readCount()).toBeGreaterThan(before);
  },
);
