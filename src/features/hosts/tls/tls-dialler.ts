/** Implements the transport's `Dialler` with TLS 1.3. A certificate identifies the node (N12). */

import type { SecureContext, TLSSocket } from 'node:tls';

import { reasonOf } from '../../../core/base/errors.ts';
import { describeIdentity } from '../../../core/base/identity.ts';
import { hasNoListener } from '../../../core/base/system-error.ts';
import type { ConnectHandlers, Dialler, NodeTarget } from '../../../core/transport/credentials.ts';
import type { HostResolver } from './host-resolver.ts';
import { systemResolver } from './system-resolver.ts';
import {
  connectTls,
  contextOf,
  describeTlsError,
  isNotTls,
  type TlsConnectHandlers,
} from './tls-connect.ts';
import { authenticate, forwardingProtocol, forwardingTarget } from './tls-context.ts';

export function tlsDialler(resolver: HostResolver = systemResolver()): Dialler {
  return {
    connect: (target, handlers) => connectToNode({ ...target, resolver }, handlers),
    noteFailure: ({ host }, connectedAddress) => resolver.refresh(host, connectedAddress),
  };
}

function connectToNode(
  options: NodeTarget & { readonly resolver: HostResolver },
  { onConnected, onFailed: fail }: ConnectHandlers,
): () => void {
  const { credentials, scheduler } = options;
  let secureContext: SecureContext;
  try {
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
      const found = authenticate(socket, options.clusterId);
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
  const atNode = expecting(options.pid, onConnected);
  if (options.isForwarded !== true) return connectTls(options, { secureContext }, atNode);
  let cancel = connectTls(
    options,
    { secureContext, ALPNProtocols: [forwardingProtocol(options.pid)] },
    expecting(0, (socket, pid) => {
      if (pid === options.pid) onConnected(socket, pid);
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
