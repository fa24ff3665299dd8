/** The entry point of the simulator, which runs a whole cluster in one thread from one seed. */

export { LEGEND } from './base/event-trace.ts';
export type { Feature } from './base/features.ts';
export { MARKS, type Mark } from './base/marks.ts';
export { Prng } from './base/prng.ts';
export {
  simulate,
  type SimulationOptions,
  type SimulationReport,
  type SimulationVerdict,
} from './simulate.ts';
