/**
 * Gives the clients of a replaced cluster certificates of this one, after `restore --keep-clients`.
 * This is all that an old certificate allows (N47). The new one has the same key, name and serial,
 * so the client keeps its rights.
 */

import { OmnikvError } from '../../../base/errors.js';
import { describeIdentity } from '../../../base/identity.js';
import {
  keyIdOf,
  renewalAnswerCodec,
  SUCCESSOR_PROTOCOL,
  successorRequestCodec,
  type Authority,
  type issueCertificate,
  type RenewalAnswer,
} from '../../../io/certificates/index.js';
import type { AuditLog } from '../../../io/platform/audit-log.js';
import type { CallService, ServiceCaller } from '../../../io/transport/port/node-service.js';
import type { AccessState } from '../../../logic/kv/model/access.js';
import { trustedIn, type PublicAuthority } from '../../../logic/kv/model/authority.js';
import type { Predecessor } from '../../../logic/kv/predecessors.js';
import type { OwnRequests } from '../access/own-requests.js';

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
  readonly audit: Pick<AuditLog, 'around'>;
}

export class SuccessorRenewals implements CallService {
  readonly protocol = SUCCESSOR_PROTOCOL;
  readonly #options: SuccessorRenewalsOptions;
  /** The last certificate of each serial, so that a client cannot keep the signer busy. */
  readonly #issued = new Map<number, { keyHash: string; certificate: Promise<string> }>();

  constructor(options: SuccessorRenewalsOptions) {
    this.#options = options;
  }

  extraAuthority(): string | undefined {
    return this.#options.applied()?.access.authority?.droppedNext?.certificate;
  }

  async handle(caller: ServiceCaller, request: Uint8Array): Promise<Uint8Array> {
    const { clusterId } = successorRequestCodec.decode(request);
    const answer = await this.#options.audit.around(
      { credential: describeIdentity(caller.identity), address: caller.address },
      { action: 'authority.renew' },
      () => this.#renew(caller, clusterId),
      ({ certificate }) => ({
        isIssued: certificate !== undefined,
        from: caller.identity.clusterId,
      }),
    );
    return renewalAnswerCodec.encode(answer);
  }

  async #renew(caller: ServiceCaller, replacedId: string): Promise<RenewalAnswer> {
    const { clusterId, requests, signerFor } = this.#options;
    const { identity } = caller;
    const who = describeIdentity(identity);
    // A client may have stored its new certificate, and have died before it stored the new id.
    const isRenewed = identity.clusterId === clusterId;
    this.#requirePredecessor(replacedId);
    if (!isRenewed) this.#requirePredecessor(identity.clusterId);
    if (identity.role === 'node')
      throw new OmnikvError('OMNIKV_CERTIFICATE', `${who} is not a client`);
    // This read is linearizable, so a revocation counts at once, and a client needs a quorum to follow.
    const { grants, authority } = await requests.readAuthority();
    const grant = grants.find(({ serial }) => serial === identity.serial);
    if (grant?.name !== identity.name || grant.role !== identity.role) {
      const message = `the restored cluster ${clusterId} has no credential for ${who}: it was revoked, or the restore did not keep it; invite it again`;
      throw new OmnikvError('OMNIKV_NOT_ALLOWED', message);
    }
    const phase = authority?.phase;
    const isRotating = phase?.next !== undefined;
    if (isRenewed) return { certificate: undefined, authorities: [], isRotating };
    if (phase !== undefined && phase.name !== 'both') {
      const message = `${who} has a certificate of an authority that the cluster no longer uses`;
      throw new OmnikvError('OMNIKV_CERTIFICATE', message);
    }
    const signer = signerFor(phase?.current);
    const authorities = (phase ? trustedIn(phase) : [signer]).map(({ certificate }) => certificate);
    return { certificate: await this.#issue(caller, signer), authorities, isRotating };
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

  #issue({ identity, publicKey }: ServiceCaller, signer: Authority): Promise<string> {
    const { clusterId, issue } = this.#options;
    const keyHash = keyIdOf(publicKey);
    const earlier = this.#issued.get(identity.serial);
    if (earlier?.keyHash === keyHash) return earlier.certificate;
    const certificate = issue(signer, { identity: { ...identity, clusterId }, publicKey });
    this.#issued.set(identity.serial, { keyHash, certificate });
    certificate.catch(() => this.#issued.delete(identity.serial));
    return certificate;
  }
}
