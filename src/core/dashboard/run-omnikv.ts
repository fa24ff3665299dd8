/**
 * Runs the command line as a process of its own.
 *
 * In a process group of its own as well: Ctrl-C in the dashboard's terminal must not stop a command half
 * way. Nothing of its environment names another cluster.
 */

import { execa } from 'execa';

import type { CommandEnd } from './deeds.js';

/** Longer than any command that a page may run waits by itself. */
const TIMEOUT_MS = 120_000;

export interface RunOptions {
  /** `bin/run.js`. */
  readonly entry: string;
  /** Of the cluster. */
  readonly directory: string;
}

/** Never rejects: a process that cannot be started says why as one that failed. */
export async function runOmnikv(
  { entry, directory }: RunOptions,
  words: readonly string[],
): Promise<CommandEnd> {
  const result = await execa(process.execPath, [entry, ...words], {
    cwd: directory,
    env: { NO_COLOR: '1', OMNIKV_DIR: directory },
    stdin: 'ignore',
    detached: true,
    timeout: TIMEOUT_MS,
    killSignal: 'SIGKILL',
    reject: false,
  });
  const { exitCode: status, signal, stdout, stderr, originalMessage } = result;
  if (status !== undefined || signal !== undefined) return { status, stdout, stderr };
  return { status, stdout: '', stderr: `omnikv cannot be run: ${originalMessage}` };
}
