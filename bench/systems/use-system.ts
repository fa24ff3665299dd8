/** Starts a measured system, connects to it, and puts load on it. */

import { withStarted } from '../harness/script.ts';
import type { LoadResult } from '../load/latencies.ts';
import { measure } from '../load/measure.ts';
import {
  WARM_UP_MS,
  type Connect,
  type Driver,
  type DriverOptions,
  type RunningSystem,
  type StartOptions,
} from './system.ts';
import { driverUrlOf, type MeasuredSystem } from './systems.ts';

/** Starts the system in a temporary directory, runs `use`, and stops the system. */
export async function withSystem<R>(
  { system }: MeasuredSystem,
  nodeCount: StartOptions['nodeCount'],
  use: (running: RunningSystem, directory: string) => Promise<R>,
): Promise<R> {
  const missing = await system.missing();
  if (missing !== undefined) throw new Error(`${system.name}: ${missing}`);
  return await withStarted((directory) => system.start({ directory, nodeCount }), use);
}

export async function connectTo(measured: MeasuredSystem, options: DriverOptions): Promise<Driver> {
  const { connect } = (await import(driverUrlOf(measured))) as { readonly connect: Connect };
  return await connect(options);
}

/** Runs a load in its own process: by default, 8-byte puts in a closed loop. */
export async function loadPuts(
  measured: Pick<MeasuredSystem, 'driver'>,
  { address }: Pick<RunningSystem, 'address'>,
  load: {
    readonly concurrency: number;
    readonly keyCount: number;
    readonly durationMs: number;
    /** Default: 8, which stores numbers. */
    readonly valueBytes?: number;
    /** Default: WARM_UP_MS. */
    readonly warmUpMs?: number;
    readonly operation?: 'put' | 'get';
    readonly ratePerSecond?: number;
  },
): Promise<LoadResult> {
  const { result } = await measure({
    driverUrl: driverUrlOf(measured),
    options: {
      address,
      operation: 'put',
      readRatio: 0,
      valueBytes: 8,
      warmUpMs: WARM_UP_MS,
      distribution: 'uniform',
      processCount: 1,
      ...load,
    },
  });
  return result;
}
