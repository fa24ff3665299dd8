/** How much the store holds, and how close that is to its quota. */

import { REDIS_DATABASES } from '../../../logic/kv/model/format-constants.js';
import { formatBytes } from '../../../base/text.js';
import type { StoreStatus } from '../../../logic/wire/node-status.js';
import type { ClusterStatus } from './cluster-status.js';

const WARNING_SHARE = 0.8;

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
export function quotaWarning(usage: Usage): string | undefined {
  const { quotaBytes, evictableBytes = 0 } = usage;
  const usedBytes = usage.usedBytes - evictableBytes;
  if (quotaBytes === null || usedBytes < WARNING_SHARE * quotaBytes) return undefined;
  const problem =
    usedBytes >= quotaBytes
      ? 'the quota is used up, so writes that add data are rejected'
      : `at least ${100 * WARNING_SHARE} % of the quota is used, and writes beyond it are rejected`;
  return `${problem}; delete keys, or raise the quota with omnikv quota SIZE`;
}

export function describeReplacement({ replacement }: StoreStatus): string[] {
  if (replacement === undefined) return [];
  const { phase, keys, sizeBytes } = replacement;
  const amount = `${keys} ${keys === 1 ? 'key' : 'keys'} (${formatBytes(sizeBytes)})`;
  return [
    phase === 'staging'
      ? `an undo or import --replace has staged ${amount}, and has changed nothing yet`
      : `the cluster holds ${amount} that an undo or import has replaced; omnikv replaced --save FILE saves and drops them`,
  ];
}
