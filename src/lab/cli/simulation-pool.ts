/**
 * Runs simulations in parallel on worker threads. Each run is determined by one random seed.
 *
 * Seeds are handed out in order. Once `onResult` returns false, no new seed starts, but running
 * seeds finish so that their results are not lost. Aborting `signal` terminates them. A run that
 * exceeds the time limit is terminated.
 */

import { Worker } from 'node:worker_threads';
import { packagePath } from '../../core/base/package-path.ts';
import type { SeedJob, SeedResult } from './simulation-worker.ts';

export interface PoolOptions {
  readonly jobs: Iterator<SeedJob, void>;
  readonly workerCount: number;
  /** Returns false to stop starting new seeds. */
  readonly onResult: (seed: bigint, result: SeedResult) => boolean;
  readonly signal: AbortSignal;
}

/**
 * A run normally takes a few seconds at most, so one that takes this long is stuck in a loop. The
 * process must also have used this much CPU time, so that a busy machine does not fail a seed.
 */
const MAX_RUN_MS = 180_000;

export async function runSeeds(options: PoolOptions): Promise<void> {
  const pool = new SimulationPool(options);
  await Promise.all(
    Array.from({ length: options.workerCount }, async () => await pool.runWorker()),
  );
}

class SimulationPool {
  readonly #options: PoolOptions;
  #isStopped = false;

  constructor(options: PoolOptions) {
    this.#options = options;
  }

  async runWorker(): Promise<void> {
    let job = this.#next();
    while (job !== undefined) job = await this.#runUntilItEnds(job);
  }

  #next(): SeedJob | undefined {
    if (this.#isStopped || this.#options.signal.aborted) return undefined;
    const next = this.#options.jobs.next();
    return next.done === true ? undefined : next.value;
  }

  /**
   * Runs jobs on one thread until none are left or the thread fails. Returns the job for a new
   * thread, if any.
   */
  async #runUntilItEnds(first: SeedJob): Promise<SeedJob | undefined> {
    const worker = new Worker(packagePath('dist/esm/simulation-worker.js'));
    const abort = () => void worker.terminate();
    this.#options.signal.addEventListener('abort', abort);
    try {
      let job: SeedJob | undefined = first;
      while (job !== undefined) {
        const answer: SeedResult | 'aborted' = await this.#ask(worker, job);
        if (answer === 'aborted') return undefined;
        if (!this.#options.onResult(job.seed, answer)) this.#isStopped = true;
        job = this.#next();
        if (answer.kind === 'threw') return job;
      }
      return undefined;
    } finally {
      this.#options.signal.removeEventListener('abort', abort);
      await worker.terminate();
    }
  }

  async #ask(worker: Worker, job: SeedJob): Promise<SeedResult | 'aborted'> {
    return await new Promise((resolve) => {
      const settle = (result: SeedResult | 'aborted'): void => {
        clearInterval(timer);
        // Remove only these listeners, because the Worker has internal listeners too.
        worker.off('message', settle).off('error', onError).off('exit', onExit);
        resolve(result);
      };
      const fail = (message: string): void => settle({ kind: 'threw', message });
      const onError = (error: unknown): void => fail(String(error));
      const onExit = (): void => {
        if (this.#options.signal.aborted) settle('aborted');
        else fail('the worker thread ended');
      };
      const began = process.cpuUsage();
      const timer = setInterval(() => {
        const { user, system } = process.cpuUsage(began);
        const isStuck = (user + system) / 1_000 >= MAX_RUN_MS;
        if (isStuck) fail(`the run did not end in ${MAX_RUN_MS / 1_000} s`);
      }, MAX_RUN_MS);
      worker.on('message', settle).on('error', onError).on('exit', onExit);
      worker.postMessage(job);
    });
  }
}
