/**
 * Reads credentials from PEM: a private key, its certificate, and the certificates of the trusted
 * authorities, in any order. No error quotes the content of a file.
 */

import type { X509Certificate } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';

import { OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import type { Credentials } from '../../../core/transport/credentials.ts';
import { tlsDialler } from '../tls/tls-dialler.ts';
import { identityOfCertificate } from '../tls/certificate-fields.ts';

const MAX_PEM_FILE_BYTES = 64 * 1024;
const PEM_BLOCK = /-----BEGIN ([A-Z ]+)-----[^-]*-----END \1-----/g;

/**
 * Reads `path`, and more authorities from `authorityPath`. Throws `OMNIKV_NO_CREDENTIALS` if a file
 * cannot be read, or if the key, the certificate and the authority do not belong together.
 */
export function readCredentials(path: string, authorityPath?: string): Credentials {
  if (authorityPath === undefined) return parseCredentials(readPemFile(path), path);
  const pem = `${readPemFile(path)}\n${readPemFile(authorityPath)}`;
  return parseCredentials(pem, `${path} with ${authorityPath}`);
}

/** Like `readCredentials`, for a string. Errors call it `source`. */
export function parseCredentials(pem: string, source: string): Credentials {
  // A command on a local cluster never gets here, and must not pay for loading this module.
  const crypto = process.getBuiltinModule('node:crypto');
  const keys = pemBlocks(pem, 'PRIVATE KEY');
  if (keys.length !== 1) throw unusable(source, `found ${keys.length} private keys, not 1`);
  const key = keys[0]!;
  const privateKey = decode(source, 'the private key', () => crypto.createPrivateKey(key));
  const certificates = pemBlocks(pem, 'CERTIFICATE').map((block) => {
    return decode(source, 'a certificate', () => new crypto.X509Certificate(block));
  });
  const own = certificates.find((certificate) => certificate.checkPrivateKey(privateKey));
  if (own === undefined) throw unusable(source, 'no certificate matches the private key');
  const identity = identityOfCertificate(own.subjectAltName, own.serialNumber);
  if (identity === undefined) throw unusable(source, 'the certificate has no valid omnikv:// URI');
  const authorities = certificates.filter((certificate) => certificate !== own && certificate.ca);
  if (!authorities.some((authority) => isSignedBy(own, authority))) {
    throw unusable(source, 'the certificate of the authority that signed it is missing');
  }
  const strings = { key, cert: own.toString(), ca: authorities.map((ca) => ca.toString()) };
  return { identity, dialler: tlsDialler(), pem: () => strings };
}

/** Returns the PEM blocks whose label ends with `label`. */
export function pemBlocks(pem: string, label: 'CERTIFICATE' | 'PRIVATE KEY'): string[] {
  const blocks = [...pem.matchAll(PEM_BLOCK)].filter((match) => match[1]!.endsWith(label));
  return blocks.map((match) => `${match[0]}\n`);
}

/** Throws `OMNIKV_NO_CREDENTIALS`. */
export function readPemFile(path: string): string {
  let reason: string;
  try {
    const status = statSync(path);
    if (status.isFile() && status.size <= MAX_PEM_FILE_BYTES) return readFileSync(path, 'latin1');
    reason = `it is not a file of at most ${MAX_PEM_FILE_BYTES} bytes`;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    reason = code === 'ENOENT' ? 'the file does not exist' : reasonOf(error);
  }
  throw unusable(path, reason);
}

export function decode<Result>(source: string, what: string, parse: () => Result): Result {
  try {
    return parse();
  } catch {
    throw unusable(source, `${what} cannot be decoded`);
  }
}

export function unusable(source: string, reason: string): OmnikvError {
  return new OmnikvError('OMNIKV_NO_CREDENTIALS', `cannot use ${source}: ${reason}`);
}

function isSignedBy(certificate: X509Certificate, authority: X509Certificate): boolean {
  return certificate.checkIssued(authority) && certificate.verify(authority.publicKey);
}
