/**
 * The machine's clock, timers and randomness, as the load room takes them.
 */

import { nodeClock } from '../../build/src/core/platform/node/node-clock.js';
import { nodeRandom } from '../../build/src/core/platform/node/node-random.js';
import { nodeScheduler } from '../../build/src/core/platform/node/node-scheduler.js';

export const realPorts = { clock: nodeClock, scheduler: nodeScheduler, random: nodeRandom };
