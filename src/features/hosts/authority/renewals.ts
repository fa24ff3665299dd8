/**
 * Renews the certificates of clients during a rotation. A client gets a certificate of the next
 * authority for the key, name and serial that it has, so its rights and sessions stay (N19, N24).
 *
 * A client calls twice. The first call returns the certificate. The second presents it, which shows
 * that the client has stored it, and only then does the credential count as renewed (N43).
 */

import { OmnikvError } from '../../../core/base/errors.ts';
import { describeIdentity } from '../../../core/base/identity.ts';
import {
  issueCertificate,
  keyIdOf,
  type AuthorityDirectory,
  type RenewalAnswer,
} from '../certificates/index.ts';
import type { LogThrottle } from '../../../core/transport/log-throttle.ts';
import type { Handler } from '../port-services/index.ts';
import type { ServiceCaller } from '../port/node-service.ts';
import {
  renewalOf,
  trustedIn,
  type PublicAuthority,
} from '../../../core/store/kv/model/authority.ts';
import { denialError } from '../../../core/store/kv/model/denials.ts';
import type { OwnRequests } from '../access/own-requests.ts';
import { isGranted, IssuedCertificates } from './client-renewal.ts';
import { isRetired } from './issuer-gate.ts';

export interface RenewalsOptions {
  readonly clusterId: string;
  readonly requests: Pick<OwnRequests, 'readAuthority' | 'change'>;
  readonly directory: Pick<AuthorityDirectory, 'keyOf'>;
  /** Any client can repeat a renewal, and must not push the audit lines out of the log with it (N56). */
  readonly warnings: Pick<LogThrottle, 'warn'>;
}

export class Renewals implements Handler<'renewal'> {
  readonly #options: RenewalsOptions;
  readonly #issued = new IssuedCertificates(issueCertificate);

  constructor(options: RenewalsOptions) {
    this.#options = options;
  }

  async handle(_request: object, caller: ServiceCaller): Promise<RenewalAnswer> {
    const { clusterId, requests, warnings } = this.#options;
    const { identity } = caller;
    const { serial } = identity;
    const who = describeIdentity(identity);
    if (identity.clusterId !== clusterId)
      throw new OmnikvError('OMNIKV_CERTIFICATE', `${who} is not a client of this cluster`);
    const state = await requests.readAuthority();
    if (!isGranted(state, identity))
      throw new OmnikvError('OMNIKV_NOT_ALLOWED', `the access of ${who} was revoked`);
    const { phase, rotation } = state.authority ?? {};
    if (phase === undefined) return { certificate: undefined, authorities: [], isRotating: false };
    if (isRetired(identity, phase)) {
      const message = `${who} has a certificate of an authority that the cluster no longer uses`;
      throw new OmnikvError('OMNIKV_CERTIFICATE', message);
    }
    const { next } = phase;
    const authorities = trustedIn(phase).map(({ certificate }) => certificate);
    const answer = { certificate: undefined, authorities, isRotating: next !== undefined };
    if (next === undefined) return answer;
    if (!rotation!.isReady) throw denialError('nodesBehind');
    const keyHash = keyIdOf(caller.publicKey);
    const known = renewalOf(rotation, serial);
    if (known !== undefined && known.keyHash !== keyHash) {
      const reason = 'it has another key';
      warnings.warn('renewal', 'renewal-rejected', { credential: who, reason });
      throw denialError('otherKey');
    }
    const about = { nextId: next.id, serial };
    if (known === undefined)
      await requests.change({ kind: 'authority', step: { kind: 'issue', ...about, keyHash } });
    if (identity.issuer !== next.name)
      return { ...answer, certificate: await this.#issue(caller, next) };
    await requests.change({ kind: 'authority', step: { kind: 'renewed', ...about } });
    return answer;
  }

  #issue({ identity, publicKey }: ServiceCaller, next: PublicAuthority): Promise<string> {
    const privateKey = this.#options.directory.keyOf(next.id);
    if (privateKey === undefined)
      throw new OmnikvError('OMNIKV_OVERLOADED', 'this node does not have the new key yet');
    return this.#issued.issue({ ...next, privateKey }, { identity, publicKey });
  }
}
