/** Turns the failures of several nodes into the one error of a command. */

import { advice, forNode, omnikv, type Advice } from '../../base/advice/index.ts';
import { adviceOf, OmnikvError } from '../../base/errors.ts';
import { nodeConfigOf } from '../directory/file-cache.ts';
import type { Cluster } from '../directory/cluster-handle.ts';
import { unreadableData } from '../directory/unreadable-data.ts';

export interface StartFailure {
  readonly pid: number;
  readonly error: OmnikvError;
}

/** Some nodes cannot start. The command itself was allowed, and other nodes may be running. */
export class NodesFailedError extends OmnikvError {}

/**
 * The error has the code of the first failure, a line for each, and the advice for the first failure
 * of each kind. `remark` says what has happened to the other nodes.
 */
export function combineFailures(
  failures: readonly StartFailure[],
  remark: string | undefined,
  lastAdvice: readonly Advice[] = [],
): OmnikvError {
  const { error: first } = failures[0]!;
  const lines = failures.map(({ error }) => error.message).join('\n');
  const suggestions = failures
    .filter(({ error }, at) => failures.findIndex((each) => each.error.code === error.code) === at)
    .flatMap(({ pid, error }) => adviceOf(error).map((item) => forNode(item, pid)));
  return new NodesFailedError(first.code, remark === undefined ? lines : `${lines} (${remark})`, {
    suggestions: [...suggestions, ...lastAdvice],
    cause: first,
  });
}

/** The error of a launch in which some nodes have failed, while those in `alive` run. */
export async function launchError(
  cluster: Cluster,
  failures: readonly StartFailure[],
  alive: readonly number[],
): Promise<OmnikvError> {
  const remark = alive.length === 0 ? undefined : `node ${alive.join(', ')} still running`;
  const isMissing = failures.every(({ error }) => error.code === 'OMNIKV_DATA_MISSING');
  const startOver = advice`To discard all keys and users for good, and begin an empty cluster with the default node settings: ${omnikv`init --force --nodes ${cluster.pids.length}`}`;
  return combineFailures(
    failures,
    remark,
    isMissing && (await hasNoData(cluster)) ? [startOver] : [],
  );
}

/** A node with a port may have peers on other hosts, and has lost the list of them with its data. */
async function hasNoData(cluster: Cluster): Promise<boolean> {
  const { fileSystem, layout } = cluster;
  for (const pid of cluster.pids) {
    if (unreadableData(cluster, pid) !== undefined) return false;
    if (fileSystem.status(`${layout.nodeDataDirectory(pid)}/IDENTITY`) !== undefined) return false;
    const config = await nodeConfigOf(cluster, pid).catch(() => undefined);
    if (config === undefined || config.network !== undefined) return false;
  }
  return true;
}
