/** Restored clusters of one node each, at the addresses of an old cluster's members, in virtual time. */

import { ABANDONED_CHECK_MS } from '../../../../src/core/base/limits.ts';
import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import { PORT_SERVICES } from '../../../../src/features/hosts/port-services/index.ts';
import {
  Siblings,
  type SiblingsOptions,
} from '../../../../src/features/backup/succession/siblings.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';

const identityOf = (clusterId: string) => ({ clusterId, role: 'node', pid: 1, serial: 0 }) as const;

export class SiblingWorld {
  readonly hosts = new Map<string, { readonly siblings: Siblings; readonly clusterId: string }>();
  callCount = 0;
  trustsCallers = true;
  trustsCalled = true;
  readonly #scheduler = new ManualScheduler();

  /** `lineage` has a letter for the cluster, and then one for each predecessor. The old members were on hosts 1 and 2. */
  start(host: number, lineage: string, changes: Partial<SiblingsOptions> = {}): Siblings {
    const { request, response } = PORT_SERVICES.siblings;
    const [clusterId = '', ...earlier] = lineage.split('');
    const contact = {
      authorities: [],
      addresses: ['db1:1', 'db2:1'],
      sourceIdx: 10 * host,
      firstIdx: 100,
    };
    const siblings = new Siblings({
      clusterId,
      address: `db${host}:1`,
      memberAddresses: () => [],
      predecessors: () => earlier.map((id) => ({ clusterId: id, replacedAtMs: host, contact })),
      appliedIdx: () => 100 + host,
      gatewayCount: () => host,
      call: async (address, _, requestFor) => {
        this.callCount++;
        const called = this.hosts.get(address);
        const bytes = called && requestFor(identityOf(called.clusterId), this.trustsCalled);
        if (called === undefined || bytes === undefined) return undefined;
        const caller = { identity: identityOf(clusterId), isTrusted: this.trustsCallers };
        const answer = response.encode(called.siblings.handle(request.decode(bytes), caller));
        return { node: identityOf(called.clusterId), response: answer, isTrusted: true };
      },
      clock: this.#scheduler,
      wallMs: () => this.#scheduler.nowMs(),
      scheduler: this.#scheduler,
      logger: silentLogger,
      ...changes,
    });
    this.hosts.set(`db${host}:1`, { siblings, clusterId });
    siblings.start();
    return siblings;
  }

  /** Returns the ids that each cluster reports after these checks. */
  async check(count = 1): Promise<string[]> {
    for (let check = 0; check < count; check++) {
      this.#scheduler.advance(ABANDONED_CHECK_MS);
      await new Promise(setImmediate);
    }
    return Array.from(this.hosts.values(), ({ siblings }) =>
      siblings.rivals.map(({ clusterId }) => clusterId).join(),
    );
  }
}
