import { nodeRandom } from '../../io/platform/node/node-random.js';
import { realClock, realScheduler } from '../../io/platform/node/real-time.js';
import type { ClientPorts } from './dispatch/connector.js';

export const realPorts: ClientPorts = {
  clock: realClock,
  scheduler: realScheduler,
  random: nodeRandom,
};
