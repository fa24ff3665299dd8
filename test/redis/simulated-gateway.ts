/**
 * The gateway's command engine and the real client on a simulated cluster of three nodes, in virtual
 * time. The simulator checks its invariants on everything that the commands put into the log.
 */

import { setImmediate } from 'node:timers/promises';

import { CallbackClient } from '../../src/core/client/callback-client.js';
import { Client, type Request, type Sender } from '../../src/core/client/client.js';
import type { OmnikvError } from '../../src/core/errors.js';
import { OK, type Reply } from '../../src/core/keyspace/model/reply.js';
import type {
  Arguments,
  Connection,
  ConnectionCommand,
} from '../../src/core/redis/model/connection.js';
import type { ClusterPorts } from '../../src/core/redis/pipeline/cluster.js';
import { Engine } from '../../src/core/redis/pipeline/engine.js';
import type { Pipeline } from '../../src/core/redis/pipeline/pipeline.js';
import { Life } from '../../src/core/simulator/base/life.js';
import { Prng, seededRandom } from '../../src/core/simulator/base/prng.js';
import { World } from '../../src/core/simulator/world.js';
import { calmPlan } from '../simulator/calm-cluster.js';

export interface SimulatedOptions {
  /** The probability that a frame breaks its connection between the gateway and a node. */
  readonly breakProbability?: number;
  readonly sessionLimit?: number;
}

/** A string is split at its spaces. */
export type CommandLine = string | Arguments;

const CONNECTION_COMMANDS: readonly ConnectionCommand<TestConnection>[] = [
  { kind: 'connection', name: 'echo', arity: 2, run: (args) => args[1]! },
  {
    kind: 'connection',
    name: 'auth',
    arity: 2,
    isAllowedBeforeAuth: true,
    run: (_, connection) => {
      connection.isAuthenticated = true;
      return OK;
    },
  },
];

export class SimulatedCluster {
  readonly world: World;
  readonly #prng: Prng;
  #gatewayCount = 0;
  /** Set when a promise may have been settled, so that its callbacks run before time moves on. */
  #hasWoken = false;

  constructor(seed: string, { breakProbability = 0, sessionLimit = 1_024 }: SimulatedOptions = {}) {
    this.#prng = new Prng(seed);
    const plan = calmPlan(this.#prng.split('plan'), 3);
    const files = { segmentBytes: 8 << 20, tailCacheBytes: 16 << 20 };
    this.world = new World({
      plan: {
        ...plan,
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

  startGateway(): SimulatedGateway {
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
    const connector = clientNetwork.connectorFor(id, life);
    const sender = new CallbackClient({
      findNodes: () => clientNetwork.pids,
      connector,
      ports,
      maxSessions: 256,
    });
    return new SimulatedGateway(this, life, sender, ports);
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
    if (this.world.violation !== undefined) throw new Error(JSON.stringify(this.world.violation));
    return false;
  }
}

export class SimulatedGateway {
  readonly client: Client;
  readonly engine: Engine<TestConnection>;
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
  ) {
    this.client = new Client({
      send: (request, options, settle) => {
        this.requests.push(request);
        const error = this.intercept(request);
        if (error === undefined) sender.send(request, options, settle);
        else settle.reject(error);
      },
      close: () => sender.close(),
    });
    const log = (event: string, fields?: object) => void this.warnings.push({ event, ...fields });
    const logger = { info: log, warn: log, error: log };
    this.engine = new Engine({
      client: this.client,
      connectionCommands: CONNECTION_COMMANDS,
      logger,
      ports,
    });
  }

  connect(): TestConnection {
    return new TestConnection(this);
  }
}

export class TestConnection implements Connection {
  isAuthenticated = true;
  isCongested = false;
  /** Why the gateway closed the connection, if it did. */
  abortReason: string | undefined;
  readonly pipeline: Pipeline<TestConnection>;
  readonly #cluster: SimulatedCluster;
  readonly #waiting: ((reply: Reply | undefined) => void)[] = [];

  constructor(gateway: SimulatedGateway) {
    this.#cluster = gateway.cluster;
    this.pipeline = gateway.engine.open(this);
  }

  /** Pipelines the commands without letting time pass. A command that gets no reply gives undefined. */
  send(...commands: readonly CommandLine[]): Promise<(Reply | undefined)[]> {
    const replies = commands.map((command) => {
      this.pipeline.push(typeof command === 'string' ? command.split(' ') : command);
      return new Promise<Reply | undefined>((resolve) => this.#waiting.push(resolve));
    });
    this.pipeline.run();
    return Promise.all(replies);
  }

  /** Pipelines the commands, waits for them, and returns their replies as `plain` values. */
  async run(...commands: readonly CommandLine[]): Promise<unknown[]> {
    return (await this.#cluster.until(this.send(...commands))).map(plain);
  }

  reply(reply: Reply): void {
    this.#waiting.shift()!(reply);
  }

  flush(): void {
    // Replies are not buffered.
  }

  abort(reason: string): void {
    this.abortReason = reason;
    for (const resolve of this.#waiting.splice(0)) resolve(undefined);
  }
}

/** A status becomes `+OK`, an error `-ERR …`, an integer a number, and the null array `*-1`. */
export function plain(reply: Reply | undefined): unknown {
  if (typeof reply === 'bigint') return Number(reply);
  if (typeof reply !== 'object' || reply === null) return reply;
  if (!('kind' in reply)) return reply.map(plain);
  if (reply.kind === 'status') return `+${reply.text}`;
  return reply.kind === 'error' ? `-${reply.text}` : '*-1';
}
