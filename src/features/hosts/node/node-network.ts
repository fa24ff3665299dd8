/**
 * The part of a node that other hosts reach: its credentials and its TCP port. A node without
 * `[network] listen` has none of this, and never loads `node:tls`.
 */

import { existsSync } from 'node:fs';

import {
  ensureAuthority,
  ensureNodeCredentials,
  readNodeCredentials,
} from '../certificates/index.ts';
import type { NetworkConfig } from '../../../core/config/network-config.ts';
import { formatEndpoint, parseTcpEndpoint } from '../../../core/base/endpoint.ts';
import { reasonOf } from '../../../core/base/errors.ts';
import type { Credentials } from '../../../core/transport/credentials.ts';
import type { Identity } from '../../../core/base/identity.ts';
import { LastReason } from '../../../core/base/last-reason.ts';
import { CREDENTIALS_CHECK_MS, SUCCESSOR_CALL_TIMEOUT_MS } from '../../../core/base/limits.ts';
import { machine } from '../../../core/base/platform/machine.ts';
import { nodeClock } from '../../../core/base/platform/node/node-clock.ts';
import { nodeScheduler } from '../../../core/base/platform/node/node-scheduler.ts';
import type { Timer } from '../../../core/base/platform/ports/index.ts';
import type { NodeContext } from '../../../core/node/server/node-feature.ts';
import { tlsHandshakeLimit } from '../../../core/transport/connection-limits.ts';
import type { ForwarderOptions } from '../port/forwarder.ts';
import {
  callNode,
  type CallService,
  type NodeAnswer,
  type NodeCall,
} from '../port/node-service.ts';
import type { PskService } from '../port/psk-service.ts';
import { contextOf } from '../tls/tls-connect.ts';
import type { CertificateProblem } from '../tls/tls-context.ts';
import { TlsListener, type TlsListenerCounters } from '../port/tls-listener.ts';

export interface NodeNetworkOptions {
  readonly config: NetworkConfig;
  readonly pskServices: readonly PskService[];
  readonly routeTo: ForwarderOptions['routeTo'];
  readonly callServices: () => readonly CallService[];
  readonly onLockedOut: (caller: string, problem: CertificateProblem) => void;
  readonly onAccepted: (identity: Identity) => void;
}

export class NodeNetwork {
  readonly #node: NodeContext;
  readonly #options: NodeNetworkOptions;
  #credentials: Credentials | undefined;
  #listener: TlsListener | undefined;
  #timer: Timer | undefined;
  readonly #problem = new LastReason();

  constructor(node: NodeContext, options: NodeNetworkOptions) {
    this.#node = node;
    this.#options = options;
  }

  /** Undefined unless the listen address is missing. */
  get whyWaiting(): string | undefined {
    return this.#listener?.whyWaiting;
  }

  /** Undefined until `loadCredentials` has resolved. */
  get credentials(): Credentials | undefined {
    return this.#credentials;
  }

  /**
   * Reads the node's credentials, and first creates them if they are missing. An authority is created
   * only if all members are in this directory, because otherwise the cluster already has one.
   */
  async loadCredentials(): Promise<void> {
    const { layout, clusterId, pid, config, replica } = this.#node;
    const members = [
      ...(replica.configuration?.members ?? []),
      ...(replica.isMember ? [] : config.omniPaxos.peers),
    ];
    if (!existsSync(layout.nodeCredentialsFile(pid))) {
      const isLocal = members.every((member) => existsSync(layout.nodeDataDirectory(member)));
      if (isLocal) await ensureAuthority(layout, clusterId);
      await ensureNodeCredentials(layout, clusterId, [pid]);
    }
    this.#credentials = readNodeCredentials(layout, clusterId, pid);
  }

  /** If the address is missing, this resolves anyway, and the port opens once the address exists. */
  async listen(): Promise<void> {
    const { host, logger } = this.#node;
    const { config, pskServices } = this.#options;
    const listener = new TlsListener({
      endpoint: config.listen,
      node: {
        credentials: this.#credentials!,
        onAuthenticated: (socket, identity) => {
          this.#options.onAccepted(identity);
          host.socketServer.acceptAuthenticated(socket, identity);
        },
        routeTo: this.#options.routeTo,
        callServices: this.#options.callServices(),
        onLockedOut: this.#options.onLockedOut,
      },
      pskServices,
      handshakeLimit: tlsHandshakeLimit(machine.openFileLimit()),
      clock: nodeClock,
      scheduler: nodeScheduler,
      logger,
    });
    this.#listener = listener;
    await listener.open((bound) => {
      const address = formatEndpoint(bound);
      logger.info('listening', { address, advertise: formatEndpoint(config.advertise) });
    });
    this.#checkLater();
  }

  /** Reads the files again. If they are unusable, the node keeps its credentials, and this returns why. */
  reload(): string | undefined {
    const { layout, clusterId, pid, logger } = this.#node;
    if (this.#listener === undefined) return undefined;
    try {
      const credentials = readNodeCredentials(layout, clusterId, pid);
      this.#problem.clear();
      if (JSON.stringify(credentials.pem()) === JSON.stringify(this.#credentials?.pem()))
        return undefined;
      // This throws for a key that OpenSSL rejects, before the listener is changed.
      contextOf(credentials);
      this.#listener.setCredentials(credentials);
      this.#credentials = credentials;
      logger.info('certificates-reloaded');
      return undefined;
    } catch (error) {
      const problem = reasonOf(error);
      if (this.#problem.changesTo(problem)) logger.warn('certificates-not-reloaded', { problem });
      return problem;
    }
  }

  /** Calls a service of the node at this address, by default with the node's loaded credentials. */
  async call(
    address: string,
    call: Pick<NodeCall, 'protocol' | 'requestFor' | 'hints' | 'asksUntrusted'>,
    credentials = this.#credentials!,
  ): Promise<NodeAnswer | undefined> {
    return await callNode({
      ...call,
      endpoint: parseTcpEndpoint(address),
      credentials,
      scheduler: nodeScheduler,
      timeoutMs: SUCCESSOR_CALL_TIMEOUT_MS,
    });
  }

  counters(): TlsListenerCounters | undefined {
    return this.#listener?.counters();
  }

  /** Frees the port. The `SocketServer` closes the authenticated connections. */
  close(): void {
    this.#timer?.cancel();
    this.#listener?.close();
  }

  /** Polls, because Kubernetes replaces a mounted secret without sending a signal. */
  #checkLater(): void {
    this.#timer = nodeScheduler.after(CREDENTIALS_CHECK_MS, () => {
      this.reload();
      this.#checkLater();
    });
  }
}
