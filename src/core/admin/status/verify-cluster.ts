/**
 * Checks that all running nodes hold the same state, by comparing digests at one applied index.
 *
 * Two different digests at the same index prove a difference, but equality needs a digest from
 * every running node. A node with a small state includes its digest in every status. Otherwise all
 * nodes are asked for a digest at the same index, while writes continue (D38). The check changes no
 * data, and its report lists the nodes that were not compared.
 */

import { omnikv, recoverNodes } from '../../base/advice/index.ts';
import { OmnikvError } from '../../base/errors.ts';
import { askUntil } from '../nodes/node-contact.ts';
import {
  describeDifference,
  differenceOf,
  DigestBook,
  nextDigestIdx,
  type Comparison,
} from './compare-states.ts';
import type { ManagedCluster, NodeAnswer, OnStep } from '../nodes/managed-cluster.ts';
import { describeSilence, waitNotice } from '../nodes/wait-notice.ts';

export interface VerifiedNode {
  readonly pid: number;
  readonly state: NodeAnswer['process']['kind'];
  readonly appliedIdx: number | undefined;
  readonly digest: string | undefined;
  /** Why the node did not respond. */
  readonly problem: string | undefined;
}

export interface VerifyReport {
  readonly verdict: 'equal' | 'different' | 'undecided';
  /** The index at which the digests were compared; undefined if no comparison was possible. */
  readonly appliedIdx: number | undefined;
  readonly nodes: readonly VerifiedNode[];
  /** The explanation of a `different` or `undecided` verdict. */
  readonly reason: string | undefined;
}

/**
 * Waits up to `timeoutMs` for digests at a common index that covers everything applied before the
 * call. Throws `OMNIKV_UNREACHABLE` if fewer than two nodes run, unless the cluster has only one,
 * and `OMNIKV_NOT_ALLOWED` if the caller is not an admin.
 */
export async function verifyCluster(
  cluster: ManagedCluster,
  options: { readonly timeoutMs: number; readonly onStep?: OnStep },
): Promise<VerifyReport> {
  const notice = waitNotice(options.onStep);
  const book = new DigestBook();
  let fromIdx: number | undefined;
  let lastIdx: number | undefined;
  return await askUntil(cluster, options.timeoutMs, async (answers, isOver, contact) => {
    const nodes = answers.map(describe);
    const running = answers.filter(({ process }) => ['running', 'starting'].includes(process.kind));
    const answering = running.filter(({ status }) => status !== undefined).map(({ pid }) => pid);
    // Only an admin may verify. A request for index 0 computes nothing, but its rights are checked.
    if (fromIdx === undefined) await contact.requestDigests(answering, 0);
    if (running.length < Math.min(2, nodes.length)) throw tooFew(nodes);
    const pids = running.map(({ pid }) => pid);
    const statuses = running.flatMap(({ status }) => status ?? []);
    const highestIdx = Math.max(0, ...statuses.map(({ appliedIdx }) => appliedIdx));
    const growth = Math.max(0, highestIdx - (lastIdx ?? highestIdx));
    lastIdx = highestIdx;
    const { differing } = book.note(statuses);
    if (statuses.length === running.length) fromIdx ??= highestIdx;
    const shared = book.sharedBy(pids, fromIdx ?? Infinity);
    // Wait for all digests if time allows, because only then is it clear which node deviates.
    if (differing !== undefined && (shared !== undefined || isOver)) {
      const reason = describeDifference(differenceOf(differing));
      return { verdict: 'different', reason, ...compared(nodes, differing) };
    }
    if (shared !== undefined)
      return { verdict: 'equal', reason: undefined, ...compared(nodes, shared) };
    if (isOver)
      return { verdict: 'undecided', appliedIdx: undefined, nodes, reason: whyUndecided(running) };
    notice(
      running.length === statuses.length
        ? 'the nodes have no digest of the same entry yet'
        : whyUndecided(running),
    );
    const able = statuses.filter(({ snapshotDigests }) => snapshotDigests !== undefined);
    if (fromIdx !== undefined && able.length === running.length) {
      await contact.requestDigests(pids, nextDigestIdx(able, { fromIdx, growth }));
    }
    return undefined;
  });
}

function describe({ pid, process, status, problem }: NodeAnswer): VerifiedNode {
  return {
    pid,
    state: process.kind,
    appliedIdx: status?.appliedIdx,
    digest: status?.digest,
    problem,
  };
}

function compared(nodes: readonly VerifiedNode[], { appliedIdx, digests }: Comparison) {
  const atIdx = (node: VerifiedNode): VerifiedNode => {
    const digest = digests.get(node.pid);
    return digest === undefined ? { ...node, digest } : { ...node, digest, appliedIdx };
  };
  return { appliedIdx, nodes: nodes.map(atIdx) };
}

function whyUndecided(running: readonly NodeAnswer[]): string {
  const silent = running.find(({ status }) => status === undefined);
  if (silent !== undefined) return describeSilence(silent.pid, silent.problem);
  const statuses = running.flatMap(({ status }) => status ?? []);
  const formats = new Set(statuses.map(({ snapshotDigests }) => snapshotDigests?.format));
  if (formats.size > 1) {
    return 'nodes of an older version can compare only a small, idle store, until they are upgraded';
  }
  const busy = statuses.find(({ appliedIdx, snapshotDigests }) => {
    return appliedIdx >= (snapshotDigests?.comingIdx ?? Infinity);
  });
  const indices = statuses.map(({ appliedIdx }) => appliedIdx);
  const [lowestIdx, highestIdx] = [Math.min(...indices), Math.max(...indices)];
  if (busy !== undefined || lowestIdx === highestIdx) return 'the digests are still being computed';
  return `the nodes have applied 0..${lowestIdx} to 0..${highestIdx}`;
}

function tooFew(nodes: readonly VerifiedNode[]): OmnikvError {
  const count = (state: VerifiedNode['state']) =>
    nodes.filter((node) => node.state === state).length;
  const running = count('running') + count('starting');
  const verbs = count('unreachable') > 0 ? ['answers', 'answer'] : ['runs', 'run'];
  const runs = `${running} of ${nodes.length} nodes ${verbs[running === 1 ? 0 : 1]}`;
  return new OmnikvError('OMNIKV_UNREACHABLE', `nothing to compare: ${runs}`, {
    suggestions: [
      ...(count('paused') > 0 ? [omnikv`resume`] : []),
      ...(count('down') > 0 ? [recoverNodes()] : []),
      omnikv`status`,
    ],
  });
}
