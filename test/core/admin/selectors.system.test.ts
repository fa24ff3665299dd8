/** The selector `leader` outwaits a busy machine, but not a cluster that can elect no leader. */

import { setTimeout } from 'node:timers/promises';
import { expect, it } from 'vitest';

import { findLeader } from '../../../src/core/admin/nodes/find-leader.ts';
import type { ManagedCluster } from '../../../src/core/admin/nodes/managed-cluster.ts';
import { resolveSelectors } from '../../../src/core/admin/nodes/selectors.ts';
import { OmnikvError } from '../../../src/core/base/errors.ts';
import { membershipOf } from '../../../src/core/base/membership.ts';
import { labStatus, type Lab } from '../../support/lab-status.ts';

/** Each node lets its first request time out, and then reports the state of `lab`. */
function slowCluster(lab: Lab): ManagedCluster {
  const asked = new Set<number>();
  let requestCount = 0;
  const send = async (_request: unknown, options: { node: number; deadlineMs: number }) => {
    // A leader appears in the end, so that a wait that is too long changes the result.
    const now = (requestCount += 1) > 15 ? { nodes: 3, leader: 2 } : lab;
    const json = JSON.stringify(labStatus(now).nodes[options.node - 1]?.status);
    if (asked.has(options.node)) return { json };
    asked.add(options.node);
    await setTimeout(options.deadlineMs);
    throw new OmnikvError('OMNIKV_TIMEOUT', 'no response');
  };
  return {
    pids: [1, 2, 3],
    network: { isEnabled: false, remotePids: [] },
    connect: () => Promise.resolve({ send, close: () => undefined }),
    stateOf: (pid: number) => Promise.resolve(lab.down?.includes(pid) ? 'down' : 'running'),
    isListening: () => true,
    storedMembership: () =>
      Promise.resolve(membershipOf({ configurationId: 1, pid: 1, peers: [2, 3] })),
  } as unknown as ManagedCluster;
}

const leaderOf = (lab: Lab) =>
  resolveSelectors(slowCluster(lab), { selectors: ['leader'], fallback: 'all' });

it('finds the leader although the first round of status requests times out', async () => {
  expect(await leaderOf({ nodes: 3, leader: 2 })).toEqual([2]);
});

it('does not wait for a leader if too few nodes run, or if all links are cut', async () => {
  const labs = [{ down: [1, 3] }, { cut: ['1-2', '1-3', '2-3'] }];
  await Promise.all(
    labs.map(async (lab) => {
      await expect(leaderOf({ nodes: 3, ...lab })).rejects.toThrow('no node leads');
    }),
  );
});

/** Node 2 leads, and every node needs `needsMs` to answer. */
function overloadedCluster(needsMs: number): ManagedCluster {
  const send = async (_request: unknown, options: { node: number; deadlineMs: number }) => {
    const { status } = labStatus({ nodes: 3, leader: 2 }).nodes[options.node - 1]!;
    if (options.deadlineMs >= needsMs) return { json: JSON.stringify(status) };
    await setTimeout(options.deadlineMs + 5);
    throw new OmnikvError('OMNIKV_TIMEOUT', 'no response');
  };
  const connect = () => Promise.resolve({ send, close: () => undefined });
  return { ...slowCluster({ nodes: 3 }), connect } as unknown as ManagedCluster;
}

it('finds a leader whose every answer takes longer than a usual poll', async () => {
  const { leader } = await findLeader(overloadedCluster(1_500), 1, { expectedMs: 100_000 });
  expect(leader.pid).toBe(2);
});

it('does not take its own timeout for a missing leader', async () => {
  await expect(findLeader(overloadedCluster(Infinity), 1)).rejects.toMatchObject({
    message: expect.stringContaining('node 1, 2, 3 did not answer in time') as string,
    suggestions: ['Repeat the command with a longer --timeout.', 'omnikv status'],
  });
});

it('waits for nodes that are still starting', async () => {
  let checkCount = 0;
  const stateOf = () => Promise.resolve((checkCount += 1) <= 6 ? 'starting' : 'running');
  const cluster = { ...overloadedCluster(0), stateOf, isListening: () => checkCount > 6 };
  const { leader } = await findLeader(cluster as unknown as ManagedCluster, 100_000);
  expect(leader.pid).toBe(2);
});
