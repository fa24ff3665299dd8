/** Workers that leave while the leader holds their pops (G102). The bug bank runs these scenarios too. */

import assert from 'node:assert/strict';

import { OmnikvError, UnknownOutcomeError } from '../../../../src/core/base/errors.ts';
import {
  SimulatedCluster,
  type CommandLine,
  type SimulatedGateway,
  type TestConnection,
} from './simulated-gateway.ts';

/** A cluster whose followers a test freezes, so that the leader appends pops but cannot decide them. */
export class Outage {
  readonly cluster = new SimulatedCluster('abandoned pops');
  /** The gateway of the workers. */
  readonly gateway: SimulatedGateway = this.cluster.startGateway();
  /** A client of another gateway. */
  readonly admin = this.cluster.startGateway().connect();

  /** Freezes the followers, and sends each pop on a connection of its own. */
  async begin(pops: readonly CommandLine[], setUp: readonly CommandLine[] = []) {
    const workers = pops.map(() => this.gateway.connect());
    // The gateway needs a session for each of its two batches in flight.
    const warmUps = [this.gateway.connect().send('DEL none')];
    await this.cluster.pass(0.01);
    warmUps.push(this.gateway.connect().send('DEL none'));
    await this.cluster.until(Promise.all(warmUps));
    for (const worker of workers) await worker.run(...setUp);
    this.freeze();
    const replies: Promise<unknown[]>[] = [];
    for (const [at, worker] of workers.entries()) {
      replies.push(worker.send(pops[at]!));
      // The first pop has a batch of its own.
      if (at === 0) await this.cluster.pass(1);
    }
    await this.cluster.pass(1);
    return { workers, replies: Promise.all(replies).then((all) => all.flat()) };
  }

  /** The workers time out after 600 ms and end their input. The outage goes on. */
  async abandon(pops: readonly CommandLine[], setUp: readonly CommandLine[] = []) {
    const begun = await this.begin(pops, setUp);
    await this.cluster.pass(600);
    for (const worker of begun.workers) worker.end();
    await this.cluster.pass(1);
    return begun;
  }

  freeze(): void {
    const { world, leader } = this.cluster;
    for (const pid of world.pids) if (pid !== leader) world.stop(pid);
  }

  async end(): Promise<void> {
    const { world } = this.cluster;
    for (const pid of world.pids) if (world.stateOf(pid) === 'stopped') world.resume(pid);
    await this.cluster.pass(3_000);
  }

  /** Ends the outage while the workers' gateway is paused, and runs commands between the pops and the pushes. */
  async endWith(...commands: readonly CommandLine[]): Promise<unknown[]> {
    this.gateway.life.stop();
    await this.end();
    const replies = await this.admin.run(...commands);
    this.gateway.life.resume();
    await this.cluster.pass(3_000);
    return replies;
  }

  async list(key = 'q', client: TestConnection = this.admin): Promise<unknown> {
    return (await client.run(`LRANGE ${key} 0 -1`))[0];
  }
}

export async function returnsInOrder(): Promise<void> {
  const outage = new Outage();
  await outage.admin.run('RPUSH q a b c d e');
  const { replies } = await outage.abandon(['BRPOP q 2', 'BRPOP q 2', 'BRPOP q 2']);
  assert.deepEqual(await outage.endWith('LRANGE q 0 -1'), [['a', 'b']]);
  assert.deepEqual(await outage.list(), ['a', 'b', 'c', 'd', 'e']);
  assert.deepEqual(await replies, [undefined, undefined, undefined]);
}

export async function returnsForAWokenWorker(): Promise<void> {
  const outage = new Outage();
  const [worker, producer] = [outage.gateway.connect(), outage.gateway.connect()];
  const reply = worker.send('BLPOP q 0');
  await outage.cluster.pass(100);
  outage.freeze();
  void producer.send('RPUSH q a');
  await outage.cluster.pass(10);
  worker.end();
  assert.deepEqual(await outage.endWith('LLEN q'), [0]);
  assert.deepEqual([await reply, await outage.list()], [[undefined], ['a']]);
}

export async function keepsTheDeadline(): Promise<void> {
  const outage = new Outage();
  await outage.admin.run('RPUSH q a b', 'EXPIRE q 100', 'ZADD z 1 a 2 b', 'EXPIREAT z 32000000000');
  const [ofList] = await outage.admin.run('PEXPIRETIME q');
  await outage.abandon(['BLMPOP 0 1 q LEFT COUNT 2', 'BZMPOP 0 1 z MAX COUNT 2']);
  assert.deepEqual(await outage.endWith('EXISTS q z'), [0]);
  const [deadline, ...rest] = await outage.admin.run(
    'PEXPIRETIME q',
    'EXPIRETIME z',
    'LRANGE q 0 -1',
    'ZRANGE z 0 -1 WITHSCORES',
  );
  // A relative TTL is converted with the leader's clock, which rounds to milliseconds.
  assert.ok(Math.abs(Number(deadline) - Number(ofList)) <= 2, `${deadline} is not ${ofList}`);
  assert.deepEqual(rest, [32_000_000_000, ['a', 'b'], ['a', '1', 'b', '2']]);
}

export async function stopsAfterThePush(): Promise<void> {
  const outage = new Outage();
  await outage.admin.run('RPUSH q a');
  const { workers } = await outage.begin(['BLPOP q 0']);
  workers[0]!.socket.stream.destroy();
  await outage.cluster.pass(1);
  const stopped = outage.gateway.gateway.close(5_000).then(() => outage.gateway.life.end());
  // The push must outlast the idle connections, for which the gateway waits anyway.
  outage.gateway.intercept = (request) =>
    request.kind === 'redis' && Buffer.from(request.batch).includes('lpush')
      ? new OmnikvError('OMNIKV_NO_QUORUM', 'injected')
      : undefined;
  await outage.end();
  assert.deepEqual(await outage.list(), []);
  outage.gateway.intercept = () => undefined;
  await outage.cluster.until(stopped);
  assert.deepEqual([await outage.list(), outage.gateway.warnings], [['a'], []]);
}

export async function repeatsNoPushInDoubt(): Promise<void> {
  const outage = new Outage();
  await outage.admin.run('RPUSH q a');
  await outage.abandon(['BLPOP q 0']);
  const { sender } = outage.gateway.client;
  const send = sender.send.bind(sender);
  sender.send = (request, options, settle) => {
    if (request.kind !== 'redis') return send(request, options, settle);
    sender.send = send;
    const resolve = () => settle.reject(new UnknownOutcomeError('the session is gone'));
    send(request, options, { ...settle, resolve });
  };
  await outage.end();
  assert.deepEqual(await outage.list(), ['a']);
  assert.match(JSON.stringify(outage.gateway.warnings), /pop-not-returned/);
}
