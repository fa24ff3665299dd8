/**
 * The yardstick of what is promised about time: how long this machine takes, in the same run, to
 * start Node and do nothing. A promise in milliseconds would judge the machine.
 */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { median } from '../harness/figures.js';
import type { Target } from '../harness/targets.js';

const run = promisify(execFile);
const NODE = 'node -e 0';

/** How long Node takes with these arguments, from start to end. */
export async function millisecondsOf(args: readonly string[]): Promise<number> {
  const startedMs = performance.now();
  await run(process.execPath, [...args]);
  return performance.now() - startedMs;
}

/** Once; to be asked in turns with what it is compared with. */
export async function nodeStartMs(): Promise<number> {
  return await millisecondsOf(['-e', '0']);
}

/** Medians beside each other. Without `maxRatio` nothing is promised. */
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
