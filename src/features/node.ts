/** The features that a node of the store runs, in the order of their construction. */

import type { NodeFeature } from '../core/node/server/node-feature.ts';
import { queuesFeature } from './queues/node/feature.ts';

export const NODE_FEATURES: readonly NodeFeature[] = [queuesFeature];
