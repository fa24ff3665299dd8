/**
 * Recognizes nodes whose release has no protocol version in common with this one. They give no status,
 * but they run, and may be serving together. A report of a lost quorum would invite a rescue.
 */

import { OmnikvError } from '../../base/errors.ts';
import type { ManagedCluster, NodeAnswer } from './managed-cluster.ts';

/** Returns the answer of a node whose request failed with `error`, if that is a rejected version. */
export function unsupportedAnswer(pid: number, error: OmnikvError): NodeAnswer | undefined {
  if (error.code !== 'OMNIKV_UNSUPPORTED_VERSION') return undefined;
  const process = { kind: 'running' } as const;
  return { pid, process, status: undefined, problem: error.message, isUnsupported: true };
}

/**
 * Returns an error if such nodes exist, and the other nodes that run are too few for a quorum. Nothing
 * can then be said about the cluster's health.
 */
export async function unsupportedError(
  cluster: ManagedCluster,
  answers: readonly NodeAnswer[],
): Promise<OmnikvError | undefined> {
  const unsupported = answers.filter(({ isUnsupported }) => isUnsupported);
  if (unsupported.length === 0) return undefined;
  const others = answers.filter(({ process, isUnsupported }) => {
    return !isUnsupported && (process.kind === 'running' || process.kind === 'starting');
  });
  const { readQuorumSize, writeQuorumSize } = await cluster.storedMembership();
  const isServing = others.some(({ status }) => status?.isServing === true);
  if (isServing || others.length >= Math.max(readQuorumSize, writeQuorumSize)) return undefined;
  const pids = unsupported.map(({ pid }) => pid).join(', ');
  const subject = unsupported.length === 1 ? `node ${pids} runs` : `nodes ${pids} run`;
  return new OmnikvError(
    'OMNIKV_UNSUPPORTED_VERSION',
    `${subject} a release that this one cannot talk to, and the cluster may be serving (${unsupported[0]!.problem})`,
  );
}

export async function requireSupportedNodes(
  cluster: ManagedCluster,
  answers: readonly NodeAnswer[],
): Promise<void> {
  const error = await unsupportedError(cluster, answers);
  if (error !== undefined) throw error;
}
