/** Readings of the certificate authority and its rotation. */

import { advice, omnikv } from '../../../../core/base/advice/index.ts';
import { ROTATION_WARNING_MS } from '../../../../core/base/limits.ts';
import type { ClusterStatus } from '../../../../core/admin/status/cluster-status.ts';
import type { AuthorityStatus } from '../../../../core/store/wire/node-status.ts';
import { keyHolderProblem } from '../../../hosts/admin/key-holders.ts';
import { together, withVerb, type Facts, type Reading } from './reading.ts';

const NEXT_STEP = advice`to see the next step: ${omnikv`authority`}`;

/** What the node with the most recent state says about the certificate authority, if anything. */
export function authorityOf({
  nodes,
}: ClusterStatus): Omit<AuthorityStatus, 'problem'> | undefined {
  const statuses = nodes.flatMap(({ status }) => (status?.isLoading === false ? status : []));
  const authority = statuses.toSorted((a, b) => b.appliedIdx - a.appliedIdx)[0]?.authority;
  if (authority === undefined) return undefined;
  const { formerKeyHolders, isInherited, rotation } = authority;
  return { formerKeyHolders, isInherited, rotation };
}

export const formerHostHasKey: Reading = ({ status }) => {
  const authority = authorityOf(status);
  const problem = authority && keyHolderProblem(authority);
  return problem === undefined ? [] : [problem];
};

export const rotationStuck: Reading = ({ status }) => {
  const stuck = status.nodes.flatMap(({ pid, status: node }) => {
    const problem = node?.authority?.problem;
    return problem === undefined ? [] : { pid, problem };
  });
  return together(stuck, (pids) => ({
    sentence: `${withVerb(pids, 'holds', 'hold')} up the rotation of the authority`,
    details: stuck.map(({ pid, problem }) => {
      return `node ${pid} holds up the rotation of the authority: ${problem}`;
    }),
    actions: [NEXT_STEP],
  }));
};

/** Undefined if no rotation is open. */
function rotationAgeMs({ status }: Facts): number | undefined {
  const rotation = authorityOf(status)?.rotation;
  return rotation && status.atEpochMs - rotation.startedAtMs;
}

export const rotationOverdue: Reading = (facts) => {
  const ageMs = rotationAgeMs(facts) ?? 0;
  if (ageMs < ROTATION_WARNING_MS) return [];
  const days = Math.floor(ageMs / 86_400_000);
  const sentence = `a rotation of the authority began ${days} days ago, and the old key still works`;
  return [{ sentence, actions: [NEXT_STEP] }];
};

export const rotationOpen: Reading = (facts) => {
  if ((rotationAgeMs(facts) ?? Infinity) >= ROTATION_WARNING_MS) return [];
  const sentence = 'a rotation of the authority is open, and the old key still works';
  return [{ sentence, actions: [NEXT_STEP] }];
};
