import { nodeRandom } from '../base/platform/node/node-random.ts';
import { realClock, realScheduler } from '../base/platform/node/real-time.ts';
import type { ClientPorts } from './dispatch/connector.ts';

export const realPorts: ClientPorts = {
  clock: realClock,
  scheduler: realScheduler,
  random: nodeRandom,
};
