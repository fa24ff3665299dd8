/** Identifies authorities and keys. */

import {
  createHash,
  createPrivateKey,
  createPublicKey,
  X509Certificate,
  type KeyObject,
} from 'node:crypto';

import type { PublicAuthority } from '../../../core/store/kv/model/authority.ts';
import { decode, pemBlocks } from './credentials.ts';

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
  const parsed = parse(certificate);
  return parsed.ca && isOfOmnikv(parsed);
}

/** Says whose certificates a text has. Damaged ones count as neither. */
export function describeCertificates(pem: string): {
  readonly hasOwn: boolean;
  readonly hasForeign: boolean;
} {
  const all = certificatesIn(pem);
  return { hasOwn: all.some(isOfOmnikv), hasForeign: !all.every(isOfOmnikv) };
}

/** Whether `pem` has a certificate for the private key that omnikv has not issued. */
function hasForeignCertificate(pem: string, privateKey: string): boolean {
  const foreign = certificatesIn(pem).filter((each) => !isOfOmnikv(each));
  try {
    return foreign.some((each) => each.checkPrivateKey(createPrivateKey(privateKey)));
  } catch {
    // A damaged key matches no certificate.
    return false;
  }
}

/**
 * Releases before 0.10.0 adopted a project's key, which the project's own certificate still shows.
 * `names` are those in `tls/`.
 */
export function isAdoptedKey(
  privateKey: string,
  names: readonly string[],
  read: (name: string) => string | undefined,
): boolean {
  const certificates = names.filter((name) => /\.(?:crt|cer|pem)$/.test(name));
  return certificates.some((name) => hasForeignCertificate(read(name) ?? '', privateKey));
}

function isOfOmnikv({ subjectAltName }: X509Certificate): boolean {
  return subjectAltName?.startsWith('URI:omnikv://') === true;
}

function certificatesIn(pem: string): X509Certificate[] {
  return pemBlocks(pem, 'CERTIFICATE').flatMap((block) => {
    try {
      return new X509Certificate(block);
    } catch {
      return [];
    }
  });
}

function parse(certificate: string): X509Certificate {
  return decode('a PEM file', 'a certificate', () => new X509Certificate(certificate));
}

function commonNameOf(distinguishedName: string): string {
  return /^CN=(.*)$/m.exec(distinguishedName)?.[1] ?? '';
}
