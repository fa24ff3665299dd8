/** The entry point of the simulator, which runs a whole cluster in one thread from one seed. */

export { LEGEND } from './base/event-trace.js';
export type { Feature } from './base/features.js';
export { MARKS, type Mark } from './base/marks.js';
export { Prng } from './base/prng.js';
export {
  simulate,
  type SimulationOptions,
  type SimulationReport,
  type SimulationVerdict,
} from './simulate.js';
