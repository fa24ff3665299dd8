/** Passes the key of an authority from node to node, because the log must not hold it (N20). */

import { optional, text } from '../../../base/codec/fields.js';
import { describeIdentity } from '../../../base/identity.js';
import type { Configuration } from '../../../base/membership.js';
import { messageCodec, type AuthorityDirectory } from '../../../io/certificates/index.js';
import { DONE, type AuditLog } from '../../../io/platform/audit-log.js';
import type { CallService, ServiceCaller } from '../../../io/transport/port/node-service.js';
import type { AccessState } from '../../../logic/kv/model/access.js';
import { hashField, trustedIn } from '../../../logic/kv/model/authority.js';
import { isRetired } from './issuer-gate.js';

export const KEY_PROTOCOL = 'omnikv-authority-key';

const FAILURE = 'the key of the authority cannot be fetched';
export const keyRequestCodec = messageCodec(hashField, FAILURE);
export const keyAnswerCodec = messageCodec(optional(text(16 * 1024, 'PEM block')), FAILURE);

export interface KeyServiceOptions {
  readonly clusterId: string;
  readonly state: () => AccessState;
  readonly configuration: () => Pick<Configuration, 'members' | 'lastPid'> | undefined;
  readonly directory: Pick<AuthorityDirectory, 'keyOf'>;
  readonly audit?: Pick<AuditLog, 'record'>;
}

export class KeyService implements CallService {
  readonly protocol = KEY_PROTOCOL;
  readonly #options: KeyServiceOptions;

  constructor(options: KeyServiceOptions) {
    this.#options = options;
  }

  async handle({ identity, address }: ServiceCaller, request: Uint8Array): Promise<Uint8Array> {
    const key = this.keyFor(identity, keyRequestCodec.decode(request));
    this.#options.audit?.record(
      { credential: describeIdentity(identity), address },
      { action: 'authority.fetchKey' },
      key === undefined ? { outcome: 'rejected', reason: 'noKey' } : DONE,
    );
    return await Promise.resolve(keyAnswerCodec.encode(key));
  }

  /**
   * Only a listed node gets a key. The applied state must name the key, because this node then also
   * knows of every removal that came before the rotation (N44).
   */
  keyFor(caller: ServiceCaller['identity'], id: string): string | undefined {
    const { clusterId, state, configuration, directory } = this.#options;
    const { nodes, authority } = state();
    const phase = authority?.phase;
    if (caller.clusterId !== clusterId || caller.role !== 'node') return undefined;
    if (phase === undefined || isRetired(caller, phase)) return undefined;
    // A former member stays listed until the leader has removed it.
    const { members = [], lastPid = 0 } = configuration() ?? {};
    const hasLeft = caller.pid <= lastPid && !members.includes(caller.pid);
    if (hasLeft || !nodes.some(({ pid }) => pid === caller.pid)) return undefined;
    return trustedIn(phase).some((each) => each.id === id) ? directory.keyOf(id) : undefined;
  }
}
