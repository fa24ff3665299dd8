/**
 * Runs a CLI command in a child process.
 *
 * The child has its own process group, so that Ctrl-C in the dashboard's terminal does not
 * interrupt it halfway. OMNIKV_DIR and OMNIKV_URL are overridden, so that it cannot act on another
 * cluster.
 */

import { execa } from 'execa';

import { isRemote, type ClusterLocation } from '../../management/cluster/index.js';
import type { CommandResult } from './actions.js';

/** Longer than the timeout of any command that a page may run. */
const TIMEOUT_MS = 120_000;

export interface RunOptions {
  /** The path of `bin/run.js`. */
  readonly entry: string;
  readonly cluster: ClusterLocation;
}

/** Never rejects. A process that cannot start is reported as a failed command. */
export async function runOmnikv(
  { entry, cluster }: RunOptions,
  words: readonly string[],
): Promise<CommandResult> {
  const directory = cluster.layout?.directory;
  const url = isRemote(cluster) ? cluster.url : undefined;
  const result = await execa(process.execPath, [entry, ...words], {
    cwd: directory,
    env: { NO_COLOR: '1', OMNIKV_DIR: directory, OMNIKV_URL: url },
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
