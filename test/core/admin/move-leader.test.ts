import { expect, it } from 'vitest';

import { OmnikvError } from '../../../src/core/base/errors.ts';
import { moveLeader } from '../../../src/core/admin/members/move-leader.ts';
import type { ManagedCluster } from '../../../src/core/admin/nodes/managed-cluster.ts';
import type { SendOptions } from '../../../src/core/client/index.ts';

/**
 * Three nodes, of which the first leads and reports its first handover as failed. `leaderAfter` leads
 * from then on. Each later handover goes to the next node.
 */
async function moveAfterFailure(leaderAfter: number) {
  let leader = 1;
  const askedLeaders: number[] = [];
  const send = async ({ kind }: { kind: string }, { node: pid }: SendOptions) => {
    await Promise.resolve();
    if (kind === 'status')
      return { json: JSON.stringify({ pid, leader, isServing: pid === leader }) };
    if (askedLeaders.push(leader) > 1) return { leader: (leader = (leader % 3) + 1) };
    leader = leaderAfter;
    throw new OmnikvError('OMNIKV_NOT_HANDED_OVER', 'no follower took over in time');
  };
  const cluster = {
    pids: [1, 2, 3],
    network: { isEnabled: false, remotePids: [] },
    connect: () => Promise.resolve({ send, close: () => undefined }),
    stateOf: () => Promise.resolve('running'),
    isListening: () => true,
  } as unknown as ManagedCluster;
  return { ...(await moveLeader(cluster, { timeoutMs: 100_000 })), askedLeaders };
}

it('a move without a named node accepts a follower that takes over late (E8)', async () => {
  const report = await moveAfterFailure(3);
  expect(report).toMatchObject({ outcome: 'moved', from: 1, leader: 3, askedLeaders: [1] });
});

it('a move without a named node asks again if the old leader still leads (E8)', async () => {
  const report = await moveAfterFailure(1);
  expect(report).toMatchObject({ outcome: 'moved', from: 1, leader: 2, askedLeaders: [1, 1] });
});
