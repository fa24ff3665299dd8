/** Lists the connections between hosts that cannot be opened, with the address and the cause. */

import type { DialStatus } from '../../../core/store/wire/node-status.ts';
import type { NodeView } from '../../../core/admin/status/cluster-status.ts';

export interface FailedDial extends DialStatus {
  readonly from: number;
  readonly to: number;
}

export function failedDialsOf(nodes: readonly NodeView[]): readonly FailedDial[] {
  return nodes.flatMap(({ pid: from, status }) => {
    return Object.entries(status?.links ?? {}).flatMap(([to, { dial }]) => {
      return dial === undefined ? [] : [{ from, to: Number(to), ...dial }];
    });
  });
}

export function describeDial({ from, to, address, resolved, problem }: FailedDial): string {
  const place = resolved === undefined ? address : `${address} (${resolved})`;
  return `node ${from} dials node ${to} at ${place}: ${problem}`;
}
