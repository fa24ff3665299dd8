/**
 * One request to a node, and its response, between two ends that have the same certificate authority,
 * whatever their clusters. This is how the nodes of a replaced cluster learn of its successor (N34),
 * and how keys and certificates travel in a rotation. The caller selects the service by ALPN, and the
 * frames are those of a `PskService`.
 */

import type { TcpEndpoint } from '../../../base/endpoint.js';
import type { OmnikvError } from '../../../base/errors.js';
import type { CertifiedIdentity, Credentials, NodeIdentity } from '../../../base/identity.js';
import { MAX_PSK_FRAME_BYTES } from '../../../base/limits.js';
import { FRAME_KIND } from '../../../logic/wire/index.js';
import { decodePskReply, encodePskRequest } from '../../../logic/wire/psk-codec.js';
import type { Scheduler } from '../../platform/ports/index.js';
import { FrameSocket } from '../frame-socket.js';
import { connectTls, contextOf } from '../tls/tls-connect.js';
import { nodeOfAuthority } from '../tls/tls-context.js';

export interface ServiceCaller {
  /** The service must check the cluster and the role itself. */
  readonly identity: CertifiedIdentity;
  /** In PEM. The handshake has proved that the caller has its private key. */
  readonly publicKey: string;
  /** The caller's IP address. */
  readonly address: string;
}

export interface CallService {
  /** The ALPN protocol that selects this service. */
  readonly protocol: string;
  /** The certificates of authorities that this service accepts, although the node does not trust them. */
  extraAuthorities?(): readonly string[];
  /** If this rejects with an `OmnikvError`, the caller gets its code and message. */
  handle(caller: ServiceCaller, request: Uint8Array): Promise<Uint8Array>;
}

export interface NodeCall {
  readonly protocol: string;
  /** Called if the node answers with an error. */
  readonly onRejected?: (error: OmnikvError) => void;
  readonly endpoint: TcpEndpoint;
  readonly credentials: Credentials;
  /** Returns the request for the node that has answered, or undefined to close the connection. */
  readonly requestFor: (node: NodeIdentity) => Uint8Array | undefined;
  readonly scheduler: Scheduler;
  /** The limit for the whole call. */
  readonly timeoutMs: number;
}

export interface NodeAnswer {
  readonly node: NodeIdentity;
  readonly response: Uint8Array;
}

/** Resolves to undefined unless a node with a certificate of the same authority has responded. */
export function callNode(call: NodeCall): Promise<NodeAnswer | undefined> {
  const { endpoint, credentials, scheduler, protocol } = call;
  return new Promise((resolve) => {
    const finish = (answer?: NodeAnswer): void => {
      resolve(answer);
      timer.cancel();
      abort();
    };
    const timer = scheduler.after(call.timeoutMs, () => finish());
    const tls = { secureContext: contextOf(credentials), ALPNProtocols: [protocol] };
    let abort = connectTls({ endpoint, scheduler }, tls, {
      onFailed: () => finish(),
      onSecure(socket) {
        const node = nodeOfAuthority(socket);
        const request = node && call.requestFor(node);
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
            finish(response instanceof Uint8Array ? { node, response } : undefined);
          },
          onClose: () => finish(),
        });
        frames.send(encodePskRequest(request));
      },
    });
  });
}
