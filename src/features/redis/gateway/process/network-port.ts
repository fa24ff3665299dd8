/** The port at which a gateway serves other hosts, with or without TLS. */

import { readFile } from 'node:fs/promises';
import { createServer, type Server, type Socket } from 'node:net';
import type { Server as TlsServer, TLSSocket } from 'node:tls';

import {
  ensureAuthority,
  expiryOf,
  issuerOf,
  issueServerCertificate,
  readAuthority,
  readServerCertificate,
  type CertificateFiles,
  type ServerCertificate,
} from '../../../hosts/certificates/index.ts';
import type { Cluster } from '../../../../core/cluster/directory/cluster-handle.ts';
import type { CertificateSource, GatewayNetwork } from '../../cluster/gateway-network.ts';
import { formatEndpoint } from '../../../../core/base/endpoint.ts';
import { OmnikvError, reasonOf } from '../../../../core/base/errors.ts';
import { realClock, realScheduler } from '../../../../core/base/platform/node/real-time.ts';
import type { Logger } from '../../../../core/base/platform/ports/index.ts';
import { LogThrottle } from '../../../../core/transport/log-throttle.ts';
import { AddressWait, bind } from '../../../hosts/port/bind.ts';
import { HandshakeQueue } from '../../../hosts/port/handshake-queue.ts';
import { loadTls } from '../../../hosts/tls/tls-context.ts';

export interface NetworkPortOptions {
  readonly network: GatewayNetwork;
  /** The directory whose authority issues the certificate, unless the operator supplies one. */
  readonly cluster: Cluster | undefined;
  /** The most connections that may be open before their TLS handshake is complete. */
  readonly handshakeLimit: number;
  readonly logger: Logger;
  readonly onListening: () => void;
  readonly onConnection: (socket: Socket) => void;
}

/** Without keep-alive, a client whose host has died would stay blocked or subscribed forever. */
const TCP_OPTIONS = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 30_000 };
/** A JVM that has just started can need many seconds for its first handshake, if it has little CPU. */
const HANDSHAKE_TIMEOUT_MS = 20_000;
const AUTHORITY_CHECK_MS = 1_000;
const NOT_TLS = '-ERR this port needs TLS: use a rediss:// URL, or redis-cli --tls\r\n';

export class NetworkPort {
  /** The connections that were closed before their TLS handshake was complete. */
  failedHandshakes = 0;
  /** When the certificate expires, in milliseconds since 1970. Undefined unless it was supplied. */
  certificateExpiresAt: number | undefined;
  /** The name of the cluster's authority that issued the certificate. Undefined if none did. */
  issuer: string | undefined;

  readonly #options: NetworkPortOptions;
  readonly #log: LogThrottle;
  readonly #wait: AddressWait;
  readonly #server: Server;
  readonly #queue: HandshakeQueue;
  /** This server never listens. It gets its connections from the queue. */
  #tls: TlsServer | undefined;
  /** The certificates that new connections get, in PEM. */
  #chain: string | undefined;
  /** The key with which `issuer` signed the certificate. */
  #authorityKey: string | undefined;
  #isClosed = false;

  constructor(options: NetworkPortOptions) {
    this.#options = options;
    this.#log = new LogThrottle(options.logger, realClock);
    this.#wait = new AddressWait(options.logger);
    this.#queue = new HandshakeQueue({
      limit: options.handshakeLimit,
      scheduler: realScheduler,
      isPublic: true,
      timeoutMs: HANDSHAKE_TIMEOUT_MS,
      notTlsReply: NOT_TLS,
      start: (raw) => void this.#tls?.emit('connection', raw),
      onDropped: (address, cause, reason) => this.#dropped(address, cause, reason),
    });
    this.#server = createServer(TCP_OPTIONS, (raw) => {
      if (options.network.tls === undefined) this.#accept(raw);
      else this.#queue.add(raw);
    });
  }

  /** False while the address does not exist yet. */
  get isListening(): boolean {
    return this.#server.listening;
  }

  /** Rejects with `OMNIKV_PORT_IN_USE`. If the address is missing, it is awaited in the background. */
  async listen(): Promise<void> {
    const { network, logger } = this.#options;
    if (network.tls !== undefined) this.#secureWith(await this.#certificate(network.tls));
    if (network.tls?.kind === 'authority') this.#followAuthority(network.tls);
    await this.#wait.begin(async () => {
      const bound = await bind(this.#server, network.listen, {
        remedy: 'Stop the other program, or give the Redis gateway another port.',
        isClosed: () => this.#isClosed,
      });
      this.#server.on('error', (error) => this.#log.warn('accept', 'accept-failed', { error }));
      logger.info('port-listening', {
        address: formatEndpoint(bound),
        tls: this.#tls !== undefined,
      });
      this.#options.onListening();
    });
  }

  /**
   * Reads a supplied certificate again, for new connections, and returns whether it has changed.
   * Throws if the files cannot be used, and keeps the old certificate.
   */
  reloadCertificate(files: CertificateFiles): boolean {
    const certificate = readServerCertificate(files);
    if (certificate.cert === this.#chain) return false;
    this.#secureWith(certificate);
    return true;
  }

  /** Frees the port, and closes the connections that were not handed on. */
  close(): void {
    this.#isClosed = true;
    this.#wait.cancel();
    this.#server.close();
    this.#queue.close();
  }

  async #certificate(source: CertificateSource): Promise<ServerCertificate> {
    if (source.kind === 'files') return readServerCertificate(source);
    const { layout, clusterId } = this.#options.cluster!;
    await ensureAuthority(layout, clusterId);
    const authority = readAuthority(layout);
    const certificate = await issueServerCertificate(authority, source.hosts);
    this.#authorityKey = authority.privateKey;
    this.issuer = issuerOf(certificate.cert);
    return certificate;
  }

  /** Issues a new certificate when a rotation has replaced `tls/ca.key`. Open connections stay. */
  #followAuthority(source: CertificateSource): void {
    const { cluster, logger } = this.#options;
    const check = async (): Promise<void> => {
      const key = await readFile(cluster!.layout.authorityKeyFile, 'latin1');
      if (key === this.#authorityKey || this.#isClosed) return;
      this.#secureWith(await this.#certificate(source));
      logger.info('certificate-reissued', { issuer: this.issuer });
    };
    const timer = realScheduler.after(AUTHORITY_CHECK_MS, () => {
      if (this.#isClosed) return;
      void check()
        .catch((error: unknown) => {
          this.#log.warn('authority', 'certificate-not-reissued', { reason: reasonOf(error) });
        })
        .then(() => this.#followAuthority(source));
    });
    timer.unref?.();
  }

  #secureWith(certificate: ServerCertificate): void {
    const context = { ...certificate, minVersion: 'TLSv1.2' } as const;
    try {
      // A failure inside `setSecureContext` would leave the server half changed.
      loadTls().createSecureContext(context);
    } catch (error) {
      const message = `the certificate of the Redis gateway cannot be used: ${reasonOf(error)}`;
      throw new OmnikvError('OMNIKV_INVALID_CONFIG', message);
    }
    this.#tls ??= loadTls()
      .createServer()
      .on('secureConnection', (socket) => this.#secured(socket))
      .on('tlsClientError', (error: NodeJS.ErrnoException, socket) => {
        // A connection that merely closes may be a health check.
        if (error.code?.startsWith('ERR_SSL_'))
          this.#dropped(socket.remoteAddress, 'tls', error.code);
        socket.destroy();
      });
    this.#tls.setSecureContext(context);
    this.#chain = certificate.cert;
    if (this.#options.network.tls?.kind !== 'files') return;
    this.certificateExpiresAt = expiryOf(certificate);
  }

  #secured(socket: TLSSocket): void {
    this.#queue.release(socket, { isNode: false });
    // In TLS 1.2, a client could otherwise make the gateway repeat the handshake at will.
    socket.disableRenegotiation();
    this.#accept(socket);
  }

  #accept(socket: Socket): void {
    // Set only now, so that a connection that ends during its handshake is closed at once.
    socket.allowHalfOpen = true;
    this.#options.onConnection(socket);
  }

  #dropped(address: string | undefined, cause: string, reason: string): void {
    this.failedHandshakes++;
    this.#log.warn(cause, 'connection-dropped', { address, reason });
  }
}
