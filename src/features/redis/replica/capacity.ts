/** Derives the limits on one large Redis command from the leader's memory and disk (G12). */

import type { Capacity } from '../engine/execution/size-limits.ts';
import { MAX_REDIS_UNIT_BYTES } from '../../../core/base/limits.ts';
import type { Consensus } from '../../../core/node/replica/ports/consensus.ts';
import type { MemoryGuard } from '../../../core/node/replica/requests/memory-guard.ts';
import type { SpareDisk } from '../../../core/log/storage/directory/disk-reserve.ts';

export interface CapacitySources {
  readonly consensus: Pick<Consensus, 'getConfiguration'>;
  readonly memoryGuard: MemoryGuard | undefined;
  readonly spareDisk: (() => SpareDisk | undefined) | undefined;
}

export function capacityOf(sources: CapacitySources): Capacity {
  const memoryBytes = sources.memoryGuard?.headroom.commandBytes ?? Infinity;
  const { sizeBytes = Infinity, forDeletesBytes = Infinity } = sources.spareDisk?.() ?? {};
  // The members may share one disk. Each logs the command, and its next snapshot may contain it.
  const memberCount = sources.consensus.getConfiguration()?.members.length ?? 1;
  return {
    memoryBytes: Math.max(MAX_REDIS_UNIT_BYTES, memoryBytes),
    onOutOfMemory: sources.memoryGuard?.noteRejection,
    diskBytes: Math.floor(sizeBytes / (memberCount + 1)),
    diskBytesWithoutGrowth: Math.floor(forDeletesBytes / memberCount),
  };
}
