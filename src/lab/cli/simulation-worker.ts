/**
 * The entry point of the worker threads of simulation-pool.ts, which run one seed at a time.
 *
 * No state is kept between seeds.
 */

import { parentPort } from 'node:worker_threads';
import { simulateSeed } from '../gateway-simulator/simulate-seed.ts';
import type { Feature, SimulationReport } from '../simulator/index.ts';

export interface SeedJob {
  readonly seed: bigint;
  readonly features: readonly Feature[] | undefined;
  readonly nodeCount: number | undefined;
  readonly safetyMs: number | undefined;
}

export type SeedResult =
  | { readonly kind: 'ran'; readonly report: SimulationReport }
  /** The simulator itself failed. */
  | { readonly kind: 'threw'; readonly message: string };

parentPort?.on('message', (job: SeedJob) => {
  void run(job).then((result) => parentPort?.postMessage(result));
});

async function run(job: SeedJob): Promise<SeedResult> {
  try {
    return { kind: 'ran', report: await simulateSeed(job) };
  } catch (error) {
    const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
    return { kind: 'threw', message };
  }
}
