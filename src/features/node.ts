/** The features that a node of the store runs. Each one may use the parts of those before it. */

import type { NodeFeature } from '../core/node/server/node-feature.ts';
import { BackupPart, rejectIfRetired } from './backup/node/backup-part.ts';
import { deleteKeysIfLast } from './hosts/authority/removed-host.ts';
import { HostsPart } from './hosts/node/hosts-part.ts';
import { MonitorPart } from './monitor/node/monitor-part.ts';
import { queuesPart } from './queues/node/queues-part.ts';
import { QUEUE_SETTINGS } from './queues/settings.ts';
import { RedisPart, redisPort } from './redis/node/redis-part.ts';
import { REDIS_SETTINGS } from './redis/settings.ts';

const redis: NodeFeature<RedisPart> = {
  settings: REDIS_SETTINGS,
  redisPort,
  createPart: (node) => new RedisPart(node),
};

const queues: NodeFeature = {
  settings: QUEUE_SETTINGS,
  createPart: (node, partOf) => queuesPart(node, partOf(redis)),
};

const hosts: NodeFeature<HostsPart> = {
  createPart: (node, partOf) => new HostsPart(node, () => partOf(redis).gateway.status()?.report),
  onRemoved: deleteKeysIfLast,
};

const backup: NodeFeature = {
  beforeOpen: rejectIfRetired,
  createPart: (node, partOf) => new BackupPart(node, partOf(hosts), partOf(redis)),
};

/** The monitor comes last, so that a node that leaves for a rescue never opens its HTTP port. */
const monitor: NodeFeature = {
  createPart: (node, partOf) => new MonitorPart(node, partOf(hosts), partOf(redis)),
};

export const NODE_FEATURES: readonly NodeFeature[] = [redis, queues, hosts, backup, monitor];
