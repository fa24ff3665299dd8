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
import type { SecureContext, TLSSocket } from 'node:tls';

import { hasEqualBytes, hexOf } from '../base/bytes.ts';
import { reasonOf } from '../base/errors.ts';
import { describeIdentity, type Credentials } from '../base/identity.ts';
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
import type { Endpoint, TcpEndpoint } from '../base/endpoint.ts';
import type { CloseReason } from './close-reason.ts';
import { FrameSocket } from './frame-socket.ts';
import type { HostResolver } from '../../features/hosts/tls/host-resolver.ts';
import { systemResolver } from '../../features/hosts/tls/system-resolver.ts';
import type { TcpConnectOptions } from '../../features/hosts/tls/tcp-connect.ts';
import {
  connectTls,
  contextOf,
  describeTlsError,
  isNotTls,
  type TlsConnectHandlers,
} from '../../features/hosts/tls/tls-connect.ts';
import {
  authenticate,
  forwardingProtocol,
  forwardingTarget,
  type CertificateProblem,
} from '../../features/hosts/tls/tls-context.ts';
import { checkSocketPath } from './unix-address.ts';

export interface DialOptions {
  readonly endpoint: Endpoint;
  /** Required for a TCP endpoint. */
  readonly credentials?: Credentials | undefined;
  /** Default: the system's resolver. */
  readonly resolver?: HostResolver | undefined;
  readonly onAddress?: TcpConnectOptions['onAddress'];
  /** Called if the other end presents an omnikv certificate, whether or not it is accepted. */
  readonly onCertificate?: (() => void) | undefined;
  /** Whether any node may answer at the TCP endpoint, and is to forward the connection (N30). */
  readonly isForwarded?: boolean | undefined;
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
  | {
      readonly kind: 'unreachable';
      readonly detail: string;
      /** The host accepted the TCP connection, and the process stayed silent. */
      readonly isFrozen?: true;
      readonly hasNoListener?: boolean | undefined;
    }
  /** Another cluster or another node answered. */
  | { readonly kind: 'wrongNode'; readonly detail: string }
  /** This end has no certificate, or does not accept that of the other end. */
  | {
      readonly kind: 'certificate';
      readonly detail: string;
      readonly problem?: CertificateProblem['problem'];
    }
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
  const { endpoint, scheduler } = options;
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
    if (endpoint.kind === 'tcp') {
      (options.resolver ?? systemResolver()).refresh(endpoint.host, connectedAddress);
    }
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
  else abort = connectToNode({ ...options, endpoint, onAddress }, greet, fail);
  return cancel;
}

/** Opens a TLS connection, and passes it to `greet` with a hello for the node that answered. */
function connectToNode(
  options: DialOptions & { readonly endpoint: TcpEndpoint },
  greet: (socket: Socket, hello: Hello) => void,
  fail: (failure: DialFailure) => void,
): () => void {
  const { credentials, hello, scheduler } = options;
  let secureContext: SecureContext;
  try {
    if (credentials === undefined) throw new Error('there is none');
    secureContext = contextOf(credentials);
  } catch (error) {
    // OpenSSL rejects some keys that decode well, such as weak ones.
    const detail = `this end cannot use its certificate: ${reasonOf(error)}`;
    scheduler.defer(() => fail({ kind: 'certificate', detail }));
    return () => undefined;
  }
  /** Calls `next` only if the certificate is that of node `pid`, or of any node if `pid` is 0. */
  const expecting = (
    pid: number,
    next: (socket: TLSSocket, pid: number) => void,
  ): TlsConnectHandlers => ({
    onSecure(socket) {
      const found = authenticate(socket, certifiedClusterOf(options));
      const isOmnikv = !('problem' in found) || !['missing', 'unnamed'].includes(found.problem);
      if (isOmnikv) options.onCertificate?.();
      if (!('problem' in found) && found.role === 'node' && [0, found.pid].includes(pid)) {
        next(socket, found.pid);
        return;
      }
      // Let the handshake's last message leave, so that the other end can log who called.
      socket.end(() => socket.destroy());
      if (!('problem' in found))
        fail({ kind: 'wrongNode', detail: `${describeIdentity(found)} answered in its place` });
      else fail({ kind: 'certificate', detail: found.detail, problem: found.problem });
    },
    onFailed(error) {
      if (isNotTls(error)) fail({ kind: 'certificate', detail: 'it does not speak TLS 1.3' });
      else
        fail({
          kind: 'unreachable',
          detail: describeTlsError(error),
          hasNoListener: hasNoListener(error),
        });
    },
  });
  const atNode = expecting(hello.to, (socket, to) => greet(socket, { ...hello, to }));
  if (options.isForwarded !== true) return connectTls(options, { secureContext }, atNode);
  let cancel = connectTls(
    options,
    { secureContext, ALPNProtocols: [forwardingProtocol(hello.to)] },
    expecting(0, (socket, pid) => {
      if (pid === hello.to) greet(socket, hello);
      else if (forwardingTarget(socket) !== undefined) {
        cancel = connectTls({ socket }, { secureContext }, atNode);
      } else {
        socket.end(() => socket.destroy());
        fail({ kind: 'unreachable', detail: `node ${pid} is too old to forward connections` });
      }
    }),
  );
  return () => cancel();
}

/** The cluster id that the server's certificate must name. */
function certifiedClusterOf({ credentials, hello }: DialOptions): string {
  return credentials?.isInherited ? credentials.identity.clusterId : hexOf(hello.clusterId);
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
