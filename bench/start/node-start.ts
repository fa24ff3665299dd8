/**
 * Start times are compared with that of an empty Node process in the same run, because a target in
 * milliseconds would depend on the machine.
 */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { median } from '../harness/figures.ts';
import type { Target } from '../harness/targets.ts';

const run = promisify(execFile);
const NODE = 'node -e 0';

/** Returns how long a Node process with these arguments runs. */
export async function millisecondsOf(args: readonly string[]): Promise<number> {
  const startedMs = performance.now();
  await run(process.execPath, [...args]);
  return performance.now() - startedMs;
}

/** Measures one start. Callers interleave it with the command that they compare. */
export async function nodeStartMs(): Promise<number> {
  return await millisecondsOf(['-e', '0']);
}

/** Compares the medians. Without `maxRatio`, the row has no target. */
export function besideNode(
  what: string,
  timesMs: readonly number[],
  nodeTimesMs: readonly number[],
  maxRatio?: number,
): Target {
  const ratio = median(timesMs) / median(nodeTimesMs);
  return {
    what,
    measured: `${median(timesMs).toFixed(0)} ms, ${ratio.toFixed(2)} × ${NODE}`,
    target: maxRatio === undefined ? '' : `≤ ${maxRatio} ×`,
    holds: maxRatio === undefined ? undefined : ratio <= maxRatio,
  };
}
