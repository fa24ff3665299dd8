/** The entry point of the load module, which generates synthetic load and measures its latency. */

export {
  runClosedLoop,
  runRecordedLoop,
  type ClosedLoopOptions,
  type LoadReport,
} from './closed-loop.ts';
export type { LoadClient, LoadOperation } from './workload.ts';
