/** What the simulated Redis clients share: their time, their gateways and the record of their calls. */

import type { Life } from '../../simulator/base/life.ts';
import type { GatewayPlan } from '../../simulator/base/plan.ts';
import type { Prng } from '../../simulator/base/prng.ts';
import type { World } from '../../simulator/world.ts';
import type { EventLoop } from '../process/event-loop.ts';
import type { GatewayFleet } from '../process/gateway-fleet.ts';
import type { ObservedGateway } from '../process/observed-gateway.ts';
import { Connection, type Call } from '../process/connection.ts';
import type { CommandLine } from '../process/resp.ts';

const RECONNECT_MS = 20;

export class Application {
  readonly loop: EventLoop;
  readonly fleet: GatewayFleet;
  readonly plan: GatewayPlan;
  readonly prng: Prng;
  readonly connections: Connection[] = [];
  /** The clients finish what they have begun, and begin nothing else. */
  isStopping = false;
  readonly life: Life;
  #runningCount = 0;
  #idCount = 0;

  constructor(loop: EventLoop, fleet: GatewayFleet, plan: GatewayPlan, prng: Prng) {
    this.loop = loop;
    this.fleet = fleet;
    this.plan = plan;
    this.prng = prng;
    this.life = loop.startLife();
  }

  get world(): World {
    return this.loop.world;
  }

  /** Whether every client of `repeat` has ended. */
  get isDone(): boolean {
    return this.#runningCount === 0;
  }

  /** Returns a number that no other job, message or transfer has. */
  nextId(): number {
    return ++this.#idCount;
  }

  /** Runs a client, which repeats `step` with pauses until the application stops. */
  repeat(name: string, step: (client: RedisClient) => Promise<void>): void {
    void this.#repeat(new RedisClient(name, this), step);
  }

  async #repeat(client: RedisClient, step: (client: RedisClient) => Promise<void>): Promise<void> {
    this.#runningCount++;
    while (!this.isStopping) {
      await step(client);
      await client.think();
    }
    this.#runningCount--;
  }
}

export class RedisClient {
  readonly prng: Prng;
  readonly #name: string;
  readonly #application: Application;
  #connection: Connection | undefined;

  constructor(name: string, application: Application) {
    this.prng = application.prng.split(name);
    this.#name = name;
    this.#application = application;
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.#application.life.after(delayMs, resolve));
  }

  /** Some pauses are very short, because most races need commands that follow each other closely. */
  think(): Promise<void> {
    const { thinkMs } = this.#application.plan;
    return this.sleep(this.prng.exponential(this.prng.chance(0.3) ? 0.5 : thinkMs));
  }

  /** Returns the client's main connection, which it opens again if that has ended. */
  async connect(): Promise<Connection> {
    const { fleet } = this.#application;
    while (this.#connection?.isOpen !== true) {
      if (fleet.accepting.length === 0) await this.sleep(RECONNECT_MS);
      else this.#connection = this.open(this.prng.pick(fleet.accepting));
    }
    return this.#connection;
  }

  /** Opens a further connection. */
  open(process: ObservedGateway): Connection {
    const { connections, loop, plan } = this.#application;
    const connection = new Connection(`${this.#name}.${connections.length}`, process, loop);
    connections.push(connection);
    if (process.life.isDead) connection.close();
    if (this.prng.chance(0.3)) connection.send('HELLO 3');
    if (plan.db !== 0) connection.send(`SELECT ${plan.db}`);
    return connection;
  }

  /** Pipelines commands on the main connection. The client may leave before it has the replies. */
  async send(...lines: readonly CommandLine[]): Promise<Call[]> {
    const connection = await this.connect();
    const calls = connection.send(...lines);
    this.mayLeave(connection);
    return calls;
  }

  mayLeave(connection: Connection): void {
    const { life, plan, isStopping } = this.#application;
    if (isStopping || !this.prng.chance(plan.leaveShare)) return;
    life.after(this.prng.exponential(this.prng.pick([1, 20, 700])), () => connection.close());
  }
}
