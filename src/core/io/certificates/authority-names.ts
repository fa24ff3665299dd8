/** Identifies authorities and keys. */

import { createHash, createPublicKey, X509Certificate, type KeyObject } from 'node:crypto';

import type { PublicAuthority } from '../../logic/kv/model/authority.js';
import { decode, pemBlocks } from './credentials.js';

/** The SHA-256 of the public key, in hex. `pem` is a public key, a private key or a certificate. */
export function keyIdOf(pem: string): string {
  return idOf(decode('a key file', 'the key', () => createPublicKey(pem)));
}

function idOf(publicKey: KeyObject): string {
  const pem = publicKey.export({ type: 'spki', format: 'pem' });
  return createHash('sha256').update(pem).digest('hex');
}

export function describeAuthority(certificate: string): PublicAuthority {
  const parsed = parse(certificate);
  const name = commonNameOf(parsed.subject);
  return { id: idOf(parsed.publicKey), name, certificate: parsed.toString() };
}

/** The name of the authority that signed the first certificate in `pem`. */
export function issuerOf(pem: string): string {
  return commonNameOf(parse(pemBlocks(pem, 'CERTIFICATE')[0] ?? '').issuer);
}

/** False for an authority that the operator has added to a file. A rotation leaves those alone. */
export function isOwnAuthority(certificate: string): boolean {
  const { ca, subjectAltName } = parse(certificate);
  return ca && subjectAltName?.startsWith('URI:omnikv://') === true;
}

function parse(certificate: string): X509Certificate {
  return decode('a PEM file', 'a certificate', () => new X509Certificate(certificate));
}

function commonNameOf(distinguishedName: string): string {
  return /^CN=(.*)$/m.exec(distinguishedName)?.[1] ?? '';
}
