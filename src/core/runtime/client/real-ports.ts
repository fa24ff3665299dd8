import { nodeRandom } from '../../io/platform/node/node-random.ts';
import { realClock, realScheduler } from '../../io/platform/node/real-time.ts';
import type { ClientPorts } from './dispatch/connector.ts';

export const realPorts: ClientPorts = {
  clock: realClock,
  scheduler: realScheduler,
  random: nodeRandom,
};
