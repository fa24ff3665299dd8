/** A part of invariant 40: a Redis command evicts a key only while the cache is beyond its limit. */

import type { MarkCounter } from '../../simulator/base/marks.ts';
import type { GatewayPlan } from '../../simulator/base/plan.ts';
import { InvariantViolation } from '../../simulator/invariants/invariant-violation.ts';
import type { DecidedLog } from './decided-log.ts';

/**
 * The leader also counts the unapplied entries before a command as the quota does. The small values of
 * other clients take less memory than that, unlike the cache's own.
 */
const OVERCOUNTED_BYTES = 2_048;
/**
 * A batch may add a job, evict for it, and then take it again. Its net result hides that growth (G53),
 * which is at most this much for a job and its new key.
 */
const TAKEN_BYTES = 1_024;
/** The log does not show where a round begins, so this many earlier batches count as unapplied. */
const UNAPPLIED_BATCHES = 8;

/** The leader counts a command's growth as the quota does, and a victim as what it really frees (G37). */
export function checkEvictions(log: DecidedLog, plan: GatewayPlan, marks: MarkCounter): void {
  const { cache, mayBeFull } = plan;
  if (cache === undefined) return;
  const allowanceBytes = mayBeFull ? OVERCOUNTED_BYTES : 0;
  const memoryBytes = cache.limit === 'memory' ? cache.limitBytes - allowanceBytes : Infinity;
  for (const [at, entry] of log.entries.entries()) {
    const { index, useBefore, useAfter, quotaBytes, steps, takenCount } = entry;
    let before = useBefore;
    // The store counts the growth of a native key only at the end of the entry.
    const lateBytes = Math.max(0, useAfter.quota - (steps.at(-1)?.use ?? before).quota);
    // A gateway's record takes memory, so it counts as growth until it is applied, although the usage leaves it out.
    const unapplied = log.entries.slice(Math.max(0, at - UNAPPLIED_BATCHES), at + 1);
    const recordBytes = unapplied.reduce((sum, each) => sum + each.recordBytes, 0);
    const hiddenBytes = lateBytes + takenCount * TAKEN_BYTES + recordBytes;
    let [quota, memory] = [before.quota + hiddenBytes, before.memory + hiddenBytes];
    for (const { evictedKey, use } of steps) {
      if (evictedKey !== undefined) {
        if (quota <= quotaBytes && memory <= memoryBytes) {
          const usage = `${quota} of ${quotaBytes} bytes, and ${memory} of ${memoryBytes} in memory`;
          throw new InvariantViolation(40, `entry ${index} evicts ${evictedKey} at only ${usage}`);
        }
        marks.hit('need of an eviction checked');
      }
      const measure = evictedKey === undefined ? 'quota' : 'memory';
      quota += use.quota - before.quota;
      memory += use[measure] - before[measure];
      before = use;
    }
  }
}
