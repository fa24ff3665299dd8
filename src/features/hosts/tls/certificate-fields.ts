/** How an identity is stored in the fields of an X.509 certificate. */

import { parseIdentityUri, type Identity } from '../../../core/base/identity.ts';

/**
 * A serial number is 16 bytes: the tag "OK", 6 random bytes, and the index of the log entry that
 * granted the certificate, or 0 if none did. X.509 requires serial numbers to be unique, and
 * several certificates can have the index 0.
 */
const SERIAL = /^4f4b[0-9a-f]{12}(00[01][0-9a-f]{13})$/i;

/** Returns the serial number in hexadecimal. `randomHex` has 12 digits. */
export function formatSerialNumber(serial: number, randomHex: string): string {
  return `4f4b${randomHex}${serial.toString(16).padStart(16, '0')}`;
}

/**
 * Reads the identity from the fields as Node prints them. Returns undefined unless the certificate
 * has exactly one omnikv URI, which must be valid. A serial number of another format counts as
 * index 0. The caller must verify the certificate's signature.
 */
export function identityOfCertificate(
  subjectAltName: string | undefined,
  serialNumber: string,
): Identity | undefined {
  // Node escapes a comma inside a name, so a name cannot pose as two.
  const uris = (subjectAltName ?? '').split(', ').filter((name) => name.startsWith('URI:omnikv:'));
  if (uris.length !== 1) return undefined;
  const serial = Number.parseInt(SERIAL.exec(serialNumber)?.[1] ?? '0', 16);
  return parseIdentityUri(uris[0]!.slice('URI:'.length), serial);
}
