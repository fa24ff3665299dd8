/**
 * Detects new nodes that are still applying the log that they have fetched (M2).
 *
 * The leader sees only what is on their disks. A node that became a member with a large backlog
 * would respond slowly during the change, and would stall all clients if it became the leader.
 */

import type { NodeStatus } from '../../client/index.ts';

export class ApplyWatch {
  /** The decided index of each node at the previous poll. */
  readonly #decidedIdxs = new Map<number, number>();

  /**
   * Whether the node has yet to apply entries that it had decided at the previous poll. Under load
   * there are always newer entries to apply, so those do not count, except at the first poll. A
   * node that is loading a snapshot is always behind.
   */
  isBehind(
    pid: number,
    status: Pick<NodeStatus, 'appliedIdx' | 'decidedIdx' | 'isLoading'>,
  ): boolean {
    const before = this.#decidedIdxs.get(pid) ?? 0;
    this.#decidedIdxs.set(pid, status.decidedIdx);
    if (status.isLoading) return true;
    return status.appliedIdx < (before === 0 ? status.decidedIdx : before);
  }
}
