/** Made-up nodes for the tests of `member abandon`. By default, nodes 3 and 4 of four survive. */

import { membershipOf, type Configuration } from '../../src/core/base/membership.ts';
import type { NodeStatus } from '../../src/core/store/wire/node-status.ts';
import type { NodeAnswer } from '../../src/core/admin/nodes/managed-cluster.ts';
import type { Survivor } from '../../src/core/node/server/abandonment.ts';

export const REQUEST = { kind: 'abandon', ends: 1, survivors: [3, 4], isCheck: false } as const;

export function configurationOf(members: readonly number[], configurationId = 1): Configuration {
  const [pid = 0, ...peers] = members;
  const lastPid = Math.max(4, ...members);
  return { ...membershipOf({ configurationId, pid, peers }), sinceIdx: 0, lastPid };
}

export interface SurvivorFacts {
  readonly configurationId?: number;
  readonly obstacle?: string;
  readonly uptimeMs?: number;
  /** How long node 2 has been absent, and what has answered at its address. */
  readonly absentMs?: number;
  readonly problem?: string;
  readonly connected?: readonly number[];
}

/** Node 3, and the arguments with which it has narrowed. */
export function fakeSurvivor(facts: SurvivorFacts = {}) {
  const { uptimeMs = 30_000, absentMs = uptimeMs, connected = [4], problem } = facts;
  const narrowed: unknown[] = [];
  const dial = { address: 'db2:16664', isWrongNode: false, isUntrusted: false, isFrozen: false };
  const node: Survivor = {
    pid: 3,
    tickMs: 10,
    replica: {
      configuration: configurationOf([1, 2, 3, 4], facts.configurationId),
      narrowingObstacle: () => facts.obstacle,
      narrow: (...args) => void narrowed.push(args),
    },
    links: {
      isUp: (pid) => connected.includes(pid),
      absentForMs: (pid) => (pid === 2 ? absentMs : uptimeMs),
      failedDial: () =>
        problem === undefined ? undefined : { ...dial, problem, isAnswered: true },
    },
  };
  return { node, narrowed };
}

/** The answers of a poll in which the members without a status are unreachable. */
export function answersOf(
  statuses: Readonly<Record<number, Partial<NodeStatus>>>,
  configuration = configurationOf([1, 2, 3, 4]),
): NodeAnswer[] {
  return configuration.members.map((pid) => {
    const status =
      statuses[pid] && ({ pid, configuration, links: {}, ...statuses[pid] } as NodeStatus);
    const kind = status === undefined ? 'unreachable' : 'running';
    return { pid, process: { kind }, status, problem: undefined };
  });
}
