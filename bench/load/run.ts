/** One run: starts a system, puts load on it, reads its disk use, and stops it. */

import type { RunningNode } from '../systems/system.ts';
import { driverUrlOf, type MeasuredSystem } from '../systems/systems.ts';
import { withSystem } from '../systems/use-system.ts';
import { diskUseOf } from './disk.ts';
import type { LoadResult } from './latencies.ts';
import { measure } from './measure.ts';
import type { RunOptions } from './options.ts';

/** The mean disk use of the nodes. */
export interface NodeDisk {
  readonly usedBytesPerPut: number;
  readonly allocatedBytes: number;
}

export interface RunResult {
  readonly result: LoadResult;
  readonly disk: NodeDisk;
}

export async function runOnce(measured: MeasuredSystem, options: RunOptions): Promise<RunResult> {
  return await withSystem(measured, options.nodeCount, async ({ address, nodes }) => {
    const load = { driverUrl: driverUrlOf(measured), options: { ...options, address } };
    const { result, putCount } = await measure(load);
    return { result, disk: await diskOf(nodes, putCount) };
  });
}

/** Fails before the first repetition if a system is not installed. */
export async function requireInstalled(systems: readonly MeasuredSystem[]): Promise<void> {
  for (const { system } of systems) {
    const missing = await system.missing();
    if (missing !== undefined) throw new Error(`${system.name}: ${missing}`);
  }
}

async function diskOf(nodes: readonly RunningNode[], putCount: number): Promise<NodeDisk> {
  const uses = await Promise.all(nodes.map(({ dataPath }) => diskUseOf(dataPath)));
  const mean = (values: readonly number[]): number =>
    values.reduce((sum, value) => sum + value, 0) / values.length;
  return {
    usedBytesPerPut: mean(uses.map(({ usedBytes }) => usedBytes)) / putCount,
    allocatedBytes: mean(uses.map(({ allocatedBytes }) => allocatedBytes)),
  };
}
