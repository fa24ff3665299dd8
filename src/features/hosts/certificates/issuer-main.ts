/**
 * The short-lived process that signs certificates. It reads a `SigningOrder` from standard input,
 * and writes a JSON array of certificates in PEM to standard output.
 *
 * The library takes a quarter of a second to load and patches `Reflect`, so neither a node nor a
 * user's program may import it (N22).
 */

import 'reflect-metadata';

import * as x509 from '@peculiar/x509';
import { createPrivateKey } from 'node:crypto';
import { json } from 'node:stream/consumers';

import { reasonOf } from '../../../core/base/errors.ts';
import type { CertificateOrder, SigningOrder } from './signing-order.ts';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
/** A certificate is always valid, so that a wrong clock cannot stop a cluster (N13). */
const NOT_BEFORE = new Date('1970-01-01T00:00:00Z');
const NOT_AFTER = new Date('9999-12-31T23:59:59Z');

async function signAll(order: SigningOrder): Promise<string[]> {
  const der = createPrivateKey(order.authorityKey).export({ type: 'pkcs8', format: 'der' });
  const signingKey = await crypto.subtle.importKey('pkcs8', der, ALGORITHM, false, ['sign']);
  const { authorityCertificate: pem } = order;
  const authority = pem === undefined ? undefined : new x509.X509Certificate(pem);
  return await Promise.all(
    order.certificates.map(async (wanted) => {
      const subject = new x509.Name([{ CN: [wanted.commonName] }]);
      const publicKey = new x509.PublicKey(wanted.publicKey);
      const certificate = await x509.X509CertificateGenerator.create({
        serialNumber: wanted.serialNumber,
        subject,
        issuer: authority?.subjectName ?? subject,
        notBefore: NOT_BEFORE,
        notAfter: NOT_AFTER,
        signingAlgorithm: ALGORITHM,
        publicKey,
        signingKey,
        extensions: [
          ...usageExtensions(wanted.usage),
          new x509.SubjectAlternativeNameExtension([...wanted.alternativeNames]),
          await x509.SubjectKeyIdentifierExtension.create(publicKey),
          await x509.AuthorityKeyIdentifierExtension.create(authority?.publicKey ?? publicKey),
        ],
      });
      return `${certificate.toString('pem')}\n`;
    }),
  );
}

function usageExtensions(usage: CertificateOrder['usage']): x509.Extension[] {
  if (usage === 'authority') {
    return [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true),
    ];
  }
  const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
  const purposes = { node: [serverAuth, clientAuth], client: [clientAuth], server: [serverAuth] };
  return [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
    new x509.ExtendedKeyUsageExtension(purposes[usage]),
  ];
}

json(process.stdin)
  // A syntax error would quote the input, which holds the key.
  .catch(() => Promise.reject(new Error('the order is not JSON')))
  .then((order) => signAll(order as SigningOrder))
  .then(
    (certificates) => process.stdout.write(JSON.stringify(certificates)),
    (error: unknown) => {
      process.stderr.write(reasonOf(error));
      process.exitCode = 1;
    },
  );
