/** No write is lost or doubled, and no error is reported for a write that may have happened (G5). */

import { setImmediate } from 'node:timers/promises';

import { expect, test } from 'vitest';

import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { sweep } from '../../../support/sweep.ts';
import { SimulatedCluster, type TestConnection } from './simulated-gateway.ts';

const NO_QUORUM = /^-(?:NOREPLICAS|MASTERDOWN) /;

/** The replies that the clients received. */
class Ledger {
  readonly counts: number[] = [];
  readonly appended: string[] = [];
  transferCount = 0;
  isStopped = false;

  /** Sends pipelines of every kind of write, and checks what one connection can check. */
  async load(connection: TestConnection, prng: Prng): Promise<void> {
    let last = 0;
    for (let round = 0; !this.isStopped; round++) {
      const token = `${prng.seed}#${round};`;
      const commands = prng.pick([
        ['INCR n', 'GET n', 'INCR n'],
        ['INCR n'],
        [['APPEND', 'log', token]],
        ['MULTI', 'DECR from', 'INCR to', 'EXEC'],
        ['MULTI', 'DECR from', 'INCRBYFLOAT to 1', 'EXEC'],
      ]);
      const replies = await connection.send(...commands);
      expect(connection.isClosed).toBe(false);
      for (const [at, reply] of replies.entries()) {
        if (typeof reply === 'string' && reply.startsWith('-')) expect(reply).toMatch(NO_QUORUM);
        else if (commands[at] === 'INCR n') {
          expect(reply).toBeGreaterThan(last);
          this.counts.push((last = reply as number));
        } else if (commands[at] === 'GET n') expect(Number(reply)).toBeGreaterThanOrEqual(last);
        else if (commands[at] === 'EXEC') {
          const [from, to] = reply as [number, number | string];
          expect(from + Number(to)).toBe(0);
          this.transferCount += 1;
        } else if (commands.length === 1) this.appended.push(token);
      }
    }
  }
}

const SEEDS = Array.from({ length: sweep({ part: 1, whole: 60 }) }, (_, at) => at + 1);
const WRITES_PER_ROUND = sweep({ part: 5, whole: 15 });

test.each(SEEDS)(
  'lost replies and crashed leaders neither lose nor double a write (seed %i)',
  async (seed) => {
    const prng = new Prng(`faults ${seed}`);
    const cluster = new SimulatedCluster(prng.seed, { breakProbability: 0.03 });
    const { world } = cluster;
    const gateways = [cluster.startGateway(), cluster.startGateway()];
    const ledger = new Ledger();
    const loads = Promise.all(
      [0, 1, 2, 3, 4, 5].map((at) =>
        ledger.load(gateways[at % 2]!.connect(), new Prng(`${seed}.${at}`)),
      ),
    );
    loads.catch(() => (ledger.isStopped = true));
    for (let round = 0; round < 5; round++) {
      const before = ledger.counts.length;
      while (ledger.counts.length < before + WRITES_PER_ROUND && !ledger.isStopped)
        await cluster.pass(5);
      const leader = cluster.leader ?? 1;
      // In one round, all nodes lose power for longer than the deadline of a command.
      const victims = round === 2 ? world.pids : [leader];
      for (const pid of victims) {
        if (round === 2 || prng.chance(0.5)) world.powerCut(pid);
        else world.kill(pid);
      }
      await cluster.pass(round === 2 ? 12_000 : prng.int(1, 150));
      for (const pid of victims) world.start(pid);
    }
    ledger.isStopped = true;
    await cluster.until(loads);
    world.clientNetwork.mend();

    const [count, from, to, log] = await gateways[0]!
      .connect()
      .run('GET n', 'GET from', 'GET to', 'GET log');
    expect(ledger.counts.toSorted((a, b) => a - b)).toEqual(
      Array.from({ length: Number(count) }, (_, at) => at + 1),
    );
    expect([Number(from), Number(to)]).toEqual([-ledger.transferCount, ledger.transferCount]);
    expect(
      String(log)
        .split(/(?<=;)/)
        .sort(),
    ).toEqual(ledger.appended.sort());
  },
);

/** Sends an INCR, and kills the leader when a follower has the entry but the reply has not left. */
async function loseReply(cluster: SimulatedCluster, connection: TestConnection) {
  const { world } = cluster;
  await connection.run('INCR n');
  const replies = connection.send('INCR n', 'ECHO after');
  await setImmediate();
  const follower = world.node(world.pids.find((pid) => pid !== cluster.leader)!);
  const before = follower.consensus.getAcceptedIdx();
  world.run(Infinity, () => follower.consensus.getAcceptedIdx() > before);
  world.kill(cluster.leader!);
  return { replies };
}

test('a write in doubt waits for the quorum, while a new command fails after 5 s', async () => {
  const cluster = new SimulatedCluster('in doubt');
  const gateway = cluster.startGateway();
  const { replies } = await loseReply(cluster, gateway.connect());
  await cluster.pass(5);
  for (const pid of cluster.world.pids)
    if (cluster.world.node(pid).isAlive) cluster.world.kill(pid);
  expect(await gateway.connect().run('MULTI', 'INCR n', 'EXEC')).toEqual([
    '+OK',
    '+QUEUED',
    '-NOREPLICAS Not enough good replicas to write.',
  ]);
  expect(await gateway.connect().run('GET n')).toEqual([expect.stringMatching(/^-MASTERDOWN /)]);
  await cluster.pass(30_000);
  for (const pid of cluster.world.pids) cluster.world.start(pid);
  expect(await cluster.until(replies)).toEqual([2, 'after']);
  expect(await gateway.connect().run('GET n')).toEqual(['2']);
});

test('a write whose session was evicted gets no reply, and its connection is closed', async () => {
  const cluster = new SimulatedCluster('evicted', { sessionLimit: 1 });
  const gateway = cluster.startGateway();
  const connection = gateway.connect();
  const { replies } = await loseReply(cluster, connection);
  gateway.life.stop();
  await cluster.startGateway().connect().run('SET other 1');
  gateway.life.resume();
  expect(await cluster.until(replies)).toEqual([undefined, undefined]);
  expect(JSON.stringify(gateway.warnings)).toMatch(/not known/);
});

test('a write that a client gave up on is not resent when the cluster is back', async () => {
  const cluster = new SimulatedCluster('gave up');
  const gateway = cluster.startGateway();
  const [patient, impatient] = [gateway.connect(), gateway.connect()];
  await patient.run('SET n 0');
  for (const pid of cluster.world.pids) cluster.world.kill(pid);
  const replies = Promise.all([impatient.send('INCRBY n 10'), patient.send('INCR n')]);
  await cluster.pass(600);
  impatient.end();
  await cluster.pass(1);
  for (const pid of cluster.world.pids) cluster.world.start(pid);
  expect(await cluster.until(replies)).toEqual([[undefined], [1]]);
  expect(await patient.run('GET n')).toEqual(['1']);
});

test.each(SEEDS)(
  'across failovers, each job is popped once and each message arrives once, in order (seed %i)',
  async (seed) => {
    const prng = new Prng(`queue ${seed}`);
    const cluster = new SimulatedCluster(prng.seed, { breakProbability: 0.02 });
    const gateways = [cluster.startGateway(), cluster.startGateway()];
    const subscribers = gateways.map((gateway) => gateway.connect());
    await subscribers[0]!.run('SUBSCRIBE news');
    await subscribers[1]!.run('PSUBSCRIBE n*');
    const [pushed, popped]: [string[], string[]] = [[], []];
    const work = async (worker: TestConnection, timeout: string): Promise<void> => {
      while (!worker.isClosed) {
        const [reply] = await worker.send(`BLPOP other jobs ${timeout}`);
        if (Array.isArray(reply)) popped.push(reply[1] as string);
      }
    };
    // The short timeouts race with the pops.
    for (const [at, timeout] of ['0', '0', '0.02', '0.5'].entries()) {
      void work(gateways[at % 2]!.connect(), timeout);
    }
    const producer = gateways[0]!.connect();
    for (let round = 0; round < 4; round++) {
      const leader = cluster.leader ?? 1;
      for (let at = 0; at < WRITES_PER_ROUND; at++) {
        const job = `${round}.${at}`;
        const sent = producer.send('MULTI', `RPUSH jobs ${job}`, `PUBLISH news ${job}`, 'EXEC');
        await cluster.pass(prng.int(0, 4));
        if (at === 2) cluster.world.kill(leader);
        if (Array.isArray((await cluster.until(sent))[3])) pushed.push(job);
      }
      cluster.world.start(leader);
      await cluster.pass(prng.int(1, 150));
    }
    cluster.world.clientNetwork.mend();
    await cluster.pass(5_000);
    expect(pushed.length).toBeGreaterThan(WRITES_PER_ROUND);
    expect(popped.toSorted()).toEqual(pushed.toSorted());
    for (const { messages } of subscribers) {
      expect(messages.map((message) => message.at(-1))).toEqual(pushed);
    }
    expect(await producer.run('PUBLISH news end')).toEqual([2]);
  },
);
