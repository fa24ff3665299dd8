/** The TLS settings that both ends use, and the check of the other end's certificate. */

import type * as Tls from 'node:tls';

import { identityOfCertificate } from './certificate-fields.ts';
import { describeIdentity, type Identity, type NodeIdentity } from '../../../core/base/identity.ts';
import type { Credentials } from '../../../core/transport/credentials.ts';

/** Loads `node:tls` on first use, so that a process that uses no TCP never pays for it. */
export function loadTls(): typeof Tls {
  return process.getBuiltinModule('node:tls');
}

/** Without credentials, a context trusts no authority and is good only for a pre-shared key. */
export function contextOptions(credentials: Credentials | undefined): Tls.SecureContextOptions {
  const { key, cert, ca = [] } = credentials?.pem() ?? {};
  // Without tickets no session can be resumed. Every connection then presents a certificate anew,
  // and a "reused" session can only mean a pre-shared key (N15).
  const secureOptions = process.getBuiltinModule('node:crypto').constants.SSL_OP_NO_TICKET;
  return { key, cert, ca: [...ca], minVersion: 'TLSv1.3', secureOptions };
}

/** The ALPN protocol with which a client asks a node to forward its connection to node `pid`. */
export function forwardingProtocol(pid: number): string {
  return `omnikv-forward/${pid}`;
}

/** The inverse of `forwardingProtocol`. Returns undefined for any other protocol. */
export function forwardingTarget({ alpnProtocol }: Tls.TLSSocket): number | undefined {
  const [, digits] = /^omnikv-forward\/(\d{1,10})$/.exec(String(alpnProtocol)) ?? [];
  return digits === undefined ? undefined : Number(digits);
}

export interface CertificateProblem {
  readonly problem: 'missing' | 'untrusted' | 'unnamed' | 'otherCluster';
  /** A clause whose subject is the other end, such as "it has no certificate". */
  readonly detail: string;
  /** The holder that a certificate of another cluster names. Nothing has verified it. */
  readonly claimed?: Identity;
}

/**
 * Returns the identity of the other end of a completed handshake. `authorized` alone proves nothing:
 * Node also sets it for a connection by a pre-shared key, which has no certificate (N15).
 */
export function authenticate(
  socket: Tls.TLSSocket,
  clusterId: string,
): Identity | CertificateProblem {
  // The object is empty if there is no certificate, and null if the socket has been destroyed.
  const certificate = socket.getPeerCertificate() as Partial<Tls.PeerCertificate> | null;
  if (certificate?.serialNumber === undefined) {
    return { problem: 'missing', detail: 'it has no certificate' };
  }
  const identity = identityOfCertificate(certificate.subjectaltname, certificate.serialNumber);
  if (identity === undefined) {
    return { problem: 'unnamed', detail: 'its certificate is not one of omnikv' };
  }
  const whose = `its certificate (${describeIdentity(identity)})`;
  if (identity.clusterId !== clusterId) {
    const [theirs, ours] = [identity.clusterId.slice(0, 8), clusterId.slice(0, 8)];
    const detail = `${whose} belongs to another cluster, ${theirs} instead of ${ours}`;
    return { problem: 'otherCluster', detail, claimed: identity };
  }
  if (socket.authorized) return identity;
  const code = String(socket.authorizationError);
  const fault = /^CERT_(?:HAS_EXPIRED|NOT_YET_VALID)$/.test(code)
    ? 'is not valid at this time'
    : "was not issued by this cluster's authority for this purpose";
  return { problem: 'untrusted', detail: `${whose} ${fault} (${code})` };
}

/** The common name of the authority that the other end's certificate names as its issuer. */
export function issuerOfPeer(socket: Tls.TLSSocket): string | undefined {
  const certificate = socket.getPeerCertificate() as Partial<Tls.PeerCertificate> | null;
  const name: unknown = certificate?.issuer?.CN;
  return typeof name === 'string' ? name : undefined;
}

/** Returns the other end if a trusted authority has certified it as a node, of whichever cluster. */
export function nodeOfAuthority(socket: Tls.TLSSocket): NodeIdentity | undefined {
  const identity = holderOfAuthority(socket);
  return identity?.role === 'node' ? identity : undefined;
}

/** Returns the other end if a trusted authority or one of `extra` has certified it, for whichever cluster. */
export function holderOfAuthority(
  socket: Tls.TLSSocket,
  extra: readonly string[] = [],
): Identity | undefined {
  const certificate = socket.getPeerCertificate() as Partial<Tls.PeerCertificate> | null;
  if (certificate?.serialNumber === undefined) return undefined;
  if (!socket.authorized && !extra.some((each) => isSignedBy(certificate.raw!, each)))
    return undefined;
  return identityOfCertificate(certificate.subjectaltname, certificate.serialNumber);
}

/** The node that the other end's certificate names. Nothing has verified it. */
export function claimedNode(socket: Tls.TLSSocket): NodeIdentity | undefined {
  const certificate = socket.getPeerCertificate() as Partial<Tls.PeerCertificate> | null;
  if (certificate?.serialNumber === undefined) return undefined;
  const identity = identityOfCertificate(certificate.subjectaltname, certificate.serialNumber);
  return identity?.role === 'node' ? identity : undefined;
}

/** The handshake proves the other end's key even if OpenSSL does not trust its certificate. */
function isSignedBy(certificate: Buffer, authority: string): boolean {
  const { X509Certificate } = process.getBuiltinModule('node:crypto');
  try {
    const [own, issuer] = [new X509Certificate(certificate), new X509Certificate(authority)];
    return own.checkIssued(issuer) && own.verify(issuer.publicKey);
  } catch {
    // Any stranger can cause this call, and an exception from it would end the process.
    return false;
  }
}
