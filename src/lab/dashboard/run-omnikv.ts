/**
 * Runs a CLI command in a child process.
 *
 * The child has its own process group, so that Ctrl-C in the dashboard's terminal does not
 * interrupt it halfway. OMNIKV_DIR and OMNIKV_URL are overridden, so that it cannot act on another
 * cluster.
 */

import { execa } from 'execa';

import { reasonOf } from '../../core/base/errors.ts';
import { findProgram } from '../../core/base/platform/programs/own-programs.ts';
import { isRemote, type ClusterLocation } from '../../core/cluster/index.ts';
import type { CommandResult } from './actions.ts';

/** Longer than the timeout of any command that a page may run. */
const TIMEOUT_MS = 120_000;

export interface RunOptions {
  /** The result of `packageVariables` when the dashboard started. */
  readonly variables: Readonly<Record<string, string>>;
  readonly cluster: ClusterLocation;
}

/** Never rejects. A process that cannot start is reported as a failed command. */
export async function runOmnikv(
  { variables, cluster }: RunOptions,
  words: readonly string[],
): Promise<CommandResult> {
  const directory = cluster.layout?.directory;
  const url = isRemote(cluster) ? cluster.url : undefined;
  const program = await findProgram('bin/run.js').catch(reasonOf);
  if (typeof program === 'string') return notRun(program);
  const result = await execa(program.node, [program.script, ...words], {
    cwd: directory,
    env: { ...variables, NO_COLOR: '1', OMNIKV_DIR: directory, OMNIKV_URL: url },
    stdin: 'ignore',
    detached: true,
    timeout: TIMEOUT_MS,
    killSignal: 'SIGKILL',
    reject: false,
  });
  const { exitCode: status, signal, stdout, stderr, originalMessage } = result;
  if (status !== undefined || signal !== undefined) return { status, stdout, stderr };
  return notRun(String(originalMessage));
}

function notRun(reason: string): CommandResult {
  return { status: undefined, stdout: '', stderr: `omnikv cannot be run: ${reason}` };
}
