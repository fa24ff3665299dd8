/**
 * The certificate that a Redis gateway presents to ordinary TLS clients, which check its host names.
 * It has no omnikv identity and is not valid for a client, so no node accepts it.
 */

import { createPrivateKey, X509Certificate } from 'node:crypto';

import { OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import { decode, pemBlocks, readPemFile, unusable } from './credentials.ts';
import { createKey, issueHostCertificate, type Authority } from './issue.ts';

/** In PEM, as `node:tls` takes them. `cert` may be a chain. */
export interface ServerCertificate {
  readonly key: string;
  readonly cert: string;
}

export interface CertificateFiles {
  readonly certificateFile: string;
  readonly keyFile: string;
}

/** The key is new, and is never written to a file. */
export async function issueServerCertificate(
  authority: Authority,
  hosts: readonly string[],
): Promise<ServerCertificate> {
  const { privateKey, publicKey } = createKey();
  return { key: privateKey, cert: await issueHostCertificate(authority, hosts, publicKey) };
}

/** Throws `OMNIKV_INVALID_CONFIG`, which never quotes a file. */
export function readServerCertificate(files: CertificateFiles): ServerCertificate {
  try {
    return readPair(files);
  } catch (error) {
    throw new OmnikvError('OMNIKV_INVALID_CONFIG', reasonOf(error), {
      suggestions: [
        "The gateway needs PEM: its own certificate first, then any intermediate ones, and the certificate's key without a passphrase.",
      ],
    });
  }
}

/**
 * When clients begin to reject the chain, in milliseconds since 1970: at the first expiry of the
 * server's certificate or an intermediate one. A client has its own copy of a root.
 */
export function expiryOf({ cert }: ServerCertificate): number {
  const chain = pemBlocks(cert, 'CERTIFICATE').map((block) => new X509Certificate(block));
  const checked = chain.filter(({ subject, issuer }, at) => at === 0 || subject !== issuer);
  return Math.min(...checked.map(({ validTo }) => Date.parse(validTo)));
}

function readPair({ certificateFile, keyFile }: CertificateFiles): ServerCertificate {
  const chain = pemBlocks(readPemFile(certificateFile), 'CERTIFICATE');
  const [own] = chain.map((block) => {
    return decode(certificateFile, 'a certificate', () => new X509Certificate(block));
  });
  if (own === undefined) throw unusable(certificateFile, 'it holds no certificate');
  const [key] = pemBlocks(readPemFile(keyFile), 'PRIVATE KEY');
  if (key === undefined) throw unusable(keyFile, 'it holds no private key');
  if (!own.checkPrivateKey(decode(keyFile, 'the private key', () => createPrivateKey(key)))) {
    throw unusable(keyFile, `it is not the key of the first certificate in ${certificateFile}`);
  }
  return { key, cert: chain.join('') };
}
