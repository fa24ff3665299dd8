/** A simulated cluster, and a command's process that a test can hold at each step to inject a fault. */

import assert from 'node:assert/strict';

import { DEFAULT_SNAPSHOT_TIMEOUT_MS } from '../../../../src/core/base/limits.ts';
import { replacementStatusOf } from '../../../../src/core/store/kv/redis/replacement.ts';
import { CallbackClient } from '../../../../src/core/client/callback-client.ts';
import { Client, type Sender } from '../../../../src/core/client/client.ts';
import { EventLoop } from '../../../../src/lab/gateway-simulator/process/event-loop.ts';
import { readyLeaderOf } from '../../../../src/lab/gateway-simulator/process/gateway-process.ts';
import { runWrites, unitOf } from '../../../../src/features/redis/key-readers/index.ts';
import type { Life } from '../../../../src/lab/simulator/base/life.ts';
import { Prng, seededRandom } from '../../../../src/lab/simulator/base/prng.ts';
import { World } from '../../../../src/lab/simulator/world.ts';
import { calmPlan } from '../../../lab/simulator/calm-cluster.ts';

export const FAULTS = ['none', 'leaderCrash', 'newMember', 'snapshot', 'stall', 'outage'] as const;
export type Fault = (typeof FAULTS)[number];

export const DEADLINE_MS = 2_000;

/** The steps are before and after each request is sent, before its reply, and at each call of `step`. */
export class HeldProcess {
  readonly life: Life;
  readonly client: Client;
  #stepsLeft: number;
  #held: (() => void) | undefined;

  constructor(cluster: Cluster, heldStep: number) {
    this.#stepsLeft = heldStep;
    this.life = cluster.loop.startLife();
    this.client = new Client(this.#stepwise(cluster.connect(this.life)));
  }

  get isHeld(): boolean {
    return this.#held !== undefined;
  }

  release(): void {
    this.life.run(this.#held!);
  }

  step(proceed: () => void): void {
    if (this.life.isDead) return;
    if (this.#stepsLeft-- === 0) this.#held = proceed;
    else proceed();
  }

  #stepwise(sender: Sender): Sender {
    return {
      send: (request, options, settle) =>
        this.step(() => {
          sender.send(request, options, {
            resolve: (response) => this.step(() => settle.resolve(response)),
            reject: (error) => settle.reject(error),
          });
          this.step(() => undefined);
        }),
      close: () => sender.close(),
    };
  }
}

/** Three nodes, and an application that pushes numbered jobs. */
export class Cluster {
  readonly prng: Prng;
  readonly loop: EventLoop;
  readonly acknowledged: string[] = [];
  /** The jobs that each replacement has saved. */
  readonly files = new Map<string, string[]>();
  processCount = 0;
  readonly #world: World;
  readonly #application: Client;

  constructor(seed: string) {
    const prng = (this.prng = new Prng(seed));
    const plan = calmPlan(prng.split('plan'), 3);
    const snapshots = { pointBytes: 2_048, keptBytes: 256 };
    this.#world = new World({
      plan: {
        ...plan,
        cluster: { ...plan.cluster, snapshots, sessionLimit: 1_024 },
        clients: { ...plan.clients, count: 0 },
      },
      prng,
      onExit: () => undefined,
    });
    this.loop = new EventLoop(this.#world);
    for (const pid of this.#world.pids) this.#world.start(pid);
    this.#application = new Client(this.connect(this.loop.startLife()));
  }

  /** Throws if the state has only a part of the source. */
  get isReplaced(): boolean {
    const hasList = this.jobsIn(0)[0] === 'source';
    assert.equal(
      this.store.get('marker') !== undefined,
      hasList,
      'only a part of the keys is replaced',
    );
    return hasList;
  }

  get appliedIdx(): number {
    return this.#newestMachine.appliedIdx;
  }

  get status() {
    return replacementStatusOf(this.store.redis);
  }

  jobsIn(db: number): string[] {
    const list = this.store.redis.database(db).get('jobs')?.value;
    return typeof list === 'object' && list.type === 'list' ? [...list.range(0, list.size)] : [];
  }

  connect(life: Life): Sender {
    const id = ++this.processCount;
    const network = this.#world.clientNetwork;
    return new CallbackClient({
      findNodes: () => network.pids,
      connector: network.connectorFor(id, life),
      ports: {
        clock: life,
        scheduler: life,
        random: seededRandom(this.prng.split(`client ${id}`)),
      },
      deadlineMs: DEADLINE_MS,
      maxSessions: 64,
    });
  }

  async push(): Promise<void> {
    const job = `job ${this.acknowledged.length}`;
    await this.write(0, 'RPUSH', 'jobs', job);
    this.acknowledged.push(job);
  }

  /** Calls `release` when the command is to meet the fault, or its result. */
  async disturb(fault: Fault, release: () => void): Promise<void> {
    const world = this.#world;
    if (fault === 'none') await this.push();
    else if (fault === 'newMember') await this.#replaceLeader();
    else if (fault === 'snapshot') await this.#leadAfterSnapshot();
    const victims = fault === 'leaderCrash' ? [await this.#leader()] : world.pids;
    if (fault === 'stall') for (const pid of victims) world.stop(pid);
    else if (fault === 'leaderCrash' || fault === 'outage')
      for (const pid of victims) world.kill(pid);
    release();
    if (fault === 'stall') {
      await this.pass(1.5 * DEADLINE_MS);
      for (const pid of victims) world.resume(pid);
    } else if (fault === 'leaderCrash' || fault === 'outage') {
      await this.pass(fault === 'outage' ? DEFAULT_SNAPSHOT_TIMEOUT_MS + 5 * DEADLINE_MS : 500);
      for (const pid of victims) world.start(pid);
    }
  }

  async pass(durationMs: number): Promise<void> {
    await this.#run(durationMs, () => false);
  }

  async until(isReached: () => boolean, attempt?: () => void): Promise<void> {
    for (let count = 0; count < 1_000; count++) {
      attempt?.();
      if (await this.#run(100, isReached)) return;
    }
    throw new Error(`not reached in 100 s of virtual time: ${String(isReached)}`);
  }

  get store() {
    return this.#newestMachine.store;
  }

  get #newestMachine() {
    const world = this.#world;
    const nodes = world.pids.map((pid) => world.node(pid)).filter(({ isAlive }) => isAlive);
    const machines = nodes.map(({ stateMachine }) => stateMachine);
    return machines.sort((a, b) => b.appliedIdx - a.appliedIdx)[0]!;
  }

  async #run(durationMs: number, isReached: () => boolean): Promise<boolean> {
    const result = await this.loop.run(durationMs, isReached);
    if (this.#world.violation !== undefined) throw new Error(this.#world.violation.message);
    return result;
  }

  async write(db: number, ...command: string[]): Promise<void> {
    let hasEnded = false;
    const options = { deadlineMs: 60_000, isPersistent: true };
    const write = runWrites(this.#application, [unitOf(db, [command])], options);
    write.catch(() => undefined).finally(() => (hasEnded = true));
    await this.until(() => hasEnded);
    assert(!((await write)[0] instanceof Error));
  }

  async #leader(): Promise<number> {
    await this.until(() => readyLeaderOf(this.#world) !== undefined);
    return readyLeaderOf(this.#world)!;
  }

  async #handOverTo(pid: number): Promise<void> {
    const world = this.#world;
    await this.until(
      () => readyLeaderOf(world) === pid,
      () => world.handOver(readyLeaderOf(world) ?? pid, pid),
    );
  }

  /** A new node takes the place of the leader, and leads. The old leader's disk is then gone. */
  async #replaceLeader(): Promise<void> {
    const world = this.#world;
    const old = await this.#leader();
    const pid = world.join();
    world.start(pid);
    const { configurationId: ends, members: oldMembers } = world.inForce;
    const members = [...oldMembers.filter((each) => each !== old), pid];
    await this.until(
      () => world.needed.isReleased(old),
      () => {
        if (world.inForce.configurationId === ends)
          world.reconfigure(old, { ends, members, flexibleQuorum: undefined });
      },
    );
    world.release(old);
    await this.#handOverTo(pid);
  }

  /** A follower misses so much that it fetches the state of the replacement in a snapshot, and then leads. */
  async #leadAfterSnapshot(): Promise<void> {
    const world = this.#world;
    const leader = await this.#leader();
    const pid = world.pids.find((each) => each !== leader)!;
    const knownIdx = world.node(leader).consensus.getAcceptedIdx();
    world.kill(pid);
    const others = world.pids.filter((each) => each !== pid).map((each) => world.node(each));
    while (others.some(({ consensus }) => consensus.getCompactedIdx() <= knownIdx + 2)) {
      await this.write(1, 'SET', 'filler', 'x'.repeat(1_024));
      await this.pass(20);
    }
    world.fetchCounts.delete(pid);
    world.start(pid);
    await this.until(() => world.fetchCounts.has(pid));
    await this.#handOverTo(pid);
  }
}
