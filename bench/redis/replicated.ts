/** The two replicated systems that speak the Redis protocol, with faults for their leader. */

import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runOmnikv, statusOf, type StatusOfNode } from '../omnikv/omnikv-system.ts';
import { missingFor } from '../peers/missing.ts';
import { freePorts } from '../ports.ts';
import { startProcess, stopAll, untilReady } from '../processes.ts';
import { infoField, withRedis, type HostAndPort, type RedisAddress } from './ioredis.ts';
import { Relay } from './relay.ts';

export interface Replicated {
  readonly address: RedisAddress;
  /** Silently drops the traffic between the leader and all other servers. Clients still reach it. */
  cutOffLeader(): Promise<void>;
  /** Sends SIGKILL to the leader, or to the server that is cut off, and resolves at once. */
  killLeader(): Promise<void>;
  /** Ends a cut, restarts the killed server, and waits until the system can survive a kill. */
  repair(): Promise<void>;
  stop(): Promise<void>;
}

export interface ReplicatedSystem {
  readonly name: string;
  /** Says which program is missing, and how to install it. */
  missing(): string | undefined;
  readonly start: (directory: string) => Promise<Replicated>;
}

const HOST = '127.0.0.1';
const MASTER_NAME = 'main';
/** Sentinel's default is 30 s, and its documentation's examples use 5 s. */
const DOWN_AFTER_MS = 1_000;
/** Sentinel pauses for 30 s if it finds that its process was delayed. */
const REPAIR_TIMEOUT_MS = 120_000;

export const omnikvWithGateway: ReplicatedSystem = {
  name: 'omnikv, 3 nodes and the gateway',
  missing: () => undefined,
  async start(directory) {
    await runOmnikv(directory, 'init', '--redis');
    const started = await runOmnikv(directory, 'start', '--json');
    let cutOff: StatusOfNode | undefined;
    return {
      address: { path: (JSON.parse(started) as { redis: { socket: string } }).redis.socket },
      async cutOffLeader() {
        cutOff = await leaderOf(directory);
        await runOmnikv(directory, 'cut', `${cutOff.pid}-others`);
      },
      async killLeader() {
        process.kill((cutOff ?? (await leaderOf(directory))).osPid, 'SIGKILL');
      },
      async repair() {
        if (cutOff !== undefined) await runOmnikv(directory, 'heal');
        cutOff = undefined;
        await runOmnikv(directory, 'recover');
      },
      stop: async () => void (await runOmnikv(directory, 'stop')),
    };
  },
};

/** The Unix socket of a gateway that `omnikvWithGateway` has started. */
export function socketOf({ address }: Replicated): string {
  return (address as { readonly path: string }).path;
}

async function leaderOf(directory: string): Promise<StatusOfNode> {
  let leader: StatusOfNode | undefined;
  await untilReady('a leader', async () => {
    leader = (await statusOf(directory)).find(({ role }) => role === 'leader');
    return leader !== undefined;
  });
  return leader!;
}

function sentinelSystem(settings: readonly string[]): ReplicatedSystem {
  const summary = [...settings, `down-after ${DOWN_AFTER_MS} ms`].join(', ');
  return {
    name: `Redis, 3 servers and 3 Sentinels (${summary})`,
    missing: () => missingFor({ program: 'redis-sentinel', debianPackage: 'redis-sentinel' }),
    async start(directory) {
      const system = new SentinelSystem(directory, settings, await freePorts(9));
      try {
        await system.start();
      } catch (error) {
        await system.stop();
        throw error;
      }
      return system;
    },
  };
}

export const redisWithSentinel = sentinelSystem(['appendfsync always']);

/**
 * With Redis's strictest settings against a partition, a primary rejects writes once no replica has
 * answered for over a second. A failover takes longer, because the new primary needs a replica too.
 */
export const strictRedisWithSentinel = sentinelSystem([
  'appendfsync always',
  'min-replicas-to-write 1',
  'min-replicas-max-lag 1',
]);

/**
 * Replicas and Sentinels reach each server through a relay, so they know the server by the relay's
 * port, as does this class. Clients translate that port, and connect to the server directly.
 */
class SentinelSystem implements Replicated {
  private readonly directory: string;
  private readonly settings: readonly string[];
  readonly address: RedisAddress;
  readonly #servers = new Map<number, { readonly ownPort: number; readonly relay: Relay }>();
  readonly #sentinelPorts: readonly number[];
  readonly #children = new Map<number, ChildProcess>();
  #masterPort: number;
  #isCut = false;
  #killed: Promise<unknown> = Promise.resolve();

  constructor(directory: string, settings: readonly string[], ports: readonly number[]) {
    this.directory = directory;
    this.settings = settings;
    const natMap: Record<string, HostAndPort> = {};
    for (const [at, port] of ports.slice(0, 3).entries()) {
      const own = { host: HOST, port: ports[3 + at]! };
      this.#servers.set(port, { ownPort: own.port, relay: new Relay(own) });
      natMap[`${HOST}:${port}`] = own;
    }
    this.#sentinelPorts = ports.slice(6);
    const sentinels = this.#sentinelPorts.map((port) => ({ host: HOST, port }));
    this.address = { name: MASTER_NAME, sentinels, natMap };
    this.#masterPort = ports[0]!;
  }

  async start(): Promise<void> {
    for (const [port, { relay }] of this.#servers) {
      await relay.listen({ host: HOST, port });
      this.#startServer(port);
    }
    await this.#awaitReplicas();
    for (const port of this.#sentinelPorts) {
      this.#spawn('redis-sentinel', port, [
        `port ${port}`,
        `sentinel monitor ${MASTER_NAME} ${HOST} ${this.#masterPort} 2`,
        `sentinel down-after-milliseconds ${MASTER_NAME} ${DOWN_AFTER_MS}`,
        `sentinel failover-timeout ${MASTER_NAME} 3000`,
        `sentinel parallel-syncs ${MASTER_NAME} 2`,
      ]);
    }
    await this.#awaitSentinels();
  }

  async cutOffLeader(): Promise<void> {
    await this.#awaitSentinels();
    this.#servers.get(this.#masterPort)!.relay.cut();
    this.#isCut = true;
  }

  async killLeader(): Promise<void> {
    if (!this.#isCut) await this.#awaitSentinels();
    const child = this.#children.get(this.#masterPort)!;
    this.#killed = once(child, 'exit');
    child.kill('SIGKILL');
  }

  async repair(): Promise<void> {
    const killedPort = this.#masterPort;
    await this.#killed;
    const hasMoved = async () => ![killedPort, undefined].includes(await this.#agreedMaster());
    await untilReady('a new master', hasMoved, REPAIR_TIMEOUT_MS);
    this.#servers.get(killedPort)!.relay.heal();
    this.#isCut = false;
    this.#startServer(killedPort);
    await this.#awaitReplicas();
    await this.#awaitSentinels();
  }

  async stop(): Promise<void> {
    await stopAll([...this.#children.values()]);
    for (const { relay } of this.#servers.values()) relay.close();
  }

  #startServer(port: number): void {
    const settings = [
      `port ${this.#servers.get(port)!.ownPort}`,
      `replica-announce-port ${port}`,
      'appendonly yes',
      ...this.settings,
      'save ""',
      'repl-diskless-sync-delay 0',
    ];
    if (port !== this.#masterPort) settings.push(`replicaof ${HOST} ${this.#masterPort}`);
    this.#spawn('redis-server', port, settings);
  }

  #spawn(program: string, port: number, settings: readonly string[]): void {
    const home = join(this.directory, String(port));
    const path = join(home, 'redis.conf');
    mkdirSync(home, { recursive: true });
    writeFileSync(path, [`bind ${HOST}`, `dir "${home}"`, ...settings, ''].join('\n'));
    this.#children.set(port, startProcess(program, [path], join(home, 'log')));
  }

  async #awaitReplicas(): Promise<void> {
    for (const { ownPort: port } of this.#servers.values()) {
      await withRedis({ host: HOST, port }, async (client) => {
        const isReady = async () =>
          (await infoField(client, 'role')) === 'master' ||
          (await infoField(client, 'master_link_status')) === 'up';
        await untilReady(`the server on port ${port}`, isReady, REPAIR_TIMEOUT_MS);
      });
    }
  }

  /** Waits until every Sentinel knows the other two, and sees three healthy servers. */
  async #awaitSentinels(): Promise<void> {
    const isReady = async () => {
      const reports = await Promise.all(
        ['MASTERS', 'REPLICAS', 'SENTINELS'].map((what) => this.#askSentinels(what)),
      );
      const flags = reports.flat(2).map((server) => server.get('flags') ?? '');
      const healthy = flags.filter((text) => ['master', 'slave', 'sentinel'].includes(text));
      return (
        healthy.length === 5 * this.#sentinelPorts.length &&
        (await this.#agreedMaster()) !== undefined
      );
    };
    await untilReady('the Sentinels', isReady, REPAIR_TIMEOUT_MS);
  }

  /** Also remembers the port. Returns undefined while the Sentinels disagree. */
  async #agreedMaster(): Promise<number | undefined> {
    const masters = (await this.#askSentinels('MASTERS')).flat();
    const [port, ...others] = new Set(masters.map((master) => Number(master.get('port'))));
    if (port === undefined || others.length > 0) return undefined;
    return (this.#masterPort = port);
  }

  /** Returns the servers that each Sentinel lists. */
  async #askSentinels(what: string): Promise<Map<string, string>[][]> {
    const args = what === 'MASTERS' ? [what] : [what, MASTER_NAME];
    const ask = (port: number) =>
      withRedis({ host: HOST, port }, async (client) => {
        return ((await client.call('SENTINEL', ...args)) as string[][]).map(fieldsOf);
      });
    return await Promise.all(this.#sentinelPorts.map(ask));
  }
}

function fieldsOf(words: readonly string[]): Map<string, string> {
  return new Map(
    words.flatMap((word, at) => (at % 2 === 0 ? [[word, words[at + 1]!] as const] : [])),
  );
}
