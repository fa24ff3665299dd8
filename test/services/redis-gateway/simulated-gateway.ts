/**
 * The gateway and the real client on a simulated cluster of three nodes, in virtual
 * time. The simulator checks its invariants on everything that the commands put into the log.
 */

import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';

import { CallbackClient } from '../../../src/core/runtime/client/callback-client.js';
import { Client, type Request, type Sender } from '../../../src/core/runtime/client/client.js';
import type { Connector } from '../../../src/core/runtime/client/dispatch/connector.js';
import type { SnapshotDistances } from '../../../src/core/runtime/replica/snapshot/snapshotter.js';
import { createUser } from '../../../src/core/management/admin/members/access.js';
import type { OmnikvError } from '../../../src/core/base/errors.js';
import type { Arguments } from '../../../src/core/logic/redis-commands/model/command.js';
import type { UserOffer } from '../../../src/core/logic/kv/model/access.js';
import { Gateway } from '../../../src/core/services/redis-gateway/gateway/gateway.js';
import {
  DEFAULT_MEMORY_LIMITS,
  type MemoryLimits,
} from '../../../src/core/services/redis-gateway/model/memory-limits.js';
import type { ClusterPorts } from '../../../src/core/services/redis-gateway/requests/cluster.js';
import { Life } from '../../../src/core/tools/simulator/base/life.js';
import { Prng, seededRandom } from '../../../src/core/tools/simulator/base/prng.js';
import { World } from '../../../src/core/tools/simulator/world.js';
import type { ClientRequestBody } from '../../../src/core/logic/wire/client-messages.js';
import { calmPlan } from '../../tools/simulator/calm-cluster.js';
import { TestSocket } from './gateway-harness.js';
import { encodeArguments } from './resp-streams.js';

export interface SimulatedOptions {
  /** The probability that a frame breaks its connection between the gateway and a node. */
  readonly breakProbability?: number;
  readonly sessionLimit?: number;
  /** Whether the nodes see the bytes of incomplete frames, which a test with slow links needs. */
  readonly hasBacklogs?: boolean;
  /**
   * Each removal of a segment causes an audit, which scans a whole segment. Small segments are
   * therefore faster, unless a test writes megabytes.
   */
  readonly segmentBytes?: number;
  readonly snapshots?: SnapshotDistances;
}

/** A string is split at its spaces. */
export type CommandLine = string | Arguments;

export class SimulatedCluster {
  readonly world: World;
  readonly #prng: Prng;
  #gatewayCount = 0;
  /** Set when a promise may have been settled, so that its callbacks run before time moves on. */
  #hasWoken = false;

  constructor(seed: string, options: SimulatedOptions = {}) {
    const { breakProbability = 0, sessionLimit = 1_024, segmentBytes = 256 << 10 } = options;
    this.#prng = new Prng(seed);
    const plan = calmPlan(this.#prng.split('plan'), 3);
    const { snapshots = plan.cluster.snapshots } = options;
    const files = { snapshots, segmentBytes, tailCacheBytes: 16 << 20 };
    this.world = new World({
      plan: {
        ...plan,
        hasBacklogs: options.hasBacklogs === true,
        cluster: { ...plan.cluster, ...files, sessionLimit },
        clients: { ...plan.clients, count: 0, breakProbability },
      },
      prng: this.#prng,
      onExit: () => undefined,
    });
    for (const pid of this.world.pids) this.world.start(pid);
    this.world.run(5_000_000, () => this.leader !== undefined);
  }

  get leader(): number | undefined {
    return this.world.pids.find((pid) => {
      const node = this.world.node(pid);
      return node.isAlive && node.consensus.getCurrentLeader()?.isReady === true;
    });
  }

  startGateway(limits: Partial<MemoryLimits> = {}): SimulatedGateway {
    const id = ++this.#gatewayCount;
    const life = new Life({
      queue: this.world.queue,
      clockRate: 1,
      handle: (event) => {
        this.#hasWoken = true;
        event();
      },
    });
    const ports = {
      clock: life,
      scheduler: life,
      random: seededRandom(this.#prng.split(`gateway ${id}`)),
    };
    const { clientNetwork } = this.world;
    const connect = clientNetwork.connectorFor(id, life);
    const attempts: ClientRequestBody[] = [];
    const connector: Connector = (pid, handlers) => {
      const connection = connect(pid, handlers);
      return {
        send: (request) => {
          attempts.push(request.body);
          return connection.send(request);
        },
        close: () => connection.close(),
      };
    };
    const sender = new CallbackClient({
      findNodes: () => clientNetwork.pids,
      connector,
      ports,
      maxSessions: 256,
    });
    return new SimulatedGateway(this, life, sender, ports, attempts, limits);
  }

  /** Lets virtual time pass until the promise has settled. */
  async until<T>(promise: Promise<T>, limitMs = 120_000): Promise<T> {
    const state = { isSettled: false };
    const settle = () => (state.isSettled = true);
    void promise.then(settle, settle);
    if (await this.#run(limitMs, () => state.isSettled)) return promise;
    throw new Error(`the promise did not settle within ${limitMs} ms of virtual time`);
  }

  async pass(durationMs: number): Promise<void> {
    await this.#run(durationMs, () => false);
  }

  async #run(limitMs: number, isReached: () => boolean): Promise<boolean> {
    const untilUs = this.world.queue.nowUs + limitMs * 1_000;
    do {
      await setImmediate();
      if (isReached()) return true;
      this.#hasWoken = false;
    } while (this.world.run(untilUs, () => this.#hasWoken));
    if (this.world.violation !== undefined) throw new Error(this.world.violation.message);
    return false;
  }
}

export class SimulatedGateway {
  readonly client: Client;
  readonly gateway: Gateway;
  /** Every request to the cluster, without its retries. */
  readonly requests: Request[] = [];
  readonly warnings: unknown[] = [];
  /** A request for which this returns an error fails with it, and is not sent. */
  intercept: (request: Request) => OmnikvError | undefined = () => undefined;

  constructor(
    readonly cluster: SimulatedCluster,
    /** The gateway's process, which a test can stop and resume. */
    readonly life: Life,
    sender: Sender,
    ports: ClusterPorts,
    /** Every request that was sent to a node, with its retries. */
    readonly attempts: readonly ClientRequestBody[],
    limits: Partial<MemoryLimits>,
  ) {
    this.client = new Client({
      send: (request, options, settle) => {
        this.requests.push(request);
        const error = this.intercept(request);
        if (error !== undefined) settle.reject(error);
        else if (request.kind !== 'status') sender.send(request, options, settle);
        else {
          // Simulated nodes have no status, of which a gateway needs only this part.
          const json = JSON.stringify({ role: 'leader', isServing: cluster.leader !== undefined });
          settle.resolve({ kind: 'status', json } as never);
        }
      },
      close: () => sender.close(),
    });
    const log = (event: string, fields?: object) => void this.warnings.push({ event, ...fields });
    const logger = { info: log, warn: log, error: log };
    this.gateway = new Gateway({
      ...ports,
      client: this.client,
      logger,
      version: '1.2.3',
      password: undefined,
      maxConnections: 20_000,
      memoryLimits: { ...DEFAULT_MEMORY_LIMITS, ...limits },
    });
  }

  /** With a host, the connection is one to the TCP port, and needs a password. */
  connect(host?: string): TestConnection {
    return new TestConnection(this, host);
  }

  /** Returns the AUTH command of the new user, which is a writer of everything by default. */
  async addUser(name: string, rights: Partial<UserOffer> = {}): Promise<string> {
    const user = { name, role: 'writer', prefix: '', db: undefined, ...rights } as const;
    return `AUTH ${name} ${await this.cluster.until(createUser(this.client, user))}`;
  }

  async logIn(auth: string): Promise<TestConnection> {
    const connection = this.connect('app');
    assert.deepEqual(await connection.run(auth), ['+OK']);
    return connection;
  }
}

/**
 * A Redis client. In its replies, a status is `+OK`, an error `-ERR …`, an integer a number, the null
 * array `*-1`, and every aggregate an array.
 */
export class TestConnection {
  /** The messages of subscriptions and of client tracking, as arrays. */
  readonly messages: unknown[][] = [];
  readonly socket = new TestSocket(() => this.#parse());
  isClosed = false;
  readonly #cluster: SimulatedCluster;
  readonly #waiting: ((reply: unknown) => void)[] = [];
  #answeredCount = 0;
  /** The aggregates that have begun, and how many items each still lacks. */
  readonly #open: { readonly items: unknown[]; left: number }[] = [];

  constructor({ cluster, gateway }: SimulatedGateway, host?: string) {
    this.#cluster = cluster;
    gateway.accept(this.socket.stream, {
      address: `${host ?? 'test'}:0`,
      needsPassword: host !== undefined,
    });
    const onClosed = (): void => {
      this.isClosed = true;
      for (const resolve of this.#waiting.splice(this.#answeredCount)) resolve(undefined);
    };
    this.socket.stream.on('finish', onClosed).on('close', onClosed);
  }

  /** Pipelines the commands without letting time pass. A command that gets no reply gives undefined. */
  send(...commands: readonly CommandLine[]): Promise<unknown[]> {
    const lines = commands.map((line) => (typeof line === 'string' ? line.split(' ') : line));
    const replies = lines.map(() => new Promise((resolve) => this.#waiting.push(resolve)));
    this.socket.send(lines.map((args) => encodeArguments(args)).join(''));
    return Promise.all(replies);
  }

  /** Pipelines the commands, and waits for their replies. */
  run(...commands: readonly CommandLine[]): Promise<unknown[]> {
    return this.#cluster.until(this.send(...commands));
  }

  /** Closes the client's side, as a client does that exits or gives up. */
  end(): void {
    this.socket.stream.push(null);
  }

  #parse(): void {
    const text = this.socket.received;
    let at = 0;
    for (let end; (end = text.indexOf('\r\n', at)) >= 0;) {
      const [type, line] = [text[at]!, text.slice(at + 1, end)];
      const length = Number(line);
      const isBulk = '$='.includes(type) && length >= 0;
      if (isBulk && text.length < end + length + 4) break;
      at = isBulk ? end + length + 4 : end + 2;
      if (isBulk) this.#add(text.slice(end + 2, at - 2));
      else if (type === ':') this.#add(length);
      else if (type === '$' || type === '_') this.#add(null);
      else if (!'*>~%'.includes(type) || length < 0) this.#add(type + line);
      else if (length === 0) this.#add([]);
      else this.#open.push({ items: [], left: type === '%' ? 2 * length : length });
    }
    this.socket.received = text.slice(at);
  }

  #add(value: unknown): void {
    const parent = this.#open.at(-1);
    if (parent !== undefined) {
      parent.items.push(value);
      if (--parent.left === 0) this.#add(this.#open.pop()!.items);
    } else if (
      Array.isArray(value) &&
      /^(?:[ps]?message|invalidate|tracking-redir-broken)$/.test(String(value[0]))
    ) {
      this.messages.push(value);
    } else this.#waiting[this.#answeredCount++]!(value);
  }
}
