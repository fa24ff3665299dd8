/**
 * Decides whether to accept a connection, from the hello frame that opens its handshake (N6). The
 * first matching condition on the left gives the result on the right:
 *
 *     a peer with another's certificate certificate
 *     no protocol version in common     unsupportedVersion
 *     another cluster                   wrongCluster
 *     addressed to another node         wrongTarget (a client may address 0, any node)
 *     this node is stopping             shuttingDown
 *     a peer with this node's own pid   unknownPeer
 *     a client, and this node is full   tooManyConnections
 *     otherwise                         accepted, with the highest common version
 *
 * After a membership change, peers need a protocol version that can decode a stop sign (M6).
 * Membership is not checked here, but the node's `AccessGate` may reject a former member. The
 * dialling node checks the membership in the reply (M12).
 */

import { hasEqualBytes } from '../base/bytes.ts';
import { describeIdentity, type Identity } from '../base/identity.ts';
import type { Pid } from '../log/omnipaxos/model/ballot.ts';
import type { Hello, Rejection, RejectionReason } from '../store/wire/index.ts';
import { PROTOCOL_VERSIONS } from '../store/wire/index.ts';

export interface Host {
  readonly pid: Pid;
  readonly clusterId: Uint8Array;
  readonly isStopping: boolean;
  readonly isFull: boolean;
  /** The lowest protocol version that a peer may use. Clients may use older ones. */
  readonly lowestPeerVersion: number;
}

export type HelloResult = { readonly kind: 'accepted'; readonly version: number } | Rejection;

/** `identity` is that of the caller's certificate, and undefined on the Unix socket. */
export function checkHello(hello: Hello, host: Host, identity?: Identity): HelloResult {
  const isOwnCertificate = identity?.role === 'node' && identity.pid === hello.from;
  if (hello.role === 'peer' && identity !== undefined && !isOwnCertificate) {
    const claim = `${describeIdentity(identity)}, which claims to be node ${hello.from}`;
    return rejected('certificate', `node ${host.pid} rejects ${claim}`);
  }
  const { highest } = PROTOCOL_VERSIONS;
  const lowest = hello.role === 'peer' ? host.lowestPeerVersion : PROTOCOL_VERSIONS.lowest;
  const version = Math.min(hello.highestVersion, highest);
  if (version < Math.max(hello.lowestVersion, lowest)) {
    const theirs = `${hello.lowestVersion} to ${hello.highestVersion}`;
    return rejected(
      'unsupportedVersion',
      `this node supports protocol versions ${lowest} to ${highest}, not ${theirs}`,
    );
  }
  if (!hasEqualBytes(hello.clusterId, host.clusterId)) {
    return rejected('wrongCluster', `node ${host.pid} belongs to another cluster`);
  }
  if (hello.to !== host.pid && (hello.to !== 0 || hello.role === 'peer')) {
    return rejected('wrongTarget', `this is node ${host.pid}, not ${hello.to}`);
  }
  if (host.isStopping) return rejected('shuttingDown', `node ${host.pid} is stopping`);
  if (hello.role === 'peer' && hello.from === host.pid) {
    return rejected('unknownPeer', `this is node ${host.pid} itself`);
  }
  if (hello.role === 'client' && host.isFull) {
    return rejected(
      'tooManyConnections',
      `node ${host.pid} has reached its limit of client connections`,
    );
  }
  return { kind: 'accepted', version };
}

function rejected(reason: RejectionReason, message: string): Rejection {
  return { kind: 'rejected', reason, message };
}
