import { nodeRandom } from '../platform/node/node-random.js';
import { realClock, realScheduler } from '../platform/node/real-time.js';
import type { ClientPorts } from './dispatch/connector.js';

export const realPorts: ClientPorts = {
  clock: realClock,
  scheduler: realScheduler,
  random: nodeRandom,
};
