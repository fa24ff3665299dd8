/** Replicas in virtual time whose hosts have clocks, and keep an anchor of the leader's clock. */

import type { Operation } from '../../../../src/core/store/kv/operations/index.ts';
import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import type { HostTime } from '../../../../src/core/base/platform/ports/index.ts';
import type { ReplicaOptions } from '../../../../src/core/node/replica/replica-options.ts';
import type { SnapshotDistances } from '../../../../src/core/node/replica/snapshot/snapshotter.ts';
import type { ClockAnchor } from '../../../../src/core/node/replica/time/clock-file.ts';
import type {
  ClientRequestBody,
  ServerReplyBody,
} from '../../../../src/core/store/wire/client-messages.ts';
import { ReplicaWorld, type ReplicaNode } from '../../../support/replica-world.ts';

export const DAY_MS = 86_400_000;

class Host {
  anchor: ClockAnchor | undefined;
  saveCount = 0;
  /** If false, background writes of the anchor are lost, as in a power cut. */
  keepsWrites = true;
  wallOffsetMs = 1_700_000_000_000;
  bootCount = 0;
  bootedAtMs = 0;
  /** By how much the monotonic clock is ahead. It falls behind while the host is suspended. */
  aheadMs = 0;
}

export interface DowntimeOptions {
  readonly nodeCount?: number;
  readonly distances?: SnapshotDistances;
  readonly hasRedis?: boolean;
}

export class DowntimeWorld {
  readonly world: ReplicaWorld;
  readonly #hosts = new Map<number, Host>();

  constructor({ nodeCount = 3, distances, hasRedis = true }: DowntimeOptions = {}) {
    this.world = new ReplicaWorld(nodeCount, distances, {}, (pid, scheduler) => ({
      ...this.#optionsOf(pid, scheduler),
      ...(!hasRedis && { redis: undefined }),
    }));
    this.write({ kind: 'setQuota', quotaBytes: undefined });
  }

  get nowMs(): number {
    return this.world.scheduler.nowMs();
  }

  get pids(): readonly number[] {
    return this.world.nodes.map(({ pid }) => pid);
  }

  host(pid: number): Host {
    if (!this.#hosts.has(pid)) this.#hosts.set(pid, new Host());
    return this.#hosts.get(pid)!;
  }

  write(operation: Operation): ServerReplyBody {
    return this.#first((node) => node.write(operation));
  }

  ask(body: ClientRequestBody): ServerReplyBody {
    return this.#first((node) => node.ask(body));
  }

  put(key: string, ttlMs: number): void {
    this.write(expiring(key, ttlMs));
  }

  /** Returns the ticket. */
  acquire(name: string, ttlMs: number): number {
    const body = this.write({ kind: 'acquire', name, limit: 1, ttlMs, label: '', waits: false });
    const reply = body.kind === 'executed' && body.reply.kind === 'executed' && body.reply.reply;
    if (reply === false || reply.kind !== 'held') throw new Error(`${name} is not free`);
    return reply.ticket;
  }

  isHeld(ticket: number): boolean {
    return this.world.elect().stateMachine.store.stateOfTicket(ticket).kind === 'held';
  }

  /** The time that a key has left, or undefined if it is gone, by the first possible read. */
  leftMs(key: string): number | undefined {
    const consistency = 'linearizable';
    const body = this.ask({ kind: 'getMany', keys: [key], consistency, omitsValues: true });
    if (!('found' in body) || !Array.isArray(body.found)) throw new Error(body.kind);
    return (body.found as readonly ({ readonly ttlMs?: number } | undefined)[])[0]?.ttlMs;
  }

  /** Lets time pass in which the nodes that are up get their ticks. */
  run(ms: number): void {
    this.world.ticks(ms / 10);
  }

  /** Stops the nodes, lets the time pass, and starts them again. */
  outage(
    ms: number,
    { reboots = false, pids = this.pids, meanwhile = (): void => undefined } = {},
  ): void {
    for (const pid of this.pids) if (!this.world.node(pid).isDown) this.world.crash(pid);
    this.world.scheduler.advance(ms);
    for (const pid of reboots ? this.pids : []) {
      this.host(pid).bootCount += 1;
      this.host(pid).bootedAtMs = this.nowMs;
    }
    meanwhile();
    for (const pid of pids) this.world.restart(pid);
  }

  /** Stops one leader after another until a bare quorum is left. Returns those and one more node. */
  stopLeaders(): readonly number[] {
    const stopped: number[] = [];
    while (2 * (stopped.length + 1) < this.pids.length) {
      this.run(600);
      stopped.push(this.world.elect().pid);
      this.world.crash(stopped.at(-1)!);
    }
    return [
      ...stopped,
      this.world.followers(this.world.elect()).find(({ isDown }) => !isDown)!.pid,
    ];
  }

  /**
   * Restarts the running nodes after this time. Their reports arrive empty, so no quorum confirms it,
   * and the next leader's clock is behind the readings that they have stored.
   */
  uncountedOutage(ms: number): void {
    const { world } = this;
    const postRelay = world.postRelay.bind(world);
    world.postRelay = (from, to, message) => {
      postRelay(
        from,
        to,
        message.kind === 'clockReport' ? { ...message, reading: undefined } : message,
      );
    };
    this.outage(ms, { pids: this.pids.filter((pid) => !world.node(pid).isDown) });
    world.elect();
    world.tick();
    world.postRelay = postRelay;
  }

  /** Lets the log's clock lose this time, and the running nodes store a reading of the new clock. */
  loseTime(ms: number): void {
    this.uncountedOutage(ms);
    this.run(1_100);
  }

  /** A leader whose clock is 5 % slow starts a TTL long after its last notice, and dies. Returns the key's life. */
  lifeAfterSlowLeader(ttlMs: number): number {
    const { world } = this;
    const leader = world.elect();
    world.relayed.length = 0;
    world.until(() => world.relayed.some(({ message }) => message.kind === 'clockNotice'));
    world.postRelay = () => undefined;
    for (let tick = 0; tick < 40; tick++) {
      this.host(leader.pid).aheadMs -= 0.5;
      world.tick();
    }
    const fromMs = this.nowMs;
    this.put('token', ttlMs);
    world.crash(leader.pid);
    return this.leftMs('token')! + this.nowMs - fromMs;
  }

  /** Freezes a node, whose inputs wait as in its sockets. Returns the function that resumes it. */
  freeze(pid: number): () => void {
    const { replica } = this.world.node(pid);
    const waiting: (() => void)[] = [];
    const inputs = {
      tick: () => undefined,
      linkUp: (peer) => void waiting.push(() => replica.linkUp(peer)),
      linkDown: (peer) => void waiting.push(() => replica.linkDown(peer)),
      handleIncoming: (message) => void waiting.push(() => replica.handleIncoming(message)),
      handleSideMessage: (...args) => void waiting.push(() => replica.handleSideMessage(...args)),
    } satisfies Partial<typeof replica>;
    Object.assign(replica, inputs);
    return () => {
      for (const name of Object.keys(inputs)) Reflect.deleteProperty(replica, name);
      replica.tick();
      this.world.scheduler.runDeferred();
      for (const input of waiting) input();
      this.world.settle();
    };
  }

  /** Suspends these hosts, whose monotonic clocks stand still, while the other nodes run. */
  suspend(ms: number, pids = this.pids): void {
    const resumes = pids.map((pid) => this.freeze(pid));
    if (pids.length < this.pids.length) this.run(ms);
    else this.world.scheduler.advance(ms);
    for (const pid of pids) this.host(pid).aheadMs -= ms;
    for (const resume of resumes) resume();
  }

  /** Crashes all other nodes, and lets the time pass. Returns their ids. */
  outageAround(survivor: number, ms: number): readonly number[] {
    const others = this.pids.filter((pid) => pid !== survivor);
    for (const pid of others) this.world.crash(pid);
    this.world.scheduler.advance(ms);
    return others;
  }

  /** Sends a request to the first node that leads, even before it is ready, and retries it. */
  #first(send: (node: ReplicaNode) => number): ServerReplyBody {
    const { world } = this;
    const leader = (): ReplicaNode | undefined =>
      world.nodes.find(({ isDown, omniPaxos, pid }) => {
        return !isDown && omniPaxos.getCurrentLeader()?.pid === pid;
      });
    for (let attempt = 0; attempt < 200; attempt++) {
      world.until(() => leader() !== undefined);
      const node = leader()!;
      const id = send(node);
      world.until(() => node.replies.has(id));
      const body = node.replies.get(id)!;
      if (body.kind !== 'refused') return body;
      world.tick();
    }
    throw new Error('every attempt was rejected');
  }

  #optionsOf(
    pid: number,
    scheduler: ReplicaWorld['scheduler'],
  ): Partial<Omit<ReplicaOptions, 'stateMachine'>> {
    const host = this.host(pid);
    const hostTime = (): HostTime => {
      const nowMs = scheduler.nowMs();
      const uptimeMs = nowMs - host.bootedAtMs;
      return { wallMs: nowMs + host.wallOffsetMs, bootId: `boot ${host.bootCount}`, uptimeMs };
    };
    const store = {
      load: () => host.anchor,
      hasFailed: false,
      saveNow: (anchor: ClockAnchor) => void (host.anchor = anchor),
      save: (anchor: ClockAnchor) => {
        host.saveCount += 1;
        if (host.keepsWrites) host.anchor = anchor;
      },
    };
    const clock = { nowMs: () => scheduler.nowMs() + host.aheadMs };
    return {
      ports: { clock, scheduler, logger: silentLogger },
      wallMs: () => hostTime().wallMs,
      downtime: { store, hostTime },
    };
  }
}

export function expiring(key: string, ttlMs: number) {
  const value = { kind: 'u64', value: 1n } as const;
  return { kind: 'put', key, value, condition: undefined, ttlMs } as const;
}

export function scanOf(prefix: string, { limit = 100, isReverse = false } = {}): ClientRequestBody {
  const range = { prefix, from: undefined, to: undefined, limit, isReverse, isKeysOnly: false };
  return { kind: 'scan', range, consistency: 'linearizable' };
}
