/**
 * Tells which new nodes are still working off the log that they have fetched (M2).
 *
 * The leader sees only what is on their disks. A node that became a member with much left to apply would answer late at
 * the moment of the change, and would keep all clients waiting if it led next.
 */

import type { NodeStatus } from '../../client/index.js';

export class ApplyWatch {
  /** Of each node, at the last look. */
  readonly #decidedIdxs = new Map<number, number>();

  /** Under load there is always something to apply, so it is enough to have done what there was at the last look. */
  isBehind(
    pid: number,
    status: Pick<NodeStatus, 'appliedIdx' | 'decidedIdx' | 'isLoading'>,
  ): boolean {
    const before = this.#decidedIdxs.get(pid) ?? 0;
    this.#decidedIdxs.set(pid, status.decidedIdx);
    if (status.isLoading === true) return true;
    return status.appliedIdx < (before === 0 ? status.decidedIdx : before);
  }
}
