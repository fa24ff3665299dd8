/** Turns the failures of several nodes into the one error of a command. */

import { advice, forNode, omnikv, type Advice } from '../../../base/advice/index.js';
import { adviceOf, OmnikvError } from '../../../base/errors.js';
import { networkOf } from '../directory/cluster-network.js';
import type { Cluster } from '../directory/find-cluster.js';
import { unreadableData } from '../directory/unreadable-data.js';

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
export function launchError(
  cluster: Cluster,
  failures: readonly StartFailure[],
  alive: readonly number[],
): OmnikvError {
  const remark = alive.length === 0 ? undefined : `node ${alive.join(', ')} still running`;
  return combineFailures(
    failures,
    remark,
    hasNoData(cluster, failures) ? [startOver(cluster)] : [],
  );
}

/** Whether no member has data left. A member on another host may have it. */
function hasNoData(cluster: Cluster, failures: readonly StartFailure[]): boolean {
  const { fileSystem, layout, pids } = cluster;
  if (failures.some(({ error }) => error.code !== 'OMNIKV_DATA_MISSING')) return false;
  const mayHaveData = (pid: number): boolean =>
    unreadableData(cluster, pid) !== undefined ||
    fileSystem.status(`${layout.nodeDataDirectory(pid)}/IDENTITY`) !== undefined;
  if (pids.some(mayHaveData)) return false;
  return networkOf(cluster).remotePids.length === 0;
}

function startOver({ pids }: Cluster): Advice {
  return advice`To discard all keys and users for good, and begin an empty cluster with default node settings and new certificates: ${omnikv`init --force --nodes ${pids.length}`}`;
}
