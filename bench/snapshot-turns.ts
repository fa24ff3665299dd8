/**
 * How long the making and the loading of a snapshot hold up the event loop at a time. Each is the first of its process:
 * a node loads one when it starts, and then no code is compiled yet.
 */

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { NODE_ARGUMENTS } from '../src/core/cluster/processes/spawn-node.js';
import { median } from './report.js';

const PROCESSES = 5;
const SCRIPT = fileURLToPath(new URL('./snapshot-turns-process.js', import.meta.url));

export interface Turns {
  readonly makingMs: number;
  readonly loadingMs: number;
}

/** The worse of two states: texts have the most to encode in a chunk, numbers the most keys. */
export function measureTurns(keys: number): Turns {
  const directory = mkdtempSync(join(tmpdir(), 'omnikv-bench-'));
  const worstOf = (verb: string): number => {
    const ofKinds = ['text', 'u64'].map((kind) => {
      // With the options of a node: most of a long turn is garbage collection.
      const words = [...NODE_ARGUMENTS, SCRIPT, verb, join(directory, kind), `${keys}`, kind];
      const once = (): number => Number(execFileSync(process.execPath, words));
      return median(Array.from({ length: PROCESSES }, once));
    });
    return Math.max(...ofKinds);
  };
  try {
    return { makingMs: worstOf('make'), loadingMs: worstOf('load') };
  } finally {
    rmSync(directory, { recursive: true });
  }
}
