/** Lists the connections between hosts that cannot be opened, with the address and the cause. */

import type { DialStatus } from '../../../logic/wire/node-status.js';
import type { NodeView } from '../status/cluster-status.js';

export interface FailedDial extends DialStatus {
  readonly from: number;
  readonly to: number;
}

export interface ConnectionProblems {
  readonly dials: readonly FailedDial[];
  /** The nodes that wait for their listen address, or that this host cannot reach. */
  readonly nodes: readonly { readonly pid: number; readonly problem: string }[];
}

export function connectionProblemsOf(nodes: readonly NodeView[]): ConnectionProblems {
  return {
    dials: nodes.flatMap(({ pid: from, status }) => {
      return Object.entries(status?.links ?? {}).flatMap(([to, { dial }]) => {
        return dial === undefined ? [] : [{ from, to: Number(to), ...dial }];
      });
    }),
    nodes: nodes.flatMap(({ pid, isRemote, status, problem: own }) => {
      const problem = status?.whyNotListening ?? (isRemote === true ? own : undefined);
      return problem === undefined ? [] : [{ pid, problem }];
    }),
  };
}

export function describeConnections({ dials, nodes }: ConnectionProblems): string[] {
  return [
    ...dials.map(({ from, to, address, resolved, problem }) => {
      const place = resolved === undefined ? address : `${address} (${resolved})`;
      return `node ${from} dials node ${to} at ${place}: ${problem}`;
    }),
    ...nodes.map(({ pid, problem }) => `node ${pid}: ${problem}`),
  ];
}
