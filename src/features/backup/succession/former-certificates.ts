/**
 * The certificates that a node had before a rotation, for old hosts that trust no later authority (N63).
 *
 * `former.pem` has the node's old key, its certificate and the authorities of that time, and never
 * the key of an authority. A blank line separates the entries of several rotations.
 */

import { reasonOf } from '../../../core/base/errors.ts';
import type { Credentials } from '../../../core/transport/credentials.ts';
import {
  describeAuthority,
  isOwnAuthority,
  issuerOf,
  parseCredentials,
  readText,
  replaceText,
} from '../../hosts/certificates/index.ts';
import type { FileSystem, Logger } from '../../../core/base/platform/ports/index.ts';

/** A node's credentials, with what a handshake must look up quickly. */
export interface NamedCredentials {
  readonly credentials: Credentials;
  /** The name of the authority that has signed the certificate. */
  readonly issuer: string;
  /** The ALPN protocols with which a caller names the authorities that it trusts. */
  readonly hints: readonly string[];
}

const named = new WeakMap<Credentials, NamedCredentials>();

export function withNames(credentials: Credentials): NamedCredentials {
  const known = named.get(credentials);
  if (known !== undefined) return known;
  const { cert, ca } = credentials.pem();
  const hints = ca.filter(isOwnAuthority).map((each) => hintOf(describeAuthority(each).name));
  named.set(credentials, { credentials, issuer: issuerOf(cert), hints });
  return named.get(credentials)!;
}

export function hintOf(authorityName: string): string {
  return `omnikv-trusts/${authorityName}`;
}

export class FormerCertificates {
  readonly #fileSystem: FileSystem;
  readonly #path: string;
  #entries: readonly NamedCredentials[] = [];

  /** A file that cannot be used is only logged, because the node needs none of it to serve. */
  constructor(fileSystem: FileSystem, path: string, logger: Logger) {
    this.#fileSystem = fileSystem;
    this.#path = path;
    try {
      const texts = readText(fileSystem, path)?.split('\n\n') ?? [];
      this.#entries = texts.map((text) => withNames(parseCredentials(text, path)));
    } catch (error) {
      logger.warn('former-certificates-not-read', { reason: reasonOf(error) });
    }
  }

  /** The oldest comes first. */
  get entries(): readonly NamedCredentials[] {
    return this.#entries;
  }

  /** Stores the credentials durably, in place of earlier ones from the same authority. */
  keep(credentials: Credentials): void {
    const { key, cert, ca } = credentials.pem();
    // An authority that the operator has added to `tls/ca.pem` must end when it is removed there.
    const pem = { key, cert, ca: ca.filter(isOwnAuthority) };
    const added = withNames({ ...credentials, pem: () => pem });
    const entries = [...this.#entries.filter(({ issuer }) => issuer !== added.issuer), added];
    const texts = entries.map((entry) => {
      const own = entry.credentials.pem();
      return [own.key, own.cert, ...own.ca].map((block) => block.trim()).join('\n');
    });
    replaceText(this.#fileSystem, this.#path, `${texts.join('\n\n')}\n`);
    this.#entries = entries;
  }
}
