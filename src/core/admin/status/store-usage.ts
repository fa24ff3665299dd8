/** How much the store holds, and how close that is to its quota. */

import { REDIS_DATABASES } from '../../store/kv/model/format-constants.ts';
import { advice, omnikv, type Advice } from '../../base/advice/index.ts';
import { formatBytes } from '../../base/text.ts';
import type { StoreStatus } from '../../store/wire/node-status.ts';
import type { ClusterStatus } from './cluster-status.ts';

/** The alert `OmnikvQuotaAlmostUsed` has the same threshold. */
const HIGH_QUOTA_SHARE = 0.8;

export type Usage = Pick<
  StoreStatus,
  'usedBytes' | 'quotaBytes' | 'eviction' | 'evictedKeyCount' | 'evictableBytes'
>;

/** The figures of the node that has applied the most; undefined if no node reports any. */
export function storeOf({ nodes }: Pick<ClusterStatus, 'nodes'>): StoreStatus | undefined {
  const reports = nodes.flatMap(({ status }) => (status?.store === undefined ? [] : [status]));
  return reports.sort((a, b) => b.appliedIdx - a.appliedIdx)[0]?.store;
}

export function describeUsage({ usedBytes, quotaBytes }: Usage): string {
  const used = formatBytes(usedBytes);
  if (quotaBytes === null) return `${used} used, no quota`;
  const percent = Math.floor((100 * usedBytes) / quotaBytes);
  return `${used} used of a quota of ${formatBytes(quotaBytes)} (${percent} %)`;
}

/** Returns one line for each policy in use, and one with the number of evicted keys. */
export function describeEviction({ eviction = {}, evictedKeyCount = 0 }: Usage): string[] {
  const lines = [...new Set(Object.values(eviction))].map((policy) => {
    const dbs = Object.keys(eviction).filter((db) => eviction[db] === policy);
    const how = `by ${policy}${dbs.includes('0') ? ', including native keys' : ''}`;
    if (dbs.length === REDIS_DATABASES) return `all databases evict ${how}`;
    const subject =
      dbs.length === 1 ? `database ${dbs[0]} evicts` : `databases ${dbs.join(', ')} evict`;
    return `${subject} ${how}`;
  });
  if (lines.length === 0) return lines;
  return [...lines, `${evictedKeyCount} ${evictedKeyCount === 1 ? 'key' : 'keys'} evicted so far`];
}

/** A cache is meant to be full, so the keys that can be evicted count as free space. */
export function quotaShareOf({ usedBytes, quotaBytes, evictableBytes = 0 }: Usage): number {
  if (quotaBytes === null) return 0;
  return quotaBytes === 0 ? 1 : (usedBytes - evictableBytes) / quotaBytes;
}

/** Returns undefined unless most of the quota is used. */
export function quotaProblem(usage: Usage): { sentence: string; actions: [Advice] } | undefined {
  const share = quotaShareOf(usage);
  if (share < HIGH_QUOTA_SHARE) return undefined;
  return {
    sentence:
      share >= 1
        ? 'the quota is used up, so writes that add data are rejected'
        : `${Math.floor(100 * share)} % of the quota is used, and writes that do not fit are rejected`,
    actions: [advice`delete keys, or raise the quota with ${omnikv`quota SIZE`}`],
  };
}
