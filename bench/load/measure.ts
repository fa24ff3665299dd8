/** Runs the load processes from a common start time, and adds up their results. */

import { fileURLToPath } from 'node:url';
import { startLineProcess, type LineProcess } from '../harness/line-process.ts';
import { interruption } from '../harness/script.ts';
import { mergeLatencies, type LoadResult } from './latencies.ts';
import { partsOf, type LoadOptions, type LoadPart } from './load-options.ts';
import type { PartResult } from './load-process.ts';

const LOAD_PROCESS = fileURLToPath(new URL('./load-process.ts', import.meta.url));

export interface Load {
  readonly driverUrl: string;
  readonly options: LoadOptions;
}

export interface Measured {
  readonly result: LoadResult;
  /** The acknowledged puts since the load processes started, warm-up included. */
  readonly putCount: number;
}

/** A driver's module exports this as `startLoad` if its client has a load process of its own. */
export type StartLoad = (
  part: LoadPart,
  signal: AbortSignal,
) => { readonly child: LineProcess; readonly parse: (line: string) => PartResult };

export async function measure(load: Load): Promise<Measured> {
  return await withLoad(load, (runRound) => runRound());
}

/**
 * Starts the load processes, which are idle except while `runRound` runs a warm-up and a
 * measurement. Only the load process in Node supports more than one round.
 */
export async function withLoad<R>(
  { driverUrl, options }: Load,
  use: (runRound: () => Promise<Measured>) => Promise<R>,
): Promise<R> {
  const driver = (await import(driverUrl)) as { readonly startLoad?: StartLoad };
  const startLoad = driver.startLoad ?? loadInNode(driverUrl);
  const loads = partsOf(options).map((part) => startLoad(part, interruption));
  const runRound = async (): Promise<Measured> => {
    const startAtEpochMs = Date.now() + options.warmUpMs;
    for (const { child } of loads) child.input.write(`${startAtEpochMs}\n`);
    const parts = await Promise.all(
      loads.map(async ({ child, parse }) => parse(await child.line())),
    );
    const latencies = parts.map((part) => part.latencies);
    return {
      result: mergeLatencies(latencies, options.durationMs),
      putCount: parts.reduce((sum, part) => sum + part.putCount, 0),
    };
  };
  try {
    await Promise.all(loads.map(({ child }) => child.line()));
    return await use(runRound);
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
