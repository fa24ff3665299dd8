/**
 * The gateway and the real client on a simulated cluster, in virtual
 * time. The simulator checks its invariants on everything that the commands put into the log.
 */

import assert from 'node:assert/strict';

import type { Client, Request } from '../../../../src/core/client/client.ts';
import type { SnapshotDistances } from '../../../../src/core/node/replica/snapshot/snapshotter.ts';
import { createUser } from '../../../../src/features/redis/client/passwords.ts';
import type { OmnikvError } from '../../../../src/core/base/errors.ts';
import type { FlexibleQuorum } from '../../../../src/core/base/membership.ts';
import type { UserOffer } from '../../../../src/core/store/kv/model/access.ts';
import {
  argumentsOf,
  encodeArguments,
  ReplyParser,
  type CommandLine,
} from '../../../../src/lab/gateway-simulator/process/resp.ts';
import { EventLoop } from '../../../../src/lab/gateway-simulator/process/event-loop.ts';
import {
  readyLeaderOf,
  startGatewayProcess,
  type GatewayProcessOptions,
} from '../../../../src/lab/gateway-simulator/process/gateway-process.ts';
import type { Gateway } from '../../../../src/features/redis/gateway/gateway/gateway.ts';
import type { MemoryLimits } from '../../../../src/features/redis/gateway/model/memory-limits.ts';
import type { Life } from '../../../../src/lab/simulator/base/life.ts';
import { Prng } from '../../../../src/lab/simulator/base/prng.ts';
import { World } from '../../../../src/lab/simulator/world.ts';
import type { ClientRequestBody } from '../../../../src/core/store/wire/client-messages.ts';
import { calmPlan } from '../../../lab/simulator/calm-cluster.ts';
import { TestSocket } from './gateway-harness.ts';

export type { CommandLine };

export interface SimulatedOptions {
  /** Default: 3. */
  readonly nodeCount?: number;
  readonly flexibleQuorum?: FlexibleQuorum;
  /** The probability that a frame breaks its connection between the gateway and a node. */
  readonly breakProbability?: number;
  readonly sessionLimit?: number;
  /**
   * Each removal of a segment causes an audit, which scans a whole segment. Small segments are
   * therefore faster, unless a test writes megabytes.
   */
  readonly segmentBytes?: number;
  readonly snapshots?: SnapshotDistances;
}

export class SimulatedCluster {
  readonly world: World;
  readonly #prng: Prng;
  readonly #loop: EventLoop;
  #gatewayCount = 0;

  constructor(seed: string, options: SimulatedOptions = {}) {
    const { breakProbability = 0, sessionLimit = 1_024, segmentBytes = 256 << 10 } = options;
    this.#prng = new Prng(seed);
    const plan = calmPlan(this.#prng.split('plan'), options.nodeCount ?? 3);
    const { snapshots = plan.cluster.snapshots } = options;
    const files = { snapshots, segmentBytes, tailCacheBytes: 16 << 20 };
    this.world = new World({
      plan: {
        ...plan,
        cluster: {
          ...plan.cluster,
          ...files,
          sessionLimit,
          flexibleQuorum: options.flexibleQuorum,
        },
        clients: { ...plan.clients, count: 0, breakProbability },
      },
      prng: this.#prng,
      onExit: () => undefined,
    });
    this.#loop = new EventLoop(this.world);
    for (const pid of this.world.pids) this.world.start(pid);
    this.world.run(5_000_000, () => this.leader !== undefined);
  }

  get leader(): number | undefined {
    return readyLeaderOf(this.world);
  }

  startGateway(
    limits: Partial<MemoryLimits> = {},
    options: Pick<GatewayProcessOptions, 'clusterMode' | 'crowdPolicy' | 'clientIdBase'> = {},
  ): SimulatedGateway {
    const id = ++this.#gatewayCount;
    const prng = this.#prng.split(`gateway ${id}`);
    return new SimulatedGateway(this, this.#loop.startLife(), { id, prng, limits, ...options });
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
    if (await this.#loop.run(limitMs, isReached)) return true;
    if (this.world.violation !== undefined) throw new Error(this.world.violation.message);
    return false;
  }
}

export class SimulatedGateway {
  readonly cluster: SimulatedCluster;
  /** The gateway's process, which a test can stop and resume. */
  readonly life: Life;
  readonly client: Client;
  readonly gateway: Gateway;
  /** Every request to the cluster, without its retries. */
  readonly requests: Request[] = [];
  /** Every request that was sent to a node, with its retries. */
  readonly attempts: ClientRequestBody[] = [];
  readonly warnings: unknown[] = [];
  /** A request for which this returns an error fails with it, and is not sent. */
  intercept: (request: Request) => OmnikvError | undefined = () => undefined;

  constructor(
    cluster: SimulatedCluster,
    life: Life,
    options: Pick<
      GatewayProcessOptions,
      'id' | 'prng' | 'limits' | 'clusterMode' | 'crowdPolicy' | 'clientIdBase'
    >,
  ) {
    this.cluster = cluster;
    this.life = life;
    const { client, gateway } = startGatewayProcess({
      ...options,
      world: cluster.world,
      life,
      onRequest: (request) => {
        this.requests.push(request);
        return this.intercept(request);
      },
      onAttempt: (body) => this.attempts.push(body),
      onLog: (event, fields) => this.warnings.push({ event, ...fields }),
    });
    this.client = client;
    this.gateway = gateway;
  }

  /** With a host, the connection is one to the TCP port, and needs a password. */
  connect(host?: string): TestConnection {
    return new TestConnection(this, host);
  }

  /** Returns the AUTH command of the new user, which is a writer of everything by default. */
  async addUser(name: string, rights: Partial<UserOffer> = {}): Promise<string> {
    const user = { name, role: 'writer', prefix: '', db: undefined, ...rights } as const;
    if (user.prefixes !== undefined)
      await this.cluster.until(this.client.send({ kind: 'finishUpgrade', level: 8 }));
    return `AUTH ${name} ${await this.cluster.until(createUser(this.client, user))}`;
  }

  async logIn(auth: string): Promise<TestConnection> {
    const connection = this.connect('app');
    assert.deepEqual(await connection.run(auth), ['+OK']);
    return connection;
  }
}

/** A Redis client. `ReplyParser` says how it represents the replies. */
export class TestConnection {
  /** The messages of subscriptions and of client tracking, as arrays. */
  readonly messages: unknown[][] = [];
  readonly socket = new TestSocket(() => this.#parse());
  isClosed = false;
  readonly #cluster: SimulatedCluster;
  readonly #waiting: ((reply: unknown) => void)[] = [];
  #answeredCount = 0;
  readonly #parser = new ReplyParser({
    onReply: (reply) => this.#waiting[this.#answeredCount++]!(reply),
    onMessage: (message) => this.messages.push(message),
  });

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
    const lines = commands.map(argumentsOf);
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
    this.socket.received = this.#parser.parse(this.socket.received);
  }
}
