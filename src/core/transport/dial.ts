/**
 * Connects to a node and performs the handshake. Both peers and clients use this.
 *
 * The dialler sends a hello frame that names the cluster and both ends. It validates the reply just
 * as the server validates the hello (N6), because a socket file may lead to another cluster or
 * another node. The kernel still accepts connections for a server that is suspended by a signal
 * (N4), so only a timely reply counts as success.
 *
 * Over TCP, the hello is sent only after the certificate has shown that the other end is the expected
 * node of this cluster. An address is a hint and never an identity (N12).
 */

import { createConnection, type Socket } from 'node:net';

import { hasEqualBytes, hexOf } from '../base/bytes.ts';
import {
  HANDSHAKE_TIMEOUT_MS,
  MAX_HANDSHAKE_BYTES,
  NETWORK_HANDSHAKE_TIMEOUT_MS,
} from '../base/limits.ts';
import { differenceOf, type Membership } from '../base/membership.ts';
import { hasNoListener } from '../base/system-error.ts';
import type { Scheduler } from '../base/platform/ports/index.ts';
import type { Acceptance, Hello, HelloReply, RejectionReason } from '../store/wire/index.ts';
import { decodeHelloReply, encodeHello } from '../store/wire/index.ts';
import { FRAME_KIND } from '../log/wire/frame.ts';
import type { Endpoint } from '../base/endpoint.ts';
import type { CloseReason } from './close-reason.ts';
import type { ConnectFailure, Credentials, NodeTarget } from './credentials.ts';
import { FrameSocket } from './frame-socket.ts';
import { checkSocketPath } from './unix-address.ts';

export interface DialOptions extends Pick<
  NodeTarget,
  'isForwarded' | 'onAddress' | 'onCertificate'
> {
  readonly endpoint: Endpoint;
  /** Required for a TCP endpoint. */
  readonly credentials?: Credentials | undefined;
  readonly hello: Hello;
  /**
   * The membership that the remote node must also have (M12). Undefined for a client, and for a
   * node that joined a running cluster.
   */
  readonly membership?: Membership | undefined;
  readonly scheduler: Scheduler;
  readonly timeoutMs?: number | undefined;
}

const FROZEN =
  'although its host accepts connections; the process may be paused, or blocked by a stalled disk';

export type DialFailure =
  | ConnectFailure
  | { readonly kind: 'otherMembership'; readonly detail: string }
  | { readonly kind: 'rejected'; readonly reason: RejectionReason; readonly detail: string }
  | { readonly kind: 'protocolError'; readonly detail: string };

export interface DialHandlers {
  /**
   * Called after a successful handshake. It must set the socket's handlers and limits before it
   * returns.
   */
  onOpen(socket: FrameSocket, server: Acceptance): void;
  /** Called once if the dial fails, and never synchronously from `dial()`. */
  onFailed(failure: DialFailure): void;
}

/**
 * Starts dialling and returns a function that cancels the attempt. Throws `OMNIKV_PATH_TOO_LONG`;
 * every other failure is reported through `onFailed`.
 */
export function dial(options: DialOptions, handlers: DialHandlers): () => void {
  const { endpoint, credentials, scheduler } = options;
  if (endpoint.kind === 'unix') checkSocketPath(endpoint.path);
  const timeoutMs =
    options.timeoutMs ??
    (endpoint.kind === 'unix' ? HANDSHAKE_TIMEOUT_MS : NETWORK_HANDSHAKE_TIMEOUT_MS);
  let isOver = false;
  let connectedAddress: string | undefined;
  const onAddress = (address: string, isConnected: boolean): void => {
    if (isConnected) connectedAddress = address;
    options.onAddress?.(address, isConnected);
  };
  /** Aborts the current stage: connecting, or waiting for the reply to the hello. */
  let abort: () => void;
  const cancel = (): void => {
    isOver = true;
    timer.cancel();
    abort();
  };
  const fail = (failure: DialFailure): void => {
    if (isOver) return;
    cancel();
    // The address may have passed to another node or program, which accepts connections too.
    if (endpoint.kind === 'tcp') credentials?.dialler.noteFailure(endpoint, connectedAddress);
    handlers.onFailed(failure);
  };
  const timer = scheduler.after(timeoutMs, () => {
    const detail = `no answer within ${timeoutMs} ms`;
    if (connectedAddress === undefined) fail({ kind: 'unreachable', detail });
    else fail({ kind: 'unreachable', detail: `${detail}, ${FROZEN}`, isFrozen: true });
  });
  const greet = (raw: Socket, hello: Hello): void => {
    const socket = new FrameSocket(raw, {
      maxBodyBytes: MAX_HANDSHAKE_BYTES,
      maxSendBufferBytes: MAX_HANDSHAKE_BYTES,
      scheduler,
    });
    abort = () => socket.close({ kind: 'closedHere' });
    socket.setHandlers({
      onFrame(kind, body) {
        const result = checkReply({ ...options, hello }, kind, body);
        timer.cancel();
        if (result.kind === 'accepted') handlers.onOpen(socket, result);
        else fail(result);
      },
      onClose: (reason) => fail(fromCloseReason(reason)),
    });
    socket.send(encodeHello(hello));
    socket.flush();
  };
  if (endpoint.kind === 'unix') greet(createConnection(endpoint.path), options.hello);
  else if (credentials === undefined) {
    const detail = 'this end cannot use its certificate: there is none';
    scheduler.defer(() => fail({ kind: 'certificate', detail }));
    abort = () => undefined;
  } else {
    const { hello } = options;
    const clusterId = credentials.isInherited
      ? credentials.identity.clusterId
      : hexOf(hello.clusterId);
    abort = credentials.dialler.connect(
      { ...options, endpoint, credentials, clusterId, pid: hello.to, onAddress },
      { onConnected: (socket, to) => greet(socket, { ...hello, to }), onFailed: fail },
    );
  }
  return cancel;
}

/** Validates the server's reply to our hello. */
function checkReply(
  options: DialOptions,
  kind: number,
  body: Uint8Array,
): Acceptance | DialFailure {
  const { hello, membership } = options;
  if (kind !== FRAME_KIND.helloReply) {
    return { kind: 'protocolError', detail: `a frame of kind ${kind} before the handshake` };
  }
  const decoded = decodeHelloReply(body);
  if (!decoded.ok) return { kind: 'protocolError', detail: decoded.error.reason };
  const reply: HelloReply = decoded.value;
  if (reply.kind === 'rejected') {
    return { kind: 'rejected', reason: reply.reason, detail: reply.message };
  }
  if (!hasEqualBytes(reply.clusterId, hello.clusterId)) {
    return { kind: 'wrongNode', detail: 'the node belongs to another cluster' };
  }
  if (reply.pid !== hello.to && hello.to !== 0) {
    return { kind: 'wrongNode', detail: `node ${reply.pid} answered in place of ${hello.to}` };
  }
  if (reply.version < hello.lowestVersion || reply.version > hello.highestVersion) {
    return { kind: 'protocolError', detail: `protocol version ${reply.version} was not offered` };
  }
  // A node that joined later reports no membership and is not checked.
  const theirs = reply.membership ?? membership;
  const difference = membership && theirs && differenceOf(membership, theirs);
  if (difference === undefined) return reply;
  const { key, ours, theirs: said } = difference;
  const detail = `${key} is ${said} on the peer, but ${ours} on this node`;
  return { kind: 'otherMembership', detail };
}

function fromCloseReason(reason: CloseReason): DialFailure {
  if (reason.kind === 'protocolError') return { kind: 'protocolError', detail: reason.detail };
  const detail = 'detail' in reason ? reason.detail : undefined;
  const cause = reason.kind === 'disconnected' ? reason.cause : undefined;
  return {
    kind: 'unreachable',
    detail: detail ?? 'closed before the handshake',
    hasNoListener: cause && hasNoListener(cause),
  };
}
