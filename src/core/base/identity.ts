/**
 * Who is at the other end of a connection. Over TCP, the URI in a verified certificate is the only
 * source of an identity (N15): `omnikv://CLUSTER_ID/node/2` or `omnikv://CLUSTER_ID/writer/shop`.
 */

import { MAX_PID } from './limits.ts';

export const CLIENT_ROLES = ['admin', 'writer', 'reader'] as const;

export type ClientRole = (typeof CLIENT_ROLES)[number];

interface Issued {
  /** The cluster id, as 32 hexadecimal digits. */
  readonly clusterId: string;
  /**
   * The index of the log entry that granted the certificate. It is 0 if no entry did: for example
   * for a cluster's first nodes, for embedded nodes, for the Unix socket, and for a certificate
   * that another tool issued.
   */
  readonly serial: number;
}

export interface NodeIdentity extends Issued {
  readonly role: 'node';
  readonly pid: number;
}

export interface ClientIdentity extends Issued {
  readonly role: ClientRole;
  readonly name: string;
}

export type Identity = NodeIdentity | ClientIdentity;

/** The identity in a verified certificate, with the common name of the authority that signed it. */
export type CertifiedIdentity = Identity & { readonly issuer?: string | undefined };

/**
 * The identity of an accepted connection. `isLocal` is true for the Unix socket, on which a client
 * is the admin `local` and a peer is the node that it claims to be (N7). Over TCP, a client can
 * have the role `node`: commands on a node's host present that node's certificate.
 */
export type Caller = CertifiedIdentity & { readonly isLocal: boolean };

/** Whether this is the name of an authority that omnikv created, and not of one that an operator added. */
export function isAuthorityName(name: string): boolean {
  return name.startsWith('omnikv ');
}

export function isClientName(text: string): boolean {
  return /^[a-z0-9][a-z0-9._-]{0,62}$/.test(text);
}

/** Returns `node 2` or `writer shop`. */
export function describeIdentity(identity: Identity): string {
  return `${identity.role} ${holderOf(identity)}`;
}

export function identityUri(identity: Identity): string {
  return `omnikv://${identity.clusterId}/${identity.role}/${holderOf(identity)}`;
}

/** The inverse of `identityUri`. Returns undefined for any other string. */
export function parseIdentityUri(uri: string, serial: number): Identity | undefined {
  const [, clusterId, word, name] = /^omnikv:\/\/([0-9a-f]{32})\/([a-z]+)\/(.+)$/.exec(uri) ?? [];
  if (clusterId === undefined || name === undefined) return undefined;
  if (word === 'node') {
    const isPid = /^[1-9][0-9]{0,9}$/.test(name) && Number(name) <= MAX_PID;
    return isPid ? { clusterId, role: 'node', pid: Number(name), serial } : undefined;
  }
  const role = CLIENT_ROLES.find((candidate) => candidate === word);
  return role !== undefined && isClientName(name) ? { clusterId, role, name, serial } : undefined;
}

export function holderOf(identity: Identity): string {
  return identity.role === 'node' ? String(identity.pid) : identity.name;
}
