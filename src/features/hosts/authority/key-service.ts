/** Passes the key of an authority from node to node, because the log must not hold it (N20). */

import type { Configuration } from '../../../core/base/membership.ts';
import type { AuthorityDirectory } from '../certificates/index.ts';
import type { Handler } from '../port-services/index.ts';
import type { ServiceCaller } from '../port/node-service.ts';
import type { AccessState } from '../../../core/store/kv/model/access.ts';
import { trustedIn } from '../../../core/store/kv/model/authority.ts';
import { isRetired } from './issuer-gate.ts';

export interface KeyServiceOptions {
  readonly clusterId: string;
  readonly state: () => AccessState;
  readonly configuration: () => Pick<Configuration, 'members' | 'lastPid'> | undefined;
  readonly directory: Pick<AuthorityDirectory, 'keyOf'>;
}

export class KeyService implements Handler<'authorityKey'> {
  readonly #options: KeyServiceOptions;

  constructor(options: KeyServiceOptions) {
    this.#options = options;
  }

  /**
   * Only a listed node gets a key. The applied state must name the key, because this node then also
   * knows of every removal that came before the rotation (N44).
   */
  handle(id: string, { identity: caller }: Pick<ServiceCaller, 'identity'>): string | undefined {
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
