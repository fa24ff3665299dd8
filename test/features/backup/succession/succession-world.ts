/** Nodes of an old cluster and of its successor, whose calls are delivered in memory. */

import type { NodeIdentity } from '../../../../src/core/base/identity.ts';
import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import { PORT_SERVICES } from '../../../../src/features/hosts/port-services/index.ts';
import type {
  Succession,
  SuccessionOptions,
} from '../../../../src/features/backup/succession/succession.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';

export const [OLD, NEW] = ['a'.repeat(32), 'b'.repeat(32)] as const;
/** The restore was this long before the world's clock began. */
export const RESTORE_AGE_MS = 60_000;
const WALL_MS = 1_000_000;

export class SuccessionWorld {
  readonly Class: typeof Succession;
  readonly scheduler = new ManualScheduler();
  /** The ids of the old nodes that have stopped serving, and of those that have exited. */
  readonly retiring: number[] = [];
  readonly retired: number[] = [];
  /** Links such as `2>db3`, on which no call arrives. */
  readonly cuts = new Set<string>();
  /** Whether a rotation has left the two clusters without a common authority. */
  isEstranged = false;
  readonly #hosts = new Map<
    string,
    { readonly node: NodeIdentity; readonly service: Succession }
  >();

  /** The class is a parameter, so that the bug bank can pass a mutant. */
  constructor(Class: typeof Succession) {
    this.Class = Class;
  }

  /** One of three members, which listens at `dbPID`. */
  oldNode(pid: number, changes: Partial<SuccessionOptions> = {}): Succession {
    const peers = [1, 2, 3].filter((peer) => peer !== pid);
    const members = () => peers.map((peer) => ({ pid: peer, address: `db${peer}:1` }));
    return this.#add(`db${pid}:1`, { clusterId: OLD, pid }, { members, ...changes });
  }

  /** A restored node that listens at `db3`. */
  successor(changes: Partial<SuccessionOptions> = {}): Succession {
    const predecessors = () => [{ clusterId: OLD, replacedAtMs: WALL_MS - RESTORE_AGE_MS }];
    return this.#add('db3:1', { clusterId: NEW, pid: 1 }, { predecessors, ...changes });
  }

  async advance(seconds: number): Promise<void> {
    for (let second = 0; second <= seconds; second++) {
      if (second > 0) this.scheduler.advance(1_000);
      await new Promise(setImmediate);
    }
  }

  #add(
    address: string,
    { clusterId, pid }: Pick<NodeIdentity, 'clusterId' | 'pid'>,
    changes: Partial<SuccessionOptions>,
  ): Succession {
    const node = { clusterId, pid, role: 'node', serial: 0 } as const;
    const service = new this.Class({
      clusterId,
      address,
      members: () => [],
      isRemote: () => true,
      isCut: () => false,
      isTaken: () => true,
      predecessors: () => [],
      ignored: [],
      steadyForMs: () => 0,
      call: (to, requestFor) => {
        const host = this.cuts.has(`${pid}>${to.split(':')[0]}`) ? undefined : this.#hosts.get(to);
        const isTrusted = !this.isEstranged || host?.node.clusterId === clusterId;
        host?.service.onCaller({ identity: node, address });
        const request = host && requestFor(host.node, isTrusted);
        if (host === undefined || request === undefined) return Promise.resolve(undefined);
        const codecs = PORT_SERVICES.succession;
        const claim = host.service.handle(codecs.request.decode(request), {
          identity: node,
          isTrusted,
        });
        return Promise.resolve({
          node: host.node,
          response: codecs.response.encode(claim),
          isTrusted,
        });
      },
      onRetiring: () => void this.retiring.push(pid),
      onRetired: () => void this.retired.push(pid),
      clock: this.scheduler,
      wallMs: () => WALL_MS + this.scheduler.nowMs(),
      scheduler: this.scheduler,
      logger: silentLogger,
      ...changes,
    });
    this.#hosts.set(address, { node, service });
    return service;
  }
}
