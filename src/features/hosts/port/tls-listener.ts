/**
 * The TCP port of a node. Every TLS handshake may finish and is checked afterwards, so that both
 * ends can learn why a caller is rejected (N14):
 *
 *     the caller has                        what happens
 *     a valid certificate of this cluster   the connection goes to `onAuthenticated`, or is forwarded
 *     the key of a `PskService`             one request is answered, and nothing else
 *     a certificate of any cluster of this  the same, and the service decides whom it serves
 *     authority, and asks by ALPN for a
 *     `CallService`
 *     none of these                         its first frame is answered with a rejection
 */

import { createServer, type Server } from 'node:net';
import type { SecureContext, Server as TlsServer, TLSSocket } from 'node:tls';

import { hasEqualBytes } from '../../../core/base/bytes.ts';
import type { TcpEndpoint } from '../../../core/base/endpoint.ts';
import { errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import type { CertifiedIdentity } from '../../../core/base/identity.ts';
import type { Credentials } from '../../../core/transport/credentials.ts';
import {
  HANDSHAKE_TIMEOUT_MS,
  MAX_HANDSHAKE_BYTES,
  PSK_TIMEOUT_MS,
} from '../../../core/base/limits.ts';
import type { Clock, Logger, Scheduler } from '../../../core/base/platform/ports/index.ts';
import { encodeHelloReply } from '../../../core/store/wire/index.ts';
import { FrameSocket } from '../../../core/transport/frame-socket.ts';
import { LogThrottle } from '../../../core/transport/log-throttle.ts';
import { remoteHostOf } from '../../../core/transport/remote-host.ts';
import { AddressWait, bind } from './bind.ts';
import { Forwarder, type ForwarderOptions } from './forwarder.ts';
import { HandshakeQueue } from './handshake-queue.ts';
import type { CallService } from './node-service.ts';
import { servePskRequest, type PskService } from './psk-service.ts';
import { TCP_OPTIONS } from '../tls/tcp-connect.ts';
import { describeTlsError } from '../tls/tls-connect.ts';
import {
  authenticate,
  contextOptions,
  forwardingTarget,
  holderOfAuthority,
  issuerOfPeer,
  loadTls,
  type CertificateProblem,
} from '../tls/tls-context.ts';

export interface TlsListenerOptions {
  readonly endpoint: TcpEndpoint;
  /**
   * Undefined for a process that is not a node yet, and serves only pre-shared keys. Such a process
   * closes every other connection without sending a rejection.
   */
  readonly node?: {
    readonly credentials: Credentials;
    onAuthenticated(socket: TLSSocket, identity: CertifiedIdentity): void;
    /** Without this, the node forwards no connection to another node. */
    readonly routeTo?: ForwarderOptions['routeTo'];
    readonly callServices?: readonly CallService[] | undefined;
    /** Called for a caller whose certificate is one of omnikv, but is not valid in this cluster. */
    readonly onLockedOut?: (caller: string, problem: CertificateProblem) => void;
  };
  /** The first service that knows a name serves it. The list is read for each connection. */
  readonly pskServices: readonly PskService[];
  /**
   * The most connections that may be open without a valid certificate. Forwarded connections may use
   * half of these file descriptors.
   */
  readonly handshakeLimit: number;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

/** The connections that were not handed on, by cause. */
export type TlsListenerCounters = Record<
  'full' | 'timeout' | 'notTls' | 'handshake' | 'certificate',
  number
>;

export class TlsListener {
  readonly #options: TlsListenerOptions;
  readonly #log: LogThrottle;
  readonly #server: Server;
  /** This server never listens. It gets its connections from the queue. */
  readonly #tls: TlsServer;
  readonly #queue: HandshakeQueue;
  readonly #forwarder: Forwarder;
  /** The last key name that each connection has offered, and the service that knew it. */
  readonly #offers = new WeakMap<TLSSocket, { name: string; service: PskService | undefined }>();
  readonly #tally: TlsListenerCounters = {
    full: 0,
    timeout: 0,
    notTls: 0,
    handshake: 0,
    certificate: 0,
  };
  readonly #wait: AddressWait;
  #credentials: Credentials | undefined;
  /** The contexts of the certificates that services present. Each trusts what the node trusts. */
  #contexts = new WeakMap<Credentials, SecureContext>();
  #isClosed = false;

  constructor(options: TlsListenerOptions) {
    this.#options = options;
    this.#log = new LogThrottle(options.logger, options.clock, options.scheduler);
    this.#wait = new AddressWait(options.logger);
    this.#credentials = options.node?.credentials;
    const contextFor = (protocols: readonly string[]) => this.#contextFor(protocols);
    this.#tls = loadTls().createServer({
      ...contextOptions(options.node?.credentials),
      requestCert: true,
      rejectUnauthorized: false,
      pskCallback: (socket, name) => this.#keyOf(socket, name),
      ALPNCallback(this: TLSSocket, { protocols }) {
        const context = contextFor(protocols);
        if (context !== undefined) this.setKeyCert(context);
        return protocols[0];
      },
    });
    this.#tls.on('secureConnection', (socket) => this.#secured(socket));
    this.#tls.on('tlsClientError', (error, socket) => this.#handshakeFailed(socket, error));
    const forwarder = new Forwarder({
      routeTo: (pid, caller) => options.node?.routeTo?.(pid, caller),
      limit: Math.floor(options.handshakeLimit / 4),
      scheduler: options.scheduler,
    });
    this.#forwarder = forwarder;
    this.#queue = new HandshakeQueue({
      get limit() {
        return options.handshakeLimit - forwarder.fileCount;
      },
      scheduler: options.scheduler,
      start: (raw) => void this.#tls.emit('connection', raw),
      onDropped: (address, cause, detail) => this.#dropped(address, cause, detail),
    });
    this.#server = createServer(TCP_OPTIONS, (raw) => this.#queue.add(raw));
  }

  /** Undefined unless `open` is still waiting for the address. */
  get whyWaiting(): string | undefined {
    return this.#wait.whyWaiting;
  }

  /** Like `listen`, but if the address is missing, this resolves and opens the port once it exists. */
  async open(onListening?: (bound: TcpEndpoint) => void): Promise<void> {
    await this.#wait.begin(async () => {
      const bound = await this.listen();
      onListening?.(bound);
    });
  }

  /**
   * Resolves to the bound address. Rejects with an `OmnikvError`, such as `OMNIKV_PORT_IN_USE`. After a
   * `MissingAddressError` it may be called again.
   */
  async listen(): Promise<TcpEndpoint> {
    const bound = await bind(this.#server, this.#options.endpoint, {
      remedy: { kind: 'freeNodePort' },
      isClosed: () => this.#isClosed,
    });
    this.#server.on('error', ({ message }) =>
      this.#log.warn('accept', 'accept-failed', { error: message }),
    );
    return bound;
  }

  /** New connections use these credentials. Open ones are not affected. */
  setCredentials(credentials: Credentials): void {
    this.#tls.setSecureContext(contextOptions(credentials));
    this.#credentials = credentials;
    this.#contexts = new WeakMap();
  }

  counters(): TlsListenerCounters {
    return { ...this.#tally };
  }

  /** Frees the port at once, and closes the connections that were not handed on. */
  close(): void {
    this.#isClosed = true;
    this.#wait.cancel();
    this.#server.close();
    this.#queue.close();
    this.#forwarder.close();
    this.#log.close();
  }

  #contextFor([protocol, ...hints]: readonly string[]): SecureContext | undefined {
    try {
      const service = this.#options.node?.callServices?.find((each) => each.protocol === protocol);
      const presented = service?.certificateFor?.(hints);
      if (presented === undefined) return undefined;
      // `setKeyCert` also takes the context's authorities, which must not become trusted that way (N63).
      const { key, cert } = presented.pem();
      const context =
        this.#contexts.get(presented) ??
        loadTls().createSecureContext({ ...contextOptions(this.#credentials), key, cert });
      this.#contexts.set(presented, context);
      return context;
    } catch (error) {
      // Any stranger can cause this call, and an exception from it would end the process.
      this.#log.warn('certificateFor', 'certificate-lookup-failed', {
        code: errorIdOf(error) ?? 'OMNIKV_INTERNAL',
      });
      return undefined;
    }
  }

  #keyOf(socket: TLSSocket, name: string): Uint8Array | null {
    this.#offers.set(socket, { name, service: undefined });
    try {
      for (const service of this.#options.pskServices) {
        const key = service.keyOf(name);
        if (key === undefined) continue;
        this.#offers.set(socket, { name, service: whileKeyIs(key, service) });
        return key;
      }
    } catch (error) {
      // Any stranger can cause this call, and an exception from it would end the process.
      this.#log.warn('keyOf', 'psk-lookup-failed', { code: errorIdOf(error) ?? 'OMNIKV_INTERNAL' });
    }
    return null;
  }

  #secured(socket: TLSSocket): void {
    const { node, scheduler, logger } = this.#options;
    const offer = this.#offers.get(socket);
    // Offering a name proves nothing, because OpenSSL can skip the key and finish the handshake
    // without it. Only a "reused" session shows that the caller proved the key (N15).
    if (offer?.service !== undefined && socket.isSessionReused()) {
      this.#queue.holdFor(socket, PSK_TIMEOUT_MS);
      servePskRequest(socket, { name: offer.name, service: offer.service, scheduler, logger });
      return;
    }
    if (node === undefined) {
      socket.destroy();
      return;
    }
    if (this.#servesCall(socket, node.callServices ?? [])) return;
    const result = authenticate(socket, node.credentials.identity.clusterId);
    if (!('problem' in result)) {
      this.#queue.release(socket, { isNode: result.role === 'node' });
      const target = forwardingTarget(socket);
      const own = node.credentials.identity;
      const isForThisNode = target === undefined || (own.role === 'node' && own.pid === target);
      const caller = { ...result, issuer: issuerOfPeer(socket) };
      if (isForThisNode) node.onAuthenticated(socket, caller);
      else this.#forwarder.forward(socket, target, caller);
    } else if (offer === undefined) {
      if (result.problem === 'otherCluster' || result.problem === 'untrusted')
        node.onLockedOut?.(`a caller at ${socket.remoteAddress}`, result);
      this.#reject(socket, result);
    } else {
      this.#reject(socket, {
        problem: 'unknownKey',
        detail: 'its invitation or token is not known',
      });
    }
  }

  /** Returns false unless a caller with a trusted certificate has asked for one of the services. */
  #servesCall(socket: TLSSocket, services: readonly CallService[]): boolean {
    const { scheduler, logger } = this.#options;
    const service = services.find(({ protocol }) => protocol === socket.alpnProtocol);
    const holder = service && holderOfAuthority(socket, service.extraAuthorities?.());
    if (service === undefined || holder === undefined) return false;
    const identity = { ...holder, issuer: issuerOfPeer(socket) };
    const key = socket.getPeerX509Certificate()!.publicKey;
    const publicKey = key.export({ type: 'spki', format: 'pem' });
    const caller = {
      identity,
      publicKey,
      address: remoteHostOf(socket),
      isTrusted: socket.authorized,
    };
    this.#queue.holdFor(socket, PSK_TIMEOUT_MS);
    service.onCaller?.(caller);
    const handle = (_name: string, request: Uint8Array) => service.handle(caller, request);
    servePskRequest(socket, { name: service.protocol, service: { handle }, scheduler, logger });
    return true;
  }

  #reject(
    socket: TLSSocket,
    why: { problem: CertificateProblem['problem'] | 'unknownKey'; detail: string },
  ): void {
    this.#tally.certificate++;
    const message = `the node rejects this caller: ${why.detail}`;
    const fields = { address: socket.remoteAddress, reason: 'certificate', detail: why.detail };
    this.#log.warn(why.problem, 'connection-rejected', fields);
    this.#queue.holdFor(socket, HANDSHAKE_TIMEOUT_MS);
    const frames = new FrameSocket(socket, {
      maxBodyBytes: MAX_HANDSHAKE_BYTES,
      maxSendBufferBytes: MAX_HANDSHAKE_BYTES,
      scheduler: this.#options.scheduler,
    });
    frames.setHandlers({
      // Closing before the hello has arrived would reset the connection, and lose the rejection.
      onFrame: () => {
        frames.send(encodeHelloReply({ kind: 'rejected', reason: 'certificate', message }));
        frames.closeAfterFlush({ kind: 'closedHere' });
      },
      onClose: () => undefined,
    });
  }

  #handshakeFailed(socket: TLSSocket, error: NodeJS.ErrnoException): void {
    const { remoteAddress } = socket;
    socket.destroy();
    // A connection that merely closes may be a health check, or a dial that was cancelled.
    if (error.code?.startsWith('ERR_SSL_') !== true) return;
    const isWrongKey = error.code.includes('BINDER');
    const detail = isWrongKey
      ? 'its invitation or token has the wrong key'
      : describeTlsError(error);
    this.#dropped(remoteAddress, 'handshake', detail);
  }

  #dropped(address: string | undefined, cause: keyof TlsListenerCounters, detail: string): void {
    this.#tally[cause]++;
    this.#log.warn(cause, 'connection-dropped', { source: 'tls', address, reason: detail });
  }
}

/** A rotation of the authority may change a key between the handshake and the request. */
function whileKeyIs(proved: Uint8Array, service: PskService): PskService {
  return {
    keyOf: (name) => service.keyOf(name),
    handle: async (name, request, address) => {
      const key = service.keyOf(name);
      if (key !== undefined && hasEqualBytes(key, proved))
        return await service.handle(name, request, address);
      throw new OmnikvError('OMNIKV_CERTIFICATE', 'the invitation or token is no longer valid');
    },
  };
}
