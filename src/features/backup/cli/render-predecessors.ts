/** Says what a restore means for the cluster that it replaces. */

import { OLDEST_SUPPORTED_RELEASE } from '../../../core/base/releases.ts';
import { OPERATOR_LEVEL } from '../../../core/store/kv/model/format-constants.ts';
import type { RestoreReport } from '../snapshots/index.ts';
import type { Output } from '../../../cli/terminal/output.ts';

export function notePredecessors(
  output: Output,
  {
    predecessors: [replaced],
    isOutOfReach,
    sourceLevel,
    distrusting,
    mayHaveRotated,
    authorityMatch,
  }: RestoreReport,
): void {
  if (replaced === undefined) return;
  const doubt = mayHaveRotated
    ? ', unless they have finished the rotation that was open'
    : authorityMatch === 'other'
      ? ', but only if they trust the kept authority'
      : '';
  output.note(
    `it replaces cluster ${replaced.clusterId}, whose nodes will stop when they reach it at a member's address${doubt}; keep the old hosts off all the same`,
  );
  for (const clusterId of distrusting)
    output.warn(
      `the nodes of the earlier cluster ${clusterId} will not stop by themselves, because a rotation has retired their authority; keep its hosts off`,
    );
  if (isOutOfReach) {
    output.warn(
      "the old cluster cannot find the new one, which advertises none of its members' addresses; let a new node join at one of them",
    );
  }
  if (sourceLevel >= OPERATOR_LEVEL) return;
  output.warn(
    `the old cluster was at feature level ${sourceLevel}: its nodes stop only if they run omnikv ${OLDEST_SUPPORTED_RELEASE} or later`,
  );
}
