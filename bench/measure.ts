/** Runs the load processes side by side, from one start, and adds up what they saw. */

import { fileURLToPath } from 'node:url';
import { mergeLatencies, type LoadResult } from './latencies.js';
import { startLineProcess, type LineProcess } from './line-process.js';
import { partsOf, type LoadOptions, type LoadPart } from './load-options.js';
import type { PartResult } from './load-process.js';

const LOAD_PROCESS = fileURLToPath(new URL('./load-process.js', import.meta.url));

export interface Load {
  readonly driverUrl: string;
  readonly options: LoadOptions;
  readonly signal: AbortSignal;
}

export interface Measured {
  readonly result: LoadResult;
  /** Acknowledged since the system was started. */
  readonly putCount: number;
}

/** A driver's module exports this as `startLoad` if its client has a load process of its own. */
export type StartLoad = (
  part: LoadPart,
  signal: AbortSignal,
) => { readonly child: LineProcess; readonly parse: (line: string) => PartResult };

export async function measure({ driverUrl, options, signal }: Load): Promise<Measured> {
  const driver = (await import(driverUrl)) as { readonly startLoad?: StartLoad };
  const startLoad = driver.startLoad ?? loadInNode(driverUrl);
  const loads = partsOf(options).map((part) => startLoad(part, signal));
  try {
    await Promise.all(loads.map(({ child }) => child.line()));
    const startAtEpochMs = Date.now() + options.warmUpMs;
    for (const { child } of loads) child.input.end(`${startAtEpochMs}\n`);
    const lines = await Promise.all(loads.map(({ child }) => child.line()));
    const parts = loads.map(({ parse }, at) => parse(lines[at]!));
    const latencies = parts.map((part) => part.latencies);
    return {
      result: mergeLatencies(latencies, options.durationMs),
      putCount: parts.reduce((sum, part) => sum + part.putCount, 0),
    };
  } finally {
    for (const { child } of loads) child.kill();
  }
}

function loadInNode(driverUrl: string): StartLoad {
  return (part, signal) => {
    const command = [process.execPath, LOAD_PROCESS, driverUrl, JSON.stringify(part)] as const;
    return {
      child: startLineProcess(`the load on ${driverUrl}`, command, signal),
      parse: (line) => JSON.parse(line) as PartResult,
    };
  };
}
