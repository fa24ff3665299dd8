/**
 * One request to a node, and its response, between two ends that have the same certificate authority,
 * whatever their clusters. This is how the nodes of a replaced cluster learn of its successor (N34),
 * and how keys and certificates travel in a rotation. The caller selects the service by ALPN, and the
 * frames are those of a `PskService`.
 */

import type { TcpEndpoint } from '../../../core/base/endpoint.ts';
import type { OmnikvError } from '../../../core/base/errors.ts';
import type { CertifiedIdentity, NodeIdentity } from '../../../core/base/identity.ts';
import type { Credentials } from '../../../core/transport/credentials.ts';
import { MAX_PSK_FRAME_BYTES } from '../../../core/base/limits.ts';
import { FRAME_KIND } from '../../../core/log/wire/frame.ts';
import { decodePskReply, encodePskRequest } from './psk-codec.ts';
import type { Scheduler } from '../../../core/base/platform/ports/index.ts';
import { FrameSocket } from '../../../core/transport/frame-socket.ts';
import { connectTls, contextOf } from '../tls/tls-connect.ts';
import { claimedNode, nodeOfAuthority } from '../tls/tls-context.ts';

export interface ServiceCaller {
  /** The service must check the cluster and the role itself. */
  readonly identity: CertifiedIdentity;
  /** In PEM. The handshake has proved that the caller has its private key. */
  readonly publicKey: string;
  /** The caller's IP address. */
  readonly address: string;
  /** False if only one of the service's `extraAuthorities` has certified the caller. */
  readonly isTrusted: boolean;
}

export interface CallService {
  /** The ALPN protocol that selects this service. */
  readonly protocol: string;
  /** The certificates of authorities that this service accepts, although the node does not trust them. */
  extraAuthorities?(): readonly string[];
  /**
   * The certificate and key to present instead of the node's own. The caller has proved nothing yet,
   * so this must be fast and have no effect.
   */
  certificateFor?(hints: readonly string[]): Credentials | undefined;
  /** Called after the handshake, also if the caller then leaves because it does not trust this node. */
  onCaller?(caller: ServiceCaller): void;
  /** If this rejects with an `OmnikvError`, the caller gets its code and message. */
  handle(caller: ServiceCaller, request: Uint8Array): Promise<Uint8Array>;
}

export interface NodeCall {
  readonly protocol: string;
  /** Further ALPN protocols, which are never selected. The service gets them as `hints`. */
  readonly hints?: readonly string[];
  /** Whether a node of an unknown authority is asked too. Its response must then decide nothing. */
  readonly asksUntrusted?: boolean;
  /** Called if the node answers with an error. */
  readonly onRejected?: (error: OmnikvError) => void;
  readonly endpoint: TcpEndpoint;
  readonly credentials: Credentials;
  /** Returns the request for the node that has answered, or undefined to close the connection. */
  readonly requestFor: (node: NodeIdentity, isTrusted: boolean) => Uint8Array | undefined;
  readonly scheduler: Scheduler;
  /** The limit for the whole call. */
  readonly timeoutMs: number;
}

export interface NodeAnswer {
  readonly node: NodeIdentity;
  readonly response: Uint8Array;
  /** False only after a call with `asksUntrusted`. */
  readonly isTrusted: boolean;
}

/** Resolves to undefined unless a node has responded, by default one of the same authority. */
export function callNode(call: NodeCall): Promise<NodeAnswer | undefined> {
  const { endpoint, credentials, scheduler, protocol } = call;
  return new Promise((resolve) => {
    const finish = (answer?: NodeAnswer): void => {
      resolve(answer);
      timer.cancel();
      abort();
    };
    const timer = scheduler.after(call.timeoutMs, () => finish());
    const tls = {
      secureContext: contextOf(credentials),
      ALPNProtocols: [protocol, ...(call.hints ?? [])],
    };
    let abort = connectTls({ endpoint, scheduler }, tls, {
      onFailed: () => finish(),
      onSecure(socket) {
        const trusted = nodeOfAuthority(socket);
        const isTrusted = trusted !== undefined;
        const node = trusted ?? (call.asksUntrusted === true ? claimedNode(socket) : undefined);
        const request = node && call.requestFor(node, isTrusted);
        if (node === undefined || request === undefined) {
          // Let the handshake's last message leave, so that the other end logs no failure.
          socket.end(() => socket.destroy());
          finish();
          return;
        }
        const limits = {
          maxBodyBytes: MAX_PSK_FRAME_BYTES,
          maxSendBufferBytes: MAX_PSK_FRAME_BYTES,
        };
        const frames = new FrameSocket(socket, { ...limits, scheduler });
        abort = () => frames.close({ kind: 'closedHere' });
        frames.setHandlers({
          onFrame(kind, body) {
            const reply = kind === FRAME_KIND.pskReply ? decodePskReply(body) : undefined;
            const response = reply?.ok === true ? reply.value : undefined;
            if (response instanceof Error) call.onRejected?.(response);
            finish(response instanceof Uint8Array ? { node, response, isTrusted } : undefined);
          },
          onClose: () => finish(),
        });
        frames.send(encodePskRequest(request));
      },
    });
  });
}
