/** How much the store holds, and how close that is to its quota. */

import { formatBytes } from '../../text.js';
import type { StoreStatus } from '../../wire/node-status.js';
import type { ClusterStatus } from './cluster-status.js';

const WARNING_SHARE = 0.8;

export type Usage = Pick<StoreStatus, 'usedBytes' | 'quotaBytes'>;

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

export function quotaWarning({ usedBytes, quotaBytes }: Usage): string | undefined {
  if (quotaBytes === null || usedBytes < WARNING_SHARE * quotaBytes) return undefined;
  const problem =
    usedBytes >= quotaBytes
      ? 'the quota is used up, so writes that add data are rejected'
      : `at least ${100 * WARNING_SHARE} % of the quota is used, and writes beyond it are rejected`;
  return `${problem}; delete keys, or raise the quota with omnikv quota SIZE`;
}
