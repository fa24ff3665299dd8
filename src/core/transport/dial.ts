/**
 * Connects to a node and performs the handshake. Both peers and clients use this.
 *
 * The dialler sends a hello frame that names the cluster and both ends. It validates the reply just
 * as the server validates the hello (N6), because a socket file may lead to another cluster or
 * another node. The kernel still accepts connections for a server that is suspended by a signal
 * (N4), so only a timely reply counts as success.
 */

import { createConnection } from 'node:net';

import { assert } from '../assert.js';
import { hasEqualBytes } from '../bytes.js';
import { HANDSHAKE_TIMEOUT_MS, MAX_HANDSHAKE_BYTES } from '../limits.js';
import { differenceOf, type Membership } from '../membership.js';
import type { Scheduler } from '../platform/ports/index.js';
import type { Acceptance, Hello, HelloReply, RejectionReason } from '../wire/index.js';
import { decodeHelloReply, encodeHello, FRAME_KIND } from '../wire/index.js';
import type { Endpoint } from '../endpoint.js';
import type { CloseReason } from './close-reason.js';
import { FrameSocket } from './frame-socket.js';
import { checkSocketPath } from './unix-address.js';

export interface DialOptions {
  readonly endpoint: Endpoint;
  readonly hello: Hello;
  /** The membership that the remote node must also have (M12). Undefined for clients. */
  readonly membership?: Membership | undefined;
  readonly scheduler: Scheduler;
  readonly timeoutMs?: number | undefined;
}

export type DialFailure =
  | { readonly kind: 'unreachable'; readonly detail: string }
  /** Another cluster or another node answered. */
  | { readonly kind: 'wrongNode'; readonly detail: string }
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
  assert(options.endpoint.kind === 'unix', 'only a Unix socket can be dialled');
  const { path } = options.endpoint;
  checkSocketPath(path);
  const timeoutMs = options.timeoutMs ?? HANDSHAKE_TIMEOUT_MS;
  let failure: DialFailure | undefined;
  let isCancelled = false;
  const socket = new FrameSocket(createConnection(path), {
    maxBodyBytes: MAX_HANDSHAKE_BYTES,
    maxSendBufferBytes: MAX_HANDSHAKE_BYTES,
    scheduler: options.scheduler,
  });
  const timer = options.scheduler.after(timeoutMs, () => {
    failure = { kind: 'unreachable', detail: `no answer within ${timeoutMs} ms` };
    socket.close({ kind: 'handshakeFailed', detail: failure.detail });
  });
  socket.setHandlers({
    onFrame(kind, body) {
      const result = checkReply(options, kind, body);
      timer.cancel();
      if (result.kind === 'accepted') {
        handlers.onOpen(socket, result);
      } else {
        failure = result;
        socket.close({ kind: 'handshakeFailed', detail: result.detail });
      }
    },
    onClose(reason) {
      timer.cancel();
      if (!isCancelled) handlers.onFailed(failure ?? fromCloseReason(reason));
    },
  });
  socket.send(encodeHello(options.hello));
  socket.flush();
  return () => {
    isCancelled = true;
    socket.close({ kind: 'closedHere' });
  };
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
  if (reply.pid !== hello.to) {
    return { kind: 'wrongNode', detail: `node ${reply.pid} answered in place of ${hello.to}` };
  }
  if (reply.version < hello.lowestVersion || reply.version > hello.highestVersion) {
    return { kind: 'protocolError', detail: `protocol version ${reply.version} was not offered` };
  }
  // An older node does not report its membership, and is accepted without the check.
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
  return { kind: 'unreachable', detail: detail ?? 'closed before the handshake' };
}
