/** The steps that the renewals for a rotation and for a restore share. */

import type { CertifiedIdentity } from '../../../core/base/identity.ts';
import {
  keyIdOf,
  type Authority,
  type CertificateRequest,
  type issueCertificate,
} from '../certificates/index.ts';
import type { AccessState } from '../../../core/store/kv/model/access.ts';

/** Whether the certificate's credential still exists. Its name may have been given out again (N19). */
export function isGranted({ grants }: AccessState, identity: CertifiedIdentity): boolean {
  const grant = grants.find(({ serial }) => serial === identity.serial);
  return grant?.role === identity.role && grant.name === identity.name;
}

/** Remembers the last certificate of each serial, so that a client cannot keep the signer busy. */
export class IssuedCertificates {
  readonly #issue: typeof issueCertificate;
  readonly #bySerial = new Map<
    number,
    { authority: string; keyHash: string; certificate: Promise<string> }
  >();

  constructor(issue: typeof issueCertificate) {
    this.#issue = issue;
  }

  issue(signer: Authority, request: CertificateRequest): Promise<string> {
    const { serial } = request.identity;
    const [authority, keyHash] = [signer.certificate, keyIdOf(request.publicKey)];
    const earlier = this.#bySerial.get(serial);
    if (earlier?.authority === authority && earlier.keyHash === keyHash) return earlier.certificate;
    const certificate = this.#issue(signer, request);
    this.#bySerial.set(serial, { authority, keyHash, certificate });
    certificate.catch(() => this.#bySerial.delete(serial));
    return certificate;
  }
}
