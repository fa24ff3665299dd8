/** How much the store holds, and how close that is to its quota. */

import { REDIS_DATABASES } from '../../store/kv/model/format-constants.ts';
import { formatBytes } from '../../base/text.ts';
import type { StoreStatus } from '../../store/wire/node-status.ts';
import type { ClusterStatus } from './cluster-status.ts';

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
