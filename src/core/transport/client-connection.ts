/**
 * A client's connection to one node. It dials, performs the handshake, and then sends requests and
 * delivers responses.
 *
 * Sessions, leader discovery and retries are left to the client. The connection does report whether
 * the handshake completed, because no request can have been sent before that (C4).
 */

import { OmnikvError, type ErrorId } from '../base/errors.ts';
import {
  CLIENT_HIGH_WATER_BYTES,
  MAX_REDIS_FRAME_BYTES,
  MAX_CLIENT_REQUEST_BUFFER_BYTES,
} from '../base/limits.ts';
import type { Pid } from '../log/omnipaxos/model/ballot.ts';
import type { Scheduler } from '../base/platform/ports/index.ts';
import type { Acceptance, ClientRequest, RejectionReason } from '../store/wire/index.ts';
import type { ConnectionHandlers } from '../store/wire/connection-handlers.ts';
import { clientRequestBatch, decodeServerReplies, PROTOCOL_VERSIONS } from '../store/wire/index.ts';
import { FRAME_KIND } from '../log/wire/frame.ts';
import { encodeLoginClaim } from '../store/wire/login-claim-codec.ts';
import { OtherClusterError } from '../store/wire/other-cluster-error.ts';
import { isRedisRequest } from '../store/wire/requests.ts';
import type { CloseReason } from './close-reason.ts';
import { describeCloseReason } from './close-reason.ts';
import type { DialFailure, DialHandlers, DialOptions } from './dial.ts';
import { formatEndpoint, type Endpoint } from '../base/endpoint.ts';
import type { Credentials } from './credentials.ts';
import { dial } from './dial.ts';
import { dialOrForward, type Detour } from './dial-or-forward.ts';
import type { FrameSocket } from './frame-socket.ts';

export interface ClientConnectionOptions {
  readonly endpoint: Endpoint;
  readonly clusterId: Uint8Array;
  /** Required for a TCP endpoint. */
  readonly credentials?: Credentials | undefined;
  /** The credentials to try next, if the server rejects those of a removed node. */
  readonly spareCredentials?: (() => readonly Credentials[]) | undefined;
  /** The node that is expected at the other end, or 0 for any node of the cluster. */
  readonly pid: Pid;
  /** Another way to the node, in case `endpoint` cannot be reached. */
  readonly detour?: Detour | undefined;
  /** The person who runs the client, for the node's audit log. */
  readonly claimedLogin?: string | undefined;
  readonly scheduler: Scheduler;
  readonly handshakeTimeoutMs?: number;
  readonly handlers: ConnectionHandlers;
}

/**
 * The connection writes this many bytes without waiting for the end of the event loop turn, so that the
 * nodes work on large values while the client encodes more. Small requests stay together, because
 * every further group costs each node a sync and a round of messages.
 */
const EARLY_FLUSH_BYTES = 48 * 1024;

export class ClientConnection {
  readonly #options: ClientConnectionOptions;
  #cancelDial: () => void;
  readonly #requests = clientRequestBatch();
  #socket: FrameSocket | undefined;
  #version = 0;
  /** The node at the other end, or 0 until a connection to any node is open. */
  #pid: Pid;
  #isClosedHere = false;
  #isWaitingForDrain = false;

  /** Starts dialling immediately. Throws `OMNIKV_PATH_TOO_LONG`. */
  constructor(options: ClientConnectionOptions) {
    this.#options = options;
    this.#pid = options.pid;
    this.#cancelDial = this.#dial(options.credentials, options.spareCredentials);
  }

  #dial(
    credentials: Credentials | undefined,
    spares: (() => readonly Credentials[]) | undefined,
  ): () => void {
    const options = this.#options;
    const target: DialOptions = {
      endpoint: options.endpoint,
      credentials,
      hello: {
        lowestVersion: PROTOCOL_VERSIONS.lowest,
        highestVersion: PROTOCOL_VERSIONS.highest,
        clusterId: options.clusterId,
        from: 0,
        to: options.pid,
        role: 'client',
        configurationId: 0,
      },
      scheduler: options.scheduler,
      timeoutMs: options.handshakeTimeoutMs,
    };
    const handlers: DialHandlers = {
      onOpen: (socket, server) => this.#opened(socket, server),
      onFailed: (failure) => {
        const isRemoved = failure.kind === 'rejected' && failure.reason === 'removed';
        const [next, ...rest] = (isRemoved ? spares?.() : undefined) ?? [];
        if (next === undefined) options.handlers.closed(this.#dialError(failure));
        else this.#cancelDial = this.#dial(next, () => rest);
      },
    };
    const { detour } = options;
    return detour === undefined ? dial(target, handlers) : dialOrForward(target, detour, handlers);
  }

  /** The negotiated protocol version, or 0 until the connection is open. */
  get version(): number {
    return this.#version;
  }

  get receivedBytes(): number {
    return this.#socket?.traffic.bytesReceived ?? 0;
  }

  /**
   * Queues a request. Before the connection is open, this drops the request and returns false.
   * Afterwards, as with a Node stream, false means that the request was queued but the caller
   * should wait for `drained` before sending more. Throws, without queueing the request, if it
   * cannot be encoded.
   */
  send(request: ClientRequest): boolean {
    if (this.#socket === undefined) return false;
    const full = this.#requests.add(request);
    if (full !== undefined) this.#socket.queue(full);
    if (this.#requests.sizeBytes >= EARLY_FLUSH_BYTES) this.#socket.flush();
    // A gateway has gathered the commands of a whole turn already, and need not wait for another.
    else if (isRedisRequest(request.body)) queueMicrotask(this.#flush);
    else this.#socket.flushLater();
    const waitingBytes = this.#socket.waitingBytes + this.#requests.sizeBytes;
    this.#isWaitingForDrain ||= waitingBytes >= CLIENT_HIGH_WATER_BYTES;
    return !this.#isWaitingForDrain;
  }

  /** Flushes queued requests and closes the connection. No handler is called afterwards. */
  close(): void {
    if (this.#isClosedHere) return;
    this.#isClosedHere = true;
    if (this.#socket === undefined) this.#cancelDial();
    else this.#socket.closeAfterFlush({ kind: 'closedHere' });
  }

  #opened(socket: FrameSocket, server: Acceptance): void {
    this.#socket = socket;
    this.#version = server.version;
    this.#pid = server.pid;
    // An idle connection must not keep the process alive. A pending request does so through its
    // deadline timer.
    socket.unref();
    socket.setLimits({
      maxBodyBytes: MAX_REDIS_FRAME_BYTES,
      maxSendBufferBytes: MAX_CLIENT_REQUEST_BUFFER_BYTES,
    });
    const { handlers, claimedLogin } = this.#options;
    if (claimedLogin !== undefined) socket.queue(encodeLoginClaim(claimedLogin));
    socket.setHandlers({
      onFrame: (kind, body) => {
        if (kind === FRAME_KIND.serverReply) this.#receive(body);
        else this.#reject(`a frame of kind ${kind} from a server`);
      },
      onFlush: () => this.#sealRequests(),
      onClose: (reason) => {
        if (!this.#isClosedHere) handlers.closed(this.#closeError(reason));
      },
      onDrain: () => {
        if (!this.#isWaitingForDrain || this.#isClosedHere) return;
        this.#isWaitingForDrain = false;
        handlers.drained();
      },
    });
    handlers.opened(server);
  }

  #receive(body: Uint8Array): void {
    const { handlers } = this.#options;
    const error = decodeServerReplies(body, (reply) => {
      if (!this.#isClosedHere) handlers.replied(reply);
    });
    if (error !== undefined) this.#reject(error.reason);
  }

  readonly #flush = (): void => this.#socket?.flush();

  /** Packs the queued requests into a frame. */
  #sealRequests(): void {
    const frame = this.#requests.take();
    if (frame !== undefined) this.#socket?.queue(frame);
  }

  /**
   * Closes the connection because of an invalid frame (N5). The `closed` handler is called later.
   */
  #reject(reason: string): void {
    this.#socket?.close({ kind: 'protocolError', detail: reason });
  }

  #closeError(reason: CloseReason): OmnikvError {
    return new OmnikvError(
      reason.kind === 'protocolError' ? 'OMNIKV_PROTOCOL' : 'OMNIKV_UNREACHABLE',
      `The connection to node ${this.#pid} ended (${describeCloseReason(reason)}).`,
    );
  }

  #dialError(failure: DialFailure): OmnikvError {
    const { pid, endpoint } = this.#options;
    const isOneCause = failure.kind === 'unreachable' && this.#options.detour === undefined;
    const isDown = isOneCause && failure.hasNoListener === true;
    const reason = isDown ? 'nothing listens there' : failure.detail;
    const address = endpoint.kind === 'unix' ? endpoint.path : formatEndpoint(endpoint);
    return new (isFromOtherCluster(failure) ? OtherClusterError : OmnikvError)(
      failure.kind === 'rejected'
        ? ERROR_OF_REJECTION[failure.reason]
        : ERROR_OF_FAILURE[failure.kind],
      `cannot connect to ${pid === 0 ? address : `node ${pid} at ${address}`}: ${reason}`,
    );
  }
}

function isFromOtherCluster(failure: DialFailure): boolean {
  if (failure.kind === 'rejected') return failure.reason === 'wrongCluster';
  return failure.kind === 'certificate' && failure.problem === 'otherCluster';
}

const ERROR_OF_FAILURE = {
  unreachable: 'OMNIKV_UNREACHABLE',
  certificate: 'OMNIKV_CERTIFICATE',
  wrongNode: 'OMNIKV_WRONG_CLUSTER',
  otherMembership: 'OMNIKV_WRONG_CLUSTER',
  protocolError: 'OMNIKV_PROTOCOL',
} as const satisfies Record<Exclude<DialFailure['kind'], 'rejected'>, ErrorId>;

const ERROR_OF_REJECTION: Readonly<Record<RejectionReason, ErrorId>> = {
  wrongCluster: 'OMNIKV_WRONG_CLUSTER',
  wrongTarget: 'OMNIKV_WRONG_CLUSTER',
  unknownPeer: 'OMNIKV_WRONG_CLUSTER',
  tooManyConnections: 'OMNIKV_TOO_MANY_CLIENTS',
  certificate: 'OMNIKV_CERTIFICATE',
  removed: 'OMNIKV_CERTIFICATE',
  revoked: 'OMNIKV_NOT_ALLOWED',
  tryAgain: 'OMNIKV_UNREACHABLE',
  shuttingDown: 'OMNIKV_SHUTTING_DOWN',
  unsupportedVersion: 'OMNIKV_UNSUPPORTED_VERSION',
};
