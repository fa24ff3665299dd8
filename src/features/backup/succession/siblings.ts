/**
 * Finds the other clusters that were restored to replace the same cluster as this one (N66).
 *
 * Two operators can each rescue a survivor whose node the other cannot see. Both new clusters then
 * accept the same clients, and neither has a member at the other's address. Neither stops, because
 * each may have writes that the other lacks.
 */

import { errorIdOf } from '../../../core/base/errors.ts';
import type { NodeIdentity } from '../../../core/base/identity.ts';
import { ABANDONED_CHECK_MS, ABANDONED_WATCH_MS } from '../../../core/base/limits.ts';
import type { Clock, Logger, Scheduler, Timer } from '../../../core/base/platform/ports/index.ts';
import { PORT_SERVICES, type Handler, type RequestTo } from '../../hosts/port-services/index.ts';
import type { NodeAnswer, NodeCall } from '../../hosts/port/node-service.ts';
import type { Predecessor } from '../../../core/store/kv/predecessors.ts';
import type { Branch, Sibling } from '../../../core/store/wire/node-conditions.ts';
import { Rivals } from './rivals.ts';

const SERVICE = PORT_SERVICES.siblings;
/** The holder of a retired authority's key can name any number of clusters. */
const MAX_SIBLINGS = 16;

type Introduction = RequestTo<'siblings'>;

export interface SiblingsOptions {
  readonly clusterId: string;
  /** The address that this node advertises. */
  readonly address: string;
  /** The addresses of the other members. */
  readonly memberAddresses: () => readonly string[];
  readonly predecessors: () => readonly Predecessor[];
  readonly appliedIdx: () => number;
  readonly gatewayCount: () => number;
  /** Like `callNode` with `asksUntrusted`, and with a certificate of the predecessor's authority. */
  readonly call: (
    address: string,
    predecessor: Predecessor,
    requestFor: NodeCall['requestFor'],
  ) => Promise<NodeAnswer | undefined>;
  readonly clock: Clock;
  readonly wallMs: () => number;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

export class Siblings implements Handler<'siblings'> {
  readonly #options: SiblingsOptions;
  readonly #rivals: Rivals<Sibling>;
  /** The addresses that an unrelated cluster has taken, which would report each call as a locked-out client. */
  readonly #taken = new Set<string>();
  #timer: Timer | undefined;

  constructor(options: SiblingsOptions) {
    this.#options = options;
    this.#rivals = new Rivals(3 * ABANDONED_CHECK_MS, options);
  }

  get rivals(): readonly Sibling[] {
    return this.#rivals.list();
  }

  start(): void {
    const { scheduler, predecessors, memberAddresses, address: own, wallMs } = this.#options;
    this.#timer = scheduler.after(ABANDONED_CHECK_MS, () => {
      const skipped = new Set([own, ...memberAddresses(), ...this.#taken]);
      for (const predecessor of predecessors()) {
        const isRecent = wallMs() - predecessor.replacedAtMs < ABANDONED_WATCH_MS;
        if (!isRecent && this.rivals.length === 0) continue;
        for (const address of predecessor.contact?.addresses ?? []) {
          if (!skipped.has(address)) void this.#ask(address, predecessor);
          skipped.add(address);
        }
      }
      this.start();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** A caller with a retired authority may raise the finding, and is told nothing (N63). */
  handle(
    other: Introduction,
    { identity, isTrusted }: { readonly identity: NodeIdentity; readonly isTrusted: boolean },
  ): Introduction | undefined {
    return this.#meet(identity.clusterId, other) && isTrusted ? this.#introduce() : undefined;
  }

  async #ask(address: string, predecessor: Predecessor): Promise<void> {
    const request = SERVICE.request.encode(this.#introduce());
    const answer = await this.#options.call(address, predecessor, ({ clusterId }, isTrusted) => {
      if (this.#lineage().includes(clusterId)) return undefined;
      if (!isTrusted) this.#taken.add(address);
      return isTrusted ? request : undefined;
    });
    try {
      const other = answer && SERVICE.response.decode(answer.response);
      if (other !== undefined) this.#meet(answer!.node.clusterId, other);
    } catch (error) {
      // A later release may respond in a format that this one does not know.
      if (errorIdOf(error) !== 'OMNIKV_PROTOCOL') throw error;
    }
  }

  /** Returns whether the other cluster is a sibling. Successors and predecessors are not (N64). */
  #meet(clusterId: string, { address, predecessorIds, branch }: Introduction): boolean {
    const lineage = this.#lineage();
    const parentId = lineage.find((id) => predecessorIds.includes(id));
    if (parentId === undefined || parentId === lineage[0] || lineage.includes(clusterId))
      return false;
    const others = this.rivals.filter((each) => each.clusterId !== clusterId);
    const branches = { own: this.#branch(), other: branch };
    if (others.length < MAX_SIBLINGS)
      this.#rivals.meet({ relation: 'sibling', clusterId, address, parentId, ...branches });
    return true;
  }

  /** The id of this cluster, and then those of its predecessors. */
  #lineage(): readonly string[] {
    const { clusterId, predecessors } = this.#options;
    return [clusterId, ...predecessors().map((each) => each.clusterId)];
  }

  #introduce(): Introduction {
    const { address } = this.#options;
    return { address, predecessorIds: this.#lineage().slice(1), branch: this.#branch() };
  }

  /** The cluster must have a predecessor. */
  #branch(): Branch {
    const { predecessors, appliedIdx, memberAddresses, gatewayCount } = this.#options;
    const { replacedAtMs, contact } = predecessors()[0]!;
    const { sourceIdx, firstIdx } = contact ?? {};
    return {
      restoredAtMs: replacedAtMs,
      sourceIdx,
      entryCount: firstIdx === undefined ? undefined : Math.max(0, appliedIdx() - firstIdx),
      nodeCount: memberAddresses().length + 1,
      gatewayCount: gatewayCount(),
    };
  }
}
