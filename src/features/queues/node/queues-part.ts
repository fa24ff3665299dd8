/** The queues' part of a node: the leader's metrics of the job queues. */

import { nodeClock } from '../../../core/base/platform/node/node-clock.ts';
import { nodeScheduler } from '../../../core/base/platform/node/node-scheduler.ts';
import type { NodeContext, NodePart } from '../../../core/node/server/node-feature.ts';
import { settingOf } from '../../../core/config/feature-setting.ts';
import type { RedisPart } from '../../redis/node/redis-part.ts';
import { QueueWatch } from './queue-watch.ts';
import { QUEUE_NAMES } from '../settings.ts';

export function queuesPart(node: NodeContext, { expectations }: RedisPart): NodePart {
  const { config, stateMachine, replica, logger } = node;
  const watch = new QueueWatch({
    stateMachine,
    isServing: () => replica.status().isServing && !replica.isLoading,
    watchCommands: (listener) => replica.watchCommands(listener),
    expectations,
    showsNames: settingOf(config, QUEUE_NAMES),
    clock: nodeClock,
    wallMs: () => Date.now(),
    scheduler: nodeScheduler,
    logger,
  });
  return {
    stop: () => watch.stop(),
    status: ({ seesAll }) => ({ stuckQueueCount: seesAll ? watch.stuckCount : undefined }),
    async refreshMetrics(seesAll) {
      if (seesAll) await watch.refresh();
    },
    writeMetrics(out, seesAll) {
      if (seesAll) watch.writeMetrics(out);
    },
  };
}
