/**
 * The clusters that a restored cluster has replaced. Their nodes retire when they meet it (N34).
 *
 * Only a restore writes the list. It is a stored setting, so nodes that join later know it too. Its
 * value has one `CLUSTER_ID:UNIX_MS` for each cluster, separated by commas, the latest first.
 */

import type { RedisData } from './redis/redis-data.js';
import { storedSetting } from './redis/settings.js';

export const PREDECESSORS_SETTING = 'predecessors';

export interface Predecessor {
  readonly clusterId: string;
  /** The Unix time of the restore that replaced the cluster. */
  readonly replacedAtMs: number;
}

export function formatPredecessors(predecessors: readonly Predecessor[]): string {
  return predecessors.map(({ clusterId, replacedAtMs }) => `${clusterId}:${replacedAtMs}`).join();
}

export function parsePredecessors(text: string): readonly Predecessor[] {
  return Array.from(text.matchAll(/([0-9a-f]{32}):(\d+)/g), ([, clusterId, timeMs]) => {
    return { clusterId: clusterId!, replacedAtMs: Number(timeMs) };
  });
}

export function predecessorsOf(redis: RedisData): readonly Predecessor[] {
  return parsePredecessors(storedSetting(redis, PREDECESSORS_SETTING) ?? '');
}
