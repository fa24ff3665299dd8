/** The features of a cluster directory, in the order in which commands consult them. */

import type { ClusterFeature } from '../core/cluster/directory/cluster-handle.ts';
import { backupClusterFeature } from './backup/cluster/feature.ts';
import { hostsClusterFeature } from './hosts/cluster/feature.ts';
import { QUEUE_SETTINGS } from './queues/settings.ts';
import { redisClusterFeature } from './redis/cluster/feature.ts';

export const CLUSTER_FEATURES: readonly ClusterFeature[] = [
  hostsClusterFeature,
  redisClusterFeature,
  { settings: QUEUE_SETTINGS },
  backupClusterFeature,
];
