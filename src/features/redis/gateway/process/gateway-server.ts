/** A gateway with its listeners, on the real clock and real sockets. */

import { randomInt } from 'node:crypto';
import type { Server, Socket } from 'node:net';

import { Client } from '../../../../core/client/client.ts';
import { ConfirmedReads } from '../../client/confirmed-reads.ts';
import { realPorts } from '../../../../core/client/real-ports.ts';
import type { Cluster } from '../../../../core/cluster/directory/cluster-handle.ts';
import { rereadPassword, type GatewaySettings } from '../../cluster/gateway-settings.ts';
import { formatEndpoint, tcpEndpoint } from '../../../../core/base/endpoint.ts';
import {
  MAX_REDIS_CONNECTIONS,
  RESERVED_FILES,
  SHUTDOWN_GRACE_MS,
} from '../../../../core/base/limits.ts';
import { readVersion } from '../../../../core/base/package-path.ts';
import type { ClusterLayout } from '../../../../core/config/cluster-layout.ts';
import { machine } from '../../../../core/base/platform/machine.ts';
import { HeldMemory } from '../../../../core/base/platform/memory/held-memory.ts';
import { readProcessMemory } from '../../../../core/base/platform/memory/memory-limits.ts';
import { setLateFlags } from '../../../../core/base/platform/memory/start-flags.ts';
import { nodeRandom } from '../../../../core/base/platform/node/node-random.ts';
import { realClock, realScheduler } from '../../../../core/base/platform/node/real-time.ts';
import { nodeSocketFiles } from '../../../../core/base/platform/node/socket-file.ts';
import type { Logger } from '../../../../core/base/platform/ports/index.ts';
import { serveHealth, type HealthServer } from '../../../hosts/port/health-server.ts';
import { LoopbackPort } from '../../../hosts/port/loopback-port.ts';
import type { GatewayOwner } from '../commands/client-state.ts';
import { Gateway } from '../gateway/gateway.ts';
import { ceilingOf, memoryLimitsFor } from '../model/memory-limits.ts';
import { GatewayReporter } from './gateway-reporter.ts';
import { acceptTcp, listenOnSocket } from './listeners.ts';
import { NetworkPort } from './network-port.ts';
import { OpenAccess } from './open-access.ts';
import { clusterSink, fileSink, withTraffic } from './report-sinks.ts';
import { SecretFiles } from './secret-files.ts';

const MAX_HANDSHAKES = 4_096;

export interface GatewayServerOptions extends GatewaySettings {
  /** The server closes the client when it stops. */
  readonly client: Client;
  /** Undefined for a gateway that has no directory. */
  readonly cluster: Cluster | undefined;
  /** Whether all nodes are on this host, as far as `client` knows. */
  readonly isOneHost?: () => boolean;
  /** Names the credential of `client` in the audit log. */
  readonly credential: string;
  readonly logger: Logger;
  /** How often a port without a password checks that there is still no user (N32). */
  readonly userCheckMs?: number | undefined;
  /** Set if the caller has opened `port` already. The server closes it when it stops. */
  readonly loopback?: LoopbackPort | undefined;
  readonly owner?: GatewayOwner | undefined;
}

export class GatewayServer {
  readonly #options: GatewayServerOptions;
  readonly #gateway: Gateway;
  readonly #held: HeldMemory;
  readonly #network: NetworkPort | undefined;
  readonly #openAccess: OpenAccess | undefined;
  readonly #reporter: GatewayReporter;
  #secrets: readonly SecretFiles[] | undefined;
  #password: string | undefined;
  #health: HealthServer | undefined;
  #networkOpened: Promise<void> | undefined;
  #tcp: LoopbackPort | undefined;
  #unix: { readonly server: Server; readonly path: string; readonly identity: unknown } | undefined;

  constructor(options: GatewayServerOptions) {
    this.#options = options;
    this.#password = options.password;
    const { network, cluster, logger } = options;
    const fileCount = machine.openFileLimit() - RESERVED_FILES;
    const handshakeLimit = network?.tls ? Math.min(MAX_HANDSHAKES, Math.ceil(fileCount / 4)) : 0;
    const version = readVersion();
    const memory = readProcessMemory();
    this.#held = new HeldMemory({
      ceilingBytes: () => ceilingOf(memory),
      dataBytes: () => 0,
      usualOverheadBytes: () => ceilingOf(memory) / 2,
    });
    this.#held.start();
    for (const stage of ['loaded', 'busy'] as const) setLateFlags('gateway', stage);
    this.#gateway = new Gateway({
      clientIdBase: randomInt(2 ** 32, 2 ** 46),
      client: new Client(new ConfirmedReads(options.client.sender, realPorts)),
      scheduler: realScheduler,
      clock: realClock,
      random: nodeRandom,
      logger: options.logger,
      credential: options.credential,
      version,
      password: options.password,
      masterName: options.masterName,
      clusterMode: options.clusterMode,
      owner: options.owner,
      crowdPolicy: options.isOneHost && { isOneHost: options.isOneHost },
      maxConnections: Math.min(MAX_REDIS_CONNECTIONS, fileCount - handshakeLimit),
      memoryLimits: memoryLimitsFor(memory),
    });
    this.#reporter = new GatewayReporter({
      client: options.client,
      logger,
      describe: (hasQuorum) => ({ ...this.#describe(hasQuorum), version }),
    });
    if (options.noPassword === true && (options.port ?? network) !== undefined) {
      logger.warn('no-password', {
        risk: 'every user of this machine can read and write all keys',
      });
      this.#openAccess = new OpenAccess(
        this.#gateway,
        options.client,
        logger,
        realScheduler,
        options.userCheckMs,
      );
    }
    if (network === undefined) return;
    this.#gateway.port = network.listen.port;
    this.#network = new NetworkPort({
      network,
      cluster,
      handshakeLimit,
      logger,
      onListening: () => this.#gateway.announce(network.advertise),
      onConnection: (socket) => this.#acceptTcp(socket),
    });
  }

  get port(): number | undefined {
    return this.#tcp && this.#gateway.port;
  }

  /** What a server that takes this one's place must keep, although the settings say otherwise. */
  get currentSettings(): Pick<GatewaySettings, 'port' | 'password'> {
    return { port: this.port ?? this.#options.port, password: this.#password };
  }

  get url(): string | undefined {
    const { network } = this.#options;
    return network && `${network.tls ? 'rediss' : 'redis'}://${formatEndpoint(network.advertise)}`;
  }

  get noPassword(): boolean {
    return this.#openAccess !== undefined && this.#openAccess.isOpen !== false;
  }

  /** False before `listen`, and if the socket's file has been removed or replaced. */
  get hasSocket(): boolean {
    const unix = this.#unix;
    return unix !== undefined && nodeSocketFiles.identityOf(unix.path) === unix.identity;
  }

  /** Starts to listen. A later call replaces the Unix socket, and keeps all connections. */
  async listen(path: string): Promise<void> {
    const { port, http, logger } = this.#options;
    this.#unix?.server.close();
    this.#unix = undefined;
    const server = await listenOnSocket(this.#gateway, path, logger);
    this.#unix = { server, path, identity: nodeSocketFiles.identityOf(path) };
    if (port !== undefined && this.#tcp === undefined) await this.#listenOnLoopback(port);
    if (this.port !== undefined) {
      const loopback = tcpEndpoint('127.0.0.1', this.port);
      if (this.#network === undefined) this.#gateway.announce(loopback);
      else this.#gateway.localPort = loopback;
    }
    await (this.#networkOpened ??= this.#network?.listen());
    this.#secrets ??= this.#watchSecrets();
    if (http !== undefined) this.#health ??= await serveHealth(http, this.#reporter, logger);
    logger.info('listening', { socket: path, port: this.port, url: this.url, osPid: process.pid });
  }

  async #listenOnLoopback(port: number): Promise<void> {
    const { loopback, logger } = this.#options;
    // A client with its default settings has no password, and dials localhost.
    const hasIpv6 = this.#openAccess !== undefined;
    this.#tcp = loopback ?? (await LoopbackPort.open(port, { hasIpv6 }));
    this.#gateway.port = this.#tcp.port;
    this.#tcp.serve((socket) => this.#acceptTcp(socket), logger);
  }

  #acceptTcp(socket: Socket): void {
    if (this.#openAccess === undefined) acceptTcp(this.#gateway, socket);
    else this.#openAccess.accept(socket);
  }

  /** Without this report, the directory's nodes would call a gateway down that has just started. */
  reportStart(directory: ClusterLayout): Promise<void> {
    return this.#reporter.reportStart(fileSink(directory));
  }

  /** Reports every second until `signal` aborts: to the nodes of `directory`, or else to all members. */
  report(signal: AbortSignal, directory?: ClusterLayout): Promise<void> {
    const { client } = this.#options;
    const socket = this.#unix!.path;
    const sink = directory ? fileSink(directory) : clusterSink(client, socket, signal);
    const measure = (ownHost: string) => this.#gateway.measureTraffic(ownHost);
    return this.#reporter.run(withTraffic(sink, { client, socket, signal }, measure), signal);
  }

  #describe(hasQuorum: boolean) {
    const [gateway, network] = [this.#gateway, this.#network];
    const loopbackUrl = this.port === undefined ? undefined : `redis://127.0.0.1:${this.port}`;
    return {
      state: network?.isListening === false ? 'waiting' : hasQuorum ? 'ready' : 'noQuorum',
      url: this.url ?? loopbackUrl,
      clientCount: gateway.clients.size,
      maxClientCount: gateway.maxConnections,
      blockedCount: gateway.blockedCount,
      commandCount: gateway.totals.commands,
      errorCount: gateway.totals.errorReplies - gateway.totals.declinedProbes,
      failedLoginCount: gateway.totals.errorsByCode.get('WRONGPASS') ?? 0,
      rejectedConnectionCount: gateway.totals.rejectedConnections,
      failedHandshakeCount: network?.failedHandshakes ?? 0,
      certificateExpiresAtEpochMs: network?.certificateExpiresAt,
      issuer: network?.issuer,
    } as const;
  }

  /** Reads a supplied certificate and the password file again, without waiting for the next poll. */
  reloadSecrets(): void {
    for (const files of this.#secrets ?? []) files.reload();
  }

  #watchSecrets(): SecretFiles[] {
    const { network, passwordFile, logger, cluster } = this.#options;
    const reach = (path: string): string => cluster?.layout.survivingPath(path) ?? path;
    const common = { scheduler: realScheduler, logger };
    const secrets: SecretFiles[] = [];
    const tls = network?.tls;
    if (tls?.kind === 'files') {
      const paths = () => [reach(tls.certificateFile), reach(tls.keyFile)] as const;
      const load = (): boolean => {
        const [certificateFile, keyFile] = paths();
        return this.#network!.reloadCertificate({ ...tls, certificateFile, keyFile });
      };
      secrets.push(new SecretFiles({ ...common, what: 'certificate', paths, load }));
    }
    if (passwordFile !== undefined) {
      const load = (): boolean => {
        const previous = this.#password;
        this.#password = rereadPassword(reach(passwordFile), network);
        this.#gateway.setPassword(this.#password);
        return this.#password !== previous;
      };
      const paths = () => [reach(passwordFile)];
      secrets.push(new SecretFiles({ ...common, what: 'password', paths, load }));
    }
    return secrets;
  }

  /**
   * Accepts no more connections or commands, and answers the commands that it has accepted.
   * Connections that are still open after `SHUTDOWN_GRACE_MS` are cut off. A gateway that follows a
   * successor cuts them off at once: the old cluster's replies no longer count, and no client can
   * reconnect until this server has closed.
   */
  async close({ isFollowing }: { readonly isFollowing: boolean }): Promise<void> {
    const { client, logger } = this.#options;
    this.#unix?.server.close();
    this.#tcp?.close();
    this.#openAccess?.close();
    this.#network?.close();
    for (const files of this.#secrets ?? []) files.close();
    void this.#health?.close();
    const graceMs = isFollowing ? 0 : SHUTDOWN_GRACE_MS;
    const cutCount = await this.#gateway.close(graceMs);
    client.close();
    this.#held.stop();
    if (cutCount > 0) logger.warn('connections-cut', { count: cutCount, graceMs });
    logger.info('stopped');
  }
}
