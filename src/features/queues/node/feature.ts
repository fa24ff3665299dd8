import type { NodeFeature } from '../../../core/node/server/node-feature.ts';

export const queuesFeature: NodeFeature = { name: 'queues' };
