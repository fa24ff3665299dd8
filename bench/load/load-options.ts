/** The load of a run, and each load process's part of it. */

import type { KeyDistribution } from './keys.ts';

export const LOAD_OPERATIONS = ['put', 'get', 'mixed'] as const;

export interface LoadOptions {
  readonly address: string;
  readonly operation: (typeof LOAD_OPERATIONS)[number];
  /** The share of gets in `mixed`. */
  readonly readRatio: number;
  /** The maximum number of calls in flight. */
  readonly concurrency: number;
  /**
   * The calls per second of an open loop. If undefined, each caller starts a call when its previous
   * one ends.
   */
  readonly ratePerSecond?: number;
  readonly valueBytes: number;
  readonly keyCount: number;
  readonly distribution: KeyDistribution;
  readonly processCount: number;
  readonly warmUpMs: number;
  readonly durationMs: number;
}

/** One load process's share of the callers and of the rate. */
export interface LoadPart extends LoadOptions {
  readonly processIndex: number;
}

export function partsOf(options: LoadOptions): readonly LoadPart[] {
  const { processCount, concurrency, ratePerSecond } = options;
  return Array.from({ length: processCount }, (_, processIndex) => {
    const callers = Math.floor(concurrency / processCount);
    const isLarger = processIndex < concurrency % processCount;
    return {
      ...options,
      processIndex,
      concurrency: isLarger ? callers + 1 : callers,
      ...(ratePerSecond === undefined ? {} : { ratePerSecond: ratePerSecond / processCount }),
    };
  });
}
