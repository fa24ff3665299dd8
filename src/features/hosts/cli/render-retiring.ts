/** Says what a rotation or a removal means for the old hosts of a restored cluster. */

import { nodeList } from '../../../core/admin/diagnosis/describe-diagnosis.ts';
import { retiringEndsFor, retiringNodes, type RetiringReports } from '../admin/retiring.ts';
import type { Output } from '../../../cli/terminal/output.ts';

export function noteRetiringAfterSwitch(output: Output, reports: RetiringReports): void {
  for (const [clusterId, pids] of retiringNodes(reports)) {
    const old = `the nodes of the replaced cluster ${clusterId}`;
    if (pids.length > 0)
      output.note(
        `${old} still stop when they reach ${nodeList(pids)}, but at no node that joins from now on`,
      );
    else
      output.warn(
        `${old} will not stop by themselves, because no node at a member's address has a certificate that they trust; keep the old hosts off`,
      );
  }
}

export function warnIfRetiringEnds(
  output: Output,
  reports: RetiringReports,
  leaving: readonly number[],
): void {
  for (const clusterId of retiringEndsFor(reports, leaving))
    output.warn(
      `without ${nodeList(leaving)}, the nodes of the replaced cluster ${clusterId} find no member that makes them stop; keep the old hosts off`,
    );
}
