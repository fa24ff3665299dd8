/** Invites a member whose data is damaged to take its own place with a new id (M25). */

import { OmnikvError } from '../../../core/base/errors.ts';
import { answerToDamaged, type DamageAnswer, type DamagedNode } from '../founding/index.ts';
import { nodeClock } from '../../../core/base/platform/node/node-clock.ts';
import type { NodeContext } from '../../../core/node/server/node-feature.ts';
import type { Handler } from '../port-services/index.ts';
import type { FoundingService } from './founding-service.ts';
import type { NodeAccess } from './node-access.ts';

/** A damaged node asks again after each round, which two timeouts of 5 s bound. */
const ASKER_KEPT_MS = 15_000;

export class DamageService implements Handler<'damage'> {
  readonly #node: NodeContext;
  readonly #access: NodeAccess;
  readonly #founding: FoundingService;
  readonly #askedAtMs = new Map<number, number>();
  /** By the id of a damaged member: whether the snapshot for its successor is finished. */
  readonly #hasSnapshot = new Map<number, boolean>();

  constructor(node: NodeContext, access: NodeAccess, founding: FoundingService) {
    this.#node = node;
    this.#access = access;
    this.#founding = founding;
  }

  /** The members that wait to replace themselves, in ascending order. */
  get damagedPeers(): readonly number[] {
    const { replica, links } = this.#node;
    return (replica.configuration?.members ?? []).filter((pid) => {
      const askedAtMs = this.#askedAtMs.get(pid) ?? -Infinity;
      return nodeClock.nowMs() - askedAtMs < ASKER_KEPT_MS && !links.isUp(pid);
    });
  }

  async handle(damaged: DamagedNode): Promise<DamageAnswer> {
    const { clusterId, pid, replica, links, logger } = this.#node;
    const members = () => (replica.isMember ? (replica.configuration?.members ?? []) : []);
    const isOwn = damaged.clusterId === clusterId;
    if (isOwn && damaged.pid !== pid && members().includes(damaged.pid))
      this.#noteAsker(damaged.pid);
    // A withdrawn replica never answers a read.
    if (replica.hasFailed) return { kind: 'wait', text: 'its data is damaged' };
    const roster = isOwn ? await this.#access.readState().catch(messageOf) : 'not read';
    const isReachable = damaged.pid === pid || links.isUp(damaged.pid);
    const answer = answerToDamaged(damaged, { clusterId, members: members(), roster, isReachable });
    if (answer.kind !== 'invite') return answer;
    if (!this.#prepareSnapshot(damaged.pid)) return { kind: 'wait', text: 'it writes a snapshot' };
    try {
      const text = await this.#founding.invite(
        `${damaged.address} damaged ${damaged.pid}`,
        damaged.pid,
      );
      logger.warn('damaged-node-invited', { address: damaged.address, replaces: damaged.pid });
      return { kind: 'invited', text };
    } catch (error) {
      return { kind: 'wait', text: `it cannot invite: ${messageOf(error)}` };
    }
  }

  #noteAsker(pid: number): void {
    const nowMs = nodeClock.nowMs();
    // The log has grown since the snapshot for an earlier attempt.
    if (nowMs - (this.#askedAtMs.get(pid) ?? nowMs) > ASKER_KEPT_MS) this.#hasSnapshot.delete(pid);
    this.#askedAtMs.set(pid, nowMs);
  }

  /**
   * Returns whether the snapshot is finished, or has failed for lack of space. Without it, the new node
   * would fetch old entries from this disk. If those are damaged too and no check has noticed, that
   * read withdraws this node, and the cluster loses its quorum (D50).
   */
  #prepareSnapshot(pid: number): boolean {
    const { snapshots, appliedIdx } = this.#node.replica;
    if (snapshots === undefined) return true;
    if (!this.#hasSnapshot.has(pid)) {
      this.#hasSnapshot.set(pid, false);
      snapshots.request(appliedIdx, () => this.#hasSnapshot.set(pid, true));
    }
    return this.#hasSnapshot.get(pid) === true;
  }
}

function messageOf(error: unknown): string {
  if (!(error instanceof OmnikvError)) throw error;
  return error.message;
}
