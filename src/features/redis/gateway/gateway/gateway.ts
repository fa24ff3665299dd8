/** Serves Redis connections with one client of the cluster. The caller accepts the sockets. */

import { createHash, timingSafeEqual } from 'node:crypto';
import type { Duplex } from 'node:stream';

import type { Client } from '../../../../core/client/index.ts';
import { LOCAL } from '../../../../core/base/audit.ts';
import type { TcpEndpoint } from '../../../../core/base/endpoint.ts';
import { CLOSE_TIMEOUT_MS } from '../../../../core/base/limits.ts';
import { AuditLog } from '../../../../core/base/platform/audit-log.ts';
import type {
  Clock,
  Logger,
  Random,
  Scheduler,
} from '../../../../core/base/platform/ports/index.ts';
import { LogThrottle } from '../../../../core/transport/log-throttle.ts';
import { bytesOfText, type ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { ClientTraffic } from '../../../../core/store/wire/client-traffic.ts';
import type { GatewayOwner, GatewayState } from '../commands/client-state.ts';
import { GatewayAudit } from '../commands/gateway-audit.ts';
import { GuessThrottle } from '../commands/guess-throttle.ts';
import { Monitors } from '../commands/monitors.ts';
import { NamedClients } from '../commands/named-clients.ts';
import { gatewayCommands } from '../commands/table.ts';
import { TuningSettings } from '../commands/tuning-settings.ts';
import { Totals } from '../commands/totals.ts';
import { Discovery } from '../events/discovery.ts';
import { DEFAULT_MEMORY_LIMITS, type MemoryLimits } from '../model/memory-limits.ts';
import type { CrowdPolicy } from '../requests/cluster.ts';
import { Engine } from '../pipeline/engine.ts';
import { SlowCommands } from '../requests/slow-commands.ts';
import { Tracking } from '../tracking/tracking.ts';
import { MemoryBudget } from './memory-budget.ts';
import { GatewayConnection, type ConnectionContext, type Peer } from './gateway-connection.ts';
import { TrafficMeter } from './traffic-meter.ts';
import { Unauthenticated } from './unauthenticated.ts';

/** Rejected clients that have not closed yet must leave the gateway its reserved file descriptors. */
const MAX_REJECTED_SOCKETS = 16;

export interface GatewayOptions {
  readonly client: Client;
  readonly scheduler: Scheduler;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Names the credential of `client` in the audit log. Default: `local`. */
  readonly credential?: string;
  readonly version: string;
  /** Grants the gateway's own rights. Without it, a port serves only the cluster's users. */
  readonly password: string | undefined;
  /** The name by which Sentinel clients ask for the master. Default: `mymaster`. */
  readonly masterName?: string | undefined;
  /** Whether the gateway answers as a node of a Redis Cluster. */
  readonly clusterMode?: boolean | undefined;
  readonly maxConnections: number;
  /** The ids of clients follow this number, which must be far from those of other gateways (G65). */
  readonly clientIdBase?: number;
  readonly memoryLimits?: MemoryLimits | undefined;
  readonly owner?: GatewayOwner | undefined;
  /** Without it, each user always has two batches of writes in flight. */
  readonly crowdPolicy?: CrowdPolicy | undefined;
}

export class Gateway implements GatewayState {
  readonly owner: GatewayOwner | undefined;
  readonly version: string;
  readonly maxConnections: number;
  readonly limits: MemoryLimits;
  readonly clients = new Set<GatewayConnection>();
  readonly totals = new Totals();
  readonly settings = new TuningSettings();
  readonly cluster: GatewayState['cluster'];
  readonly scripts: GatewayState['scripts'];
  readonly sharedScripts: GatewayState['sharedScripts'];
  readonly calls: GatewayState['calls'];
  readonly monitors: Monitors;
  readonly slowCommands: SlowCommands;
  readonly namedClients: NamedClients;
  readonly subscriptions: GatewayState['subscriptions'];
  readonly users: GatewayState['users'];
  readonly tracking: Tracking;
  readonly guesses: GuessThrottle;
  readonly audit: GatewayAudit;
  readonly masterName: string;
  readonly mode: GatewayState['mode'];
  isPassword: GatewayState['isPassword'];
  localPort: TcpEndpoint | undefined;
  discovery: Discovery | undefined;
  port = 0;
  peakUsedBytes = 0;

  readonly #engine: Engine<GatewayConnection>;
  readonly #context: ConnectionContext;
  readonly #clock: Clock;
  readonly #traffic: TrafficMeter;
  readonly #startedAtMs: number;
  readonly #rejected = new Set<Duplex>();
  #lastClientId: number;
  #onEmpty: (() => void) | undefined;

  constructor(options: GatewayOptions) {
    const { client, scheduler, clock, random, logger, password } = options;
    this.owner = options.owner;
    this.version = options.version;
    this.maxConnections = options.maxConnections;
    this.isPassword = password === undefined ? undefined : passwordCheck(password);
    this.limits = options.memoryLimits ?? DEFAULT_MEMORY_LIMITS;
    this.#clock = clock;
    this.#traffic = new TrafficMeter(clock);
    this.#startedAtMs = clock.nowMs();
    const ports = { scheduler, clock, random };
    this.mode = options.clusterMode === true ? 'cluster' : 'standalone';
    const commands = gatewayCommands(this.mode === 'cluster');
    this.#engine = new Engine<GatewayConnection>(
      client,
      ports,
      logger,
      commands,
      this.limits,
      options.crowdPolicy,
    );
    this.cluster = this.#engine.cluster;
    this.scripts = this.#engine.scripts;
    this.sharedScripts = this.#engine.sharedScripts;
    this.calls = this.#engine.calls;
    this.monitors = new Monitors(scheduler);
    this.slowCommands = new SlowCommands(clock, this.batcher);
    this.#lastClientId = options.clientIdBase ?? 0;
    this.namedClients = new NamedClients(ports, this.#engine.batcher);
    this.subscriptions = this.#engine.subscriptions;
    this.users = this.#engine.users;
    this.tracking = new Tracking(this.cluster, this.batcher, this.users, this.limits.trackingBytes);
    this.guesses = new GuessThrottle(ports);
    this.audit = new GatewayAudit(
      new AuditLog(logger, clock, scheduler),
      options.credential ?? LOCAL,
    );
    this.masterName = options.masterName ?? 'mymaster';
    const throttle = new LogThrottle(logger, clock);
    this.#context = {
      gateway: this,
      budget: new MemoryBudget(this.limits, scheduler),
      unauthenticated: new Unauthenticated(scheduler),
      scheduler,
      newClientId: () => ++this.#lastClientId,
      openPipeline: (connection) => this.#engine.open(connection),
      warn: (event, fields) => throttle.warn(event, event, fields),
      onClosed: (connection) => {
        this.clients.delete(connection);
        this.#traffic.noteClosed(connection);
        this.monitors.remove(connection);
        this.namedClients.remove(connection);
        if (this.clients.size === 0) this.#onEmpty?.();
      },
    };
  }

  /** Replaces the password of the user `default`. Clients that have logged in stay connected. */
  setPassword(password: string): void {
    this.isPassword = passwordCheck(password);
  }

  get uptimeMs(): number {
    return this.#clock.nowMs() - this.#startedAtMs;
  }

  get commands(): GatewayState['commands'] {
    return this.#engine.table.commands;
  }

  get batcher(): GatewayState['batcher'] {
    return this.#engine.batcher;
  }

  get tasks(): GatewayState['tasks'] {
    return this.#engine.tasks;
  }

  get blockedCount(): number {
    return this.#engine.waiters.count;
  }

  /** Returns the busiest clients since the previous call. `ownHost` names the host of local ones. */
  measureTraffic(ownHost: string): ClientTraffic[] {
    return this.#traffic.measure(this.clients, ownHost);
  }

  /** Offers this gateway to Sentinel and cluster clients, at the address at which they can reach it. */
  announce(endpoint: TcpEndpoint): void {
    const { masterName, batcher } = this;
    this.discovery ??= new Discovery({
      ...this.cluster.ports,
      batcher,
      quorum: this.#engine.quorum,
      masterName,
      isClusterMode: this.mode === 'cluster',
      endpoint,
      publish: (channel, message) => this.subscriptions.publishLocally(channel, message),
      onIsolated: () => {
        // A client of the Unix socket has no other gateway to go to.
        const remote = [...this.clients].filter(({ needsPassword }) => needsPassword);
        if (remote.length > 0) this.#context.warn('quorum-lost', { closedCount: remote.length });
        for (const connection of remote) connection.abort();
      },
    });
  }

  /** The socket must allow half-open connections, so that a client can end its input early. */
  accept(socket: Duplex, peer: Peer): void {
    this.owner?.onConnection();
    if (this.clients.size >= this.maxConnections && !this.#context.unauthenticated.evict()) {
      this.#context.warn('too-many-clients', { limit: this.maxConnections });
      this.reject(socket, 'ERR max number of clients reached');
    } else this.clients.add(new GatewayConnection(socket, peer, this.#context));
  }

  /**
   * Answers the commands that have been accepted, and resolves when all connections are closed and the
   * elements of abandoned pops are back. Resolves to the number of connections that had to be cut off
   * after `graceMs`.
   */
  async close(graceMs: number): Promise<number> {
    const withdrawn = this.discovery?.close();
    await new Promise<void>((resolve) => {
      const timer = this.#context.scheduler.after(graceMs, resolve);
      this.#onEmpty = () => {
        this.tracking.close();
        void Promise.all([this.#engine.close(), this.namedClients.close(), withdrawn]).then(() => {
          timer.cancel();
          resolve();
        });
      };
      if (this.clients.size === 0) this.#onEmpty();
      for (const connection of this.clients) connection.finish();
    });
    const leftCount = this.clients.size;
    for (const connection of this.clients) connection.destroy();
    this.#engine.abandonedPops.close();
    this.audit.close();
    return leftCount;
  }

  /** Sends the error, and closes the connection without executing any of its commands. */
  reject(socket: Duplex, error: string): void {
    this.totals.rejectedConnections++;
    const timer = this.#context.scheduler.after(CLOSE_TIMEOUT_MS, () => socket.destroy());
    socket
      .on('error', () => socket.destroy())
      .on('close', () => {
        timer.cancel();
        this.#rejected.delete(socket);
      });
    socket.resume().end(`-${error}\r\n`);
    const [oldest] = this.#rejected.add(socket);
    if (this.#rejected.size > MAX_REJECTED_SOCKETS) this.#rejected.delete(oldest!.destroy());
  }
}

/** Comparing digests takes the same time for every candidate of one length. */
function passwordCheck(password: string): (candidate: ByteString) => boolean {
  const digestOf = (bytes: ByteString) => createHash('sha256').update(bytes, 'latin1').digest();
  const expected = digestOf(bytesOfText(password));
  return (candidate) => timingSafeEqual(digestOf(candidate), expected);
}
