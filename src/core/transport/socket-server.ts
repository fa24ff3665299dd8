/**
 * The listening socket of a node. It accepts connections, performs the handshake, and passes peers
 * to `PeerLinks` and clients to `onClient`. It also takes over the TCP connections that a
 * `TlsListener` has authenticated.
 *
 * Until its hello (the first frame of the handshake) is accepted, a connection may use at most 4
 * KiB and two seconds (N6). Malformed input closes that connection, is counted, and is logged at
 * most once a minute (N5). No input can crash the process. Connections are limited so that the
 * storage always has file descriptors (R9). If descriptors run out anyway, the node briefly stops
 * accepting (R7).
 *
 * The caller must hold the lock on the node's data directory from before `listen()` until `close()`
 * has resolved (N3).
 */

import type { Server, Socket } from 'node:net';
import { createServer } from 'node:net';

import { hasEqualBytes, hexOf } from '../base/bytes.ts';
import { LOCAL } from '../base/audit.ts';
import type { Caller, CertifiedIdentity } from '../base/identity.ts';
import {
  ACCEPT_PAUSE_MS,
  HANDSHAKE_TIMEOUT_MS,
  IDLE_CLIENT_MS,
  MAX_HANDSHAKE_BYTES,
  REPLACEABLE_CLIENTS,
} from '../base/limits.ts';
import type { Membership } from '../base/membership.ts';
import type { Pid } from '../log/omnipaxos/model/ballot.ts';
import type { Clock, Logger, Scheduler, SocketFiles } from '../base/platform/ports/index.ts';
import type { Hello, Rejection } from '../store/wire/index.ts';
import { decodeHello, encodeHelloReply, PROTOCOL_VERSIONS } from '../store/wire/index.ts';
import { FRAME_KIND } from '../log/wire/frame.ts';
import { rejectionOf, type AccessGate } from './access-gate.ts';
import { AcceptedClient, type ClientHandshake } from './accepted-client.ts';
import type { CloseReason } from './close-reason.ts';
import { describeCloseReason } from './close-reason.ts';
import type { ConnectionLimits } from './connection-limits.ts';
import { remoteHostOf } from './remote-host.ts';
import { FrameSocket } from './frame-socket.ts';
import { checkHello } from './check-hello.ts';
import { LogThrottle } from './log-throttle.ts';
import type { PeerLinks } from './peer-links.ts';
import { ReceiveBudget } from './receive-budget.ts';
import { checkIsFree, listenAt } from './socket-listener.ts';
import { UnreadAnswers } from './unread-answers.ts';

export type OnOutdatedClient = (caller: Caller, address: string, version: number) => void;

export interface Guests {
  readonly clusterId: Uint8Array;
  readonly onClient: (connection: AcceptedClient) => void;
}

export interface SocketServerOptions {
  readonly path: string;
  readonly pid: Pid;
  readonly clusterId: Uint8Array;
  /** Serves the clients that name this other cluster id, which would otherwise be rejected. */
  readonly guests?: Guests | undefined;
  /** The node's initial membership, or undefined if it joined a running cluster. */
  readonly membership: Membership | undefined;
  readonly socketFiles: SocketFiles;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  /** Receives the inbound connections of peers. */
  readonly links: Pick<PeerLinks, 'acceptInbound' | 'lowestVersion' | 'close'>;
  readonly limits: ConnectionLimits;
  /** Default: every authenticated caller is accepted. */
  readonly gate?: AccessGate | undefined;
  /** Called for a client that the gate accepts, but whose highest protocol version is too old. */
  readonly onOutdatedClient?: OnOutdatedClient | undefined;
  readonly handshakeTimeoutMs?: number;
  readonly idleClientMs?: number;
  /** Returns the node's state for the handshake reply. `leader` is 0 if no leader is known. */
  describe(): { readonly appliedIdx: number; readonly leader: Pid };
  onClient(connection: AcceptedClient): void;
}

export interface SocketServerCounters {
  accepted: number;
  /** Connections that were closed immediately, because of a limit or while accepting was paused. */
  turnedAway: number;
  acceptErrors: number;
  handshakeFailures: number;
  rejections: number;
  /**
   * Malformed frames from clients, or from connections that had not completed the handshake (N5).
   */
  protocolErrors: number;
  /** Clients that were disconnected for not reading, or for stalling in mid-request (R4). */
  slowClients: number;
}

/** Where a connection over TCP comes from. */
interface TlsOrigin {
  readonly identity: CertifiedIdentity;
  readonly address: string;
}

export class SocketServer {
  readonly #options: SocketServerOptions;
  readonly #server: Server;
  readonly #log: LogThrottle;
  readonly #tally: SocketServerCounters = {
    accepted: 0,
    turnedAway: 0,
    acceptErrors: 0,
    handshakeFailures: 0,
    rejections: 0,
    protocolErrors: 0,
    slowClients: 0,
  };
  readonly #sockets = new Set<FrameSocket>();
  /** The open connections of peers and clients whose hello was accepted. */
  readonly #callers = new Map<FrameSocket, Caller>();
  readonly #clients = new Set<AcceptedClient>();
  readonly #unread = new UnreadAnswers(this.#clients);
  readonly #receiving = new ReceiveBudget();
  #pendingHandshakes = 0;
  #nextClientId = 1;
  #isAcceptPaused = false;
  #isStopping = false;
  #rejectsPeers = false;
  #path: string;
  /** Identifies the socket file that this server created, to detect that it was replaced. */
  #fileIdentity: string | undefined;
  #moving: Promise<unknown> = Promise.resolve();

  constructor(options: SocketServerOptions) {
    this.#options = options;
    this.#path = options.path;
    this.#log = new LogThrottle(options.logger, options.clock, options.scheduler);
    this.#server = createServer((socket) => this.#accept(socket));
  }

  /** Rejects with an `OmnikvError`; see `listenAt`. */
  async listen(): Promise<void> {
    this.#server.off('error', this.#acceptFailed);
    await listenAt(this.#server, this.#path, this.#options.socketFiles);
    this.#server.on('error', this.#acceptFailed);
    this.#fileIdentity = this.#options.socketFiles.identityOf(this.#path);
  }

  /** Whether this server listens at `path` and its socket file has not been removed or replaced. */
  isAt(path: string): boolean {
    if (path !== this.#path || !this.#server.listening) return false;
    const found = this.#options.socketFiles.identityOf(path);
    return found !== undefined && found === this.#fileIdentity;
  }

  /**
   * Starts listening at `path` instead, and keeps existing connections open. Rejects like
   * `listen()`, and may be retried.
   */
  async moveTo(path: string): Promise<void> {
    const moving = this.#listenAnew(path);
    this.#moving = moving.catch(() => undefined);
    await moving;
  }

  async #listenAnew(path: string): Promise<void> {
    const { socketFiles } = this.#options;
    // Remember the foreign file at this path, so that `isAt()` triggers a retry only once it
    // changes.
    if (path === this.#path) this.#fileIdentity = socketFiles.identityOf(path);
    // Check before closing, because closing removes whatever file is at the old path.
    await checkIsFree(path, socketFiles);
    if (this.#isStopping) return;
    this.#server.close();
    this.#path = path;
    await this.listen();
  }

  get clientCount(): number {
    return this.#clients.size;
  }

  counters(): SocketServerCounters {
    return { ...this.#tally };
  }

  /** Closes every open connection that the gate no longer accepts (N19). */
  recheck(): void {
    for (const [socket, caller] of this.#callers) {
      const rejection = this.#askGate(caller);
      if (rejection === undefined || socket.isClosed) continue;
      // The caller learns the reason from the handshake of its next connection.
      this.#options.logger.warn('connection-closed', { reason: rejection.message });
      socket.closeAfterFlush({ kind: 'closedHere' });
    }
  }

  #askGate(caller: Caller): Rejection | undefined {
    const { gate, pid } = this.#options;
    return rejectionOf(gate?.(caller) ?? 'accept', caller, pid);
  }

  /** Rejects new connections with `shuttingDown`. Existing connections stay open (S1). */
  stopAccepting(): void {
    this.#isStopping = true;
  }

  /** Closes all connections, as an exit would. From now on, only clients can connect. */
  withdraw(): void {
    this.#rejectsPeers = true;
    this.#options.links.close();
    for (const socket of this.#sockets) socket.closeAfterFlush({ kind: 'closedHere' });
  }

  /** Closes all connections and removes the socket file. Release the lock only afterwards (N3). */
  async close(): Promise<void> {
    this.#isStopping = true;
    this.#log.close();
    await this.#moving;
    this.#options.links.close();
    // Flush first, so that clients receive the responses that are already queued.
    for (const socket of this.#sockets) socket.closeAfterFlush({ kind: 'closedHere' });
    await new Promise<void>((resolve) => this.#server.close(() => resolve()));
  }

  /** Takes over a TLS connection whose certificate is valid, and waits for its hello. */
  acceptAuthenticated(socket: Socket, identity: CertifiedIdentity): void {
    this.#accept(socket, { identity, address: remoteHostOf(socket) });
  }

  #accept(raw: Socket, origin?: TlsOrigin): void {
    this.#tally.accepted++;
    const { limits } = this.#options;
    const isFull =
      this.#pendingHandshakes >= limits.handshakes || this.#sockets.size >= limits.connections;
    if (this.#isAcceptPaused || isFull) {
      this.#tally.turnedAway++;
      // Without a listener, an error on this socket would be an uncaught exception.
      raw.on('error', () => undefined);
      raw.destroy();
      return;
    }
    const { scheduler } = this.#options;
    const timeoutMs = this.#options.handshakeTimeoutMs ?? HANDSHAKE_TIMEOUT_MS;
    const socket = new FrameSocket(raw, {
      maxBodyBytes: MAX_HANDSHAKE_BYTES,
      maxSendBufferBytes: MAX_HANDSHAKE_BYTES,
      scheduler,
    });
    this.#sockets.add(socket);
    raw.once('close', () => {
      this.#sockets.delete(socket);
      this.#callers.delete(socket);
    });
    this.#pendingHandshakes++;
    const timer = scheduler.after(timeoutMs, () =>
      socket.close({ kind: 'handshakeFailed', detail: `no hello within ${timeoutMs} ms` }),
    );
    const settle = (): void => {
      timer.cancel();
      this.#pendingHandshakes--;
    };
    socket.setHandlers({
      onFrame: (kind, body) => {
        settle();
        this.#shakeHands(socket, kind, body, origin);
      },
      onClose: (reason) => {
        settle();
        this.#noteEnd('handshake', reason);
      },
    });
  }

  #shakeHands(socket: FrameSocket, kind: number, body: Uint8Array, origin?: TlsOrigin): void {
    // Replace the handlers, so that a later frame or close does not settle the handshake twice.
    socket.setHandlers({
      onFrame: () => undefined,
      onClose: (reason) => this.#noteEnd('handshake', reason),
    });
    if (kind !== FRAME_KIND.hello) {
      const detail = `a frame of kind ${kind} before the handshake`;
      socket.close({ kind: 'protocolError', detail });
      return;
    }
    const hello = decodeHello(body);
    if (!hello.ok) {
      socket.close({ kind: 'protocolError', detail: hello.error.reason });
      return;
    }
    const { pid, links } = this.#options;
    const { clusterId } = this.#guestsFor(hello.value) ?? this.#options;
    const caller = callerOf(hello.value, clusterId, origin);
    const denial = this.#askGate(caller);
    // A caller that the gate rejects must not evict an idle client.
    const isAllowedClient = hello.value.role === 'client' && denial === undefined;
    const host = {
      pid,
      clusterId,
      isStopping: this.#isStopping || (this.#rejectsPeers && hello.value.role === 'peer'),
      isFull: isAllowedClient && !this.#hasCapacityForClient(),
      lowestPeerVersion: links.lowestVersion,
    };
    const checked = checkHello(hello.value, host, origin?.identity);
    const result = checked.kind === 'rejected' ? checked : (denial ?? checked);
    const address = origin?.address ?? LOCAL;
    const { highestVersion } = hello.value;
    if (isAllowedClient && highestVersion < PROTOCOL_VERSIONS.lowest)
      this.#options.onOutdatedClient?.(caller, address, highestVersion);
    if (result.kind === 'rejected') this.#rejectHello(socket, hello.value, result, origin);
    else this.#acceptHello(socket, hello.value, { version: result.version, caller, address });
  }

  /**
   * Whether another client can be admitted. If the node is full, this evicts an idle client, so
   * that idle connections cannot lock out others, such as an operator (R9).
   */
  #hasCapacityForClient(): boolean {
    if (this.#clients.size < this.#options.limits.clients) return true;
    const idleMs = this.#options.idleClientMs ?? IDLE_CLIENT_MS;
    const sinceMs = this.#options.clock.nowMs() - idleMs;
    // Evict only among the newest clients, so that a burst cannot displace long-standing ones.
    const last = [...this.#clients].slice(-REPLACEABLE_CLIENTS);
    const idle = last.findLast((client) => client.isIdleSince(sinceMs));
    idle?.close();
    return idle !== undefined;
  }

  #rejectHello(socket: FrameSocket, hello: Hello, rejection: Rejection, origin?: TlsOrigin): void {
    this.#tally.rejections++;
    this.#log.warn(`rejected ${rejection.reason}`, 'connection-rejected', {
      role: hello.role,
      from: hello.from,
      reason: rejection.reason,
      ...(origin && { address: origin.address, detail: rejection.message }),
    });
    socket.send(encodeHelloReply(rejection));
    socket.closeAfterFlush({ kind: 'closedHere' });
  }

  #acceptHello(socket: FrameSocket, hello: Hello, handshake: ClientHandshake): void {
    const { version, caller, address } = handshake;
    this.#callers.set(socket, caller);
    const { links, pid } = this.#options;
    const guests = this.#guestsFor(hello);
    const { clusterId } = hello;
    const membership = hello.role === 'peer' ? this.#options.membership : undefined;
    const { appliedIdx = 0, leader = 0 } = guests === undefined ? this.#options.describe() : {};
    const said = { version, clusterId, pid, appliedIdx, leader, membership };
    socket.send(encodeHelloReply({ kind: 'accepted', ...said }));
    // Flush now, so that no message triggered by this connection overtakes the reply.
    socket.flush();
    if (hello.role === 'peer')
      links.acceptInbound(hello.from, socket, caller.isLocal ? undefined : address);
    else (guests ?? this.#options).onClient(this.#acceptClient(socket, handshake));
  }

  #guestsFor({ role, clusterId }: Hello): Guests | undefined {
    const { guests } = this.#options;
    if (guests === undefined || role !== 'client') return undefined;
    return hasEqualBytes(clusterId, guests.clusterId) ? guests : undefined;
  }

  #acceptClient(socket: FrameSocket, handshake: ClientHandshake): AcceptedClient {
    const connection = new AcceptedClient(this.#nextClientId++, handshake, socket, {
      clock: this.#options.clock,
      scheduler: this.#options.scheduler,
      unread: this.#unread,
      receiving: this.#receiving,
    });
    this.#clients.add(connection);
    socket.setHandlers({
      onFrame: (kind, body) => connection.receive(kind, body),
      onPartFrame: (frameBytes) => connection.requestBegan(frameBytes),
      onFlush: () => connection.sealReplies(),
      onDrain: () => connection.drained(),
      onClose: (reason) => {
        this.#clients.delete(connection);
        this.#noteEnd('client', reason);
        connection.ended();
      },
    });
    return connection;
  }

  #noteEnd(source: 'handshake' | 'client', reason: CloseReason): void {
    if (reason.kind === 'protocolError') this.#tally.protocolErrors++;
    else if (reason.kind === 'handshakeFailed') this.#tally.handshakeFailures++;
    else if (reason.kind === 'sendBufferFull' || reason.kind === 'requestStalled') {
      this.#tally.slowClients++;
    } else return;
    this.#log.warn(source, 'connection-dropped', { source, reason: describeCloseReason(reason) });
  }

  /**
   * Pauses accepting when the process has run out of file descriptors (R7). libuv normally uses a
   * spare descriptor to close a connection that it cannot accept, and reports the error here only
   * when it has none left.
   */
  readonly #acceptFailed = (error: Error): void => {
    this.#tally.acceptErrors++;
    this.#log.warn('accept', 'accept-failed', { error: error.message });
    if (this.#isAcceptPaused) return;
    this.#isAcceptPaused = true;
    this.#options.scheduler.after(ACCEPT_PAUSE_MS, () => {
      this.#isAcceptPaused = false;
    });
  };
}

/** A caller on the Unix socket is trusted to be who it says, as only the owner can connect (N7). */
function callerOf(hello: Hello, clusterId: Uint8Array, origin: TlsOrigin | undefined): Caller {
  if (origin !== undefined) return { ...origin.identity, isLocal: false };
  const local = { clusterId: hexOf(clusterId), serial: 0, isLocal: true };
  if (hello.role === 'peer') return { ...local, role: 'node', pid: hello.from };
  return { ...local, role: 'admin', name: 'local' };
}
