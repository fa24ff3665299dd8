/**
 * Gives the clients of a replaced cluster certificates of this one, after `restore --keep-clients`.
 * This is all that an old certificate allows (N47). The new one has the same key, name and serial,
 * so the client keeps its rights.
 */

import { OmnikvError } from '../../../core/base/errors.ts';
import { describeIdentity } from '../../../core/base/identity.ts';
import type { Authority, issueCertificate, RenewalAnswer } from '../certificates/index.ts';
import type { Handler, RequestTo } from '../port-services/index.ts';
import type { ServiceCaller } from '../port/node-service.ts';
import type { AccessState } from '../../../core/store/kv/model/access.ts';
import { trustedIn, type PublicAuthority } from '../../../core/store/kv/model/authority.ts';
import type { Predecessor } from '../../../core/store/kv/predecessors.ts';
import type { OwnRequests } from '../access/own-requests.ts';
import { isGranted, IssuedCertificates } from './client-renewal.ts';

export interface SuccessorRenewalsOptions {
  readonly clusterId: string;
  /** What this node has applied. Undefined while it loads its snapshot. */
  readonly applied: () =>
    | { readonly access: AccessState; readonly predecessors: readonly Predecessor[] }
    | undefined;
  readonly requests: Pick<OwnRequests, 'readAuthority'>;
  /** The authority with its key. `current` is undefined if the cluster has never rotated. */
  readonly signerFor: (current: PublicAuthority | undefined) => Authority;
  readonly issue: typeof issueCertificate;
}

export class SuccessorRenewals implements Handler<'successorRenewal'> {
  readonly #options: SuccessorRenewalsOptions;
  readonly #issued: IssuedCertificates;

  constructor(options: SuccessorRenewalsOptions) {
    this.#options = options;
    this.#issued = new IssuedCertificates(options.issue);
  }

  extraAuthorities(): readonly string[] {
    const dropped = this.#options.applied()?.access.authority?.droppedNext;
    return dropped === undefined ? [] : [dropped.certificate];
  }

  async handle(
    { clusterId: replacedId }: RequestTo<'successorRenewal'>,
    { identity, publicKey }: ServiceCaller,
  ): Promise<RenewalAnswer> {
    const { clusterId, requests, signerFor } = this.#options;
    const who = describeIdentity(identity);
    // A client may have stored its new certificate, and have died before it stored the new id.
    const isRenewed = identity.clusterId === clusterId;
    this.#requirePredecessor(replacedId);
    if (!isRenewed) this.#requirePredecessor(identity.clusterId);
    // This read is linearizable, so a revocation counts at once, and a client needs a quorum to follow.
    const state = await requests.readAuthority();
    if (!isGranted(state, identity)) {
      const message = `the restored cluster ${clusterId} has no credential for ${who}: it was revoked, or the restore did not keep it; invite it again`;
      throw new OmnikvError('OMNIKV_NOT_ALLOWED', message);
    }
    const phase = state.authority?.phase;
    const isRotating = phase?.next !== undefined;
    if (isRenewed) return { certificate: undefined, authorities: [], isRotating };
    if (phase !== undefined && phase.name !== 'both') {
      const message = `${who} has a certificate of an authority that the cluster no longer uses`;
      throw new OmnikvError('OMNIKV_CERTIFICATE', message);
    }
    const signer = signerFor(phase?.current);
    const authorities = (phase ? trustedIn(phase) : [signer]).map(({ certificate }) => certificate);
    const request = { identity: { ...identity, clusterId }, publicKey };
    return { certificate: await this.#issued.issue(signer, request), authorities, isRotating };
  }

  #requirePredecessor(otherId: string): void {
    const { clusterId, applied } = this.#options;
    const state = applied();
    if (state === undefined)
      throw new OmnikvError('OMNIKV_OVERLOADED', 'the node is still loading its data');
    if (state.predecessors.some((each) => each.clusterId === otherId)) return;
    const message = `cluster ${clusterId} answers, but was not restored to replace cluster ${otherId}`;
    throw new OmnikvError('OMNIKV_WRONG_CLUSTER', message);
  }
}
