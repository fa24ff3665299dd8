/** Derives the limits on one large Redis command from the leader's memory and disk (G12). */

import type { Capacity } from '../../../logic/redis-commands/execution/size-limits.js';
import { MAX_REDIS_UNIT_BYTES } from '../../../base/limits.js';
import type { Consensus } from '../ports/consensus.js';
import type { StateMachine } from '../ports/state-machine.js';
import type { MemoryBudget } from '../requests/memory-guard.js';

/** The free disk space above the reserve for all writes, and above the lower one for deletes (D19). */
export interface SpareDisk {
  readonly sizeBytes: number;
  readonly forDeletesBytes: number;
}

export interface CapacitySources {
  readonly consensus: Pick<Consensus, 'getConfiguration'>;
  readonly stateMachine: Pick<StateMachine, 'memoryUse'>;
  readonly memoryBudget: (() => MemoryBudget) | undefined;
  readonly spareDisk: (() => SpareDisk | undefined) | undefined;
}

/**
 * The leader holds a large command as its request, as arguments, as encoded effects and as collected
 * parts, and then as values. Reading it again after a trial can leave another copy to the collector.
 */
const MEMORY_COPIES = 6;
/** This share of the budget is free even in a full store, because garbage and snapshots need it too. */
const HEADROOM_SHARE = 0.5;

export function capacityOf(sources: CapacitySources): Capacity {
  const { totalBytes = Infinity } = sources.memoryBudget?.() ?? {};
  const freeBytes = Math.max(0, totalBytes - sources.stateMachine.memoryUse.totalBytes);
  const memoryBytes = Math.floor((freeBytes + HEADROOM_SHARE * totalBytes) / MEMORY_COPIES);
  const { sizeBytes = Infinity, forDeletesBytes = Infinity } = sources.spareDisk?.() ?? {};
  // The members may share one disk. Each logs the command, and its next snapshot may contain it.
  const memberCount = sources.consensus.getConfiguration()?.members.length ?? 1;
  return {
    memoryBytes: Math.max(MAX_REDIS_UNIT_BYTES, memoryBytes),
    diskBytes: Math.floor(sizeBytes / (memberCount + 1)),
    diskBytesWithoutGrowth: Math.floor(forDeletesBytes / memberCount),
  };
}
