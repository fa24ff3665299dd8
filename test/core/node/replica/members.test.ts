/**
 * A replica whose members change while clients wait for answers (M6 to M9).
 */

import { describe, expect, it, vi } from 'vitest';
import { increment, ReplicaWorld } from '../../../support/replica-world.ts';

const majorities = { flexibleQuorum: undefined };

function settledWorld() {
  const world = new ReplicaWorld(3);
  const leader = world.elect();
  const first = leader.oneShot(1, increment('n'));
  world.until(() => leader.replies.has(first));
  world.ticks(70);
  return { world, leader };
}

describe('a replica whose members change', () => {
  it('answers every write, before and after', () => {
    const { world, leader } = settledWorld();
    const gone = world.followers(leader)[0]!;
    const members = [1, 2, 3].filter((pid) => pid !== gone.pid);
    const before = leader.oneShot(2, increment('n'));
    expect(leader.replica.reconfigure({ ends: 1, members, ...majorities })).toBeUndefined();
    const after = leader.oneShot(3, increment('n'));
    world.until(() => leader.replies.has(before) && leader.replies.has(after));
    expect(leader.replies.get(before)?.kind).toBe('executed');
    expect(leader.replies.get(after)?.kind).toBe('executed');
    expect(leader.replica.configuration).toMatchObject({ configurationId: 2, members });
  });

  it('sorts no keys once it is removed, because it only seems idle while the others work', () => {
    const { world, leader } = settledWorld();
    const [gone, staying] = world.followers(leader);
    leader.replica.reconfigure({ ends: 1, members: [leader.pid, staying!.pid], ...majorities });
    world.ticks(70);
    const sorts = [gone!, staying!].map(({ stateMachine }) =>
      vi.spyOn(stateMachine.store, 'sortKeys'),
    );
    world.ticks(70);
    expect(sorts.map(({ mock }) => mock.calls.length > 0)).toEqual([false, true]);
  });

  it('redirects clients at once when it is no longer a member', () => {
    const { world, leader } = settledWorld();
    const members = world.followers(leader).map(({ pid }) => pid);
    leader.replica.reconfigure({ ends: 1, members, ...majorities });
    world.until(() => world.serving() !== undefined && world.serving() !== leader);
    const asked = leader.oneShot(4, increment('n'));
    world.settle();
    expect(leader.replies.get(asked)).toMatchObject({
      ...{ kind: 'refused', code: 'OMNIKV_NOT_LEADER' },
      leader: members[0],
    });
  });

  it('proposes nothing if the members differ from those that the command expects', () => {
    const { leader, world } = settledWorld();
    const change = {
      members: [1, 2, 3],
      flexibleQuorum: { readQuorumSize: 3, writeQuorumSize: 1 },
    };
    expect(leader.replica.reconfigure({ ends: 1, ...change })).toBeUndefined();
    world.until(() => leader.replica.configuration?.configurationId === 2);
    const refusal = leader.replica.reconfigure({ ends: 1, members: [1], ...majorities });
    expect(refusal).toMatchObject({
      ...{ code: 'OMNIKV_RECONFIGURING', message: 'the members have changed meanwhile: 1, 2, 3' },
    });
    world.ticks(10);
    expect(leader.replica.configuration?.configurationId).toBe(2);
  });

  it('redirects a request for a change to the leader if it does not lead', () => {
    const { leader, world } = settledWorld();
    const followers = world.followers(leader);
    const [follower] = followers;
    const notLeader = { code: 'OMNIKV_NOT_LEADER', leader: leader.pid };
    const ask = (ends: number) => {
      return follower!.replica.reconfigure({ ends, members: [1], ...majorities });
    };
    expect(ask(1)).toMatchObject(notLeader);
    // The follower does not know the configuration that the command ends.
    expect(ask(2)).toMatchObject(notLeader);
    // The follower has the stop sign, but never learns whether it was decided.
    for (const { pid } of followers) world.silence(pid, leader.pid);
    const before = follower!.omniPaxos.getAcceptedIdx();
    expect(leader.replica.reconfigure({ ends: 1, members: [1, 2], ...majorities })).toBeUndefined();
    world.until(() => follower!.omniPaxos.getAcceptedIdx() > before);
    expect(ask(1)).toMatchObject(notLeader);
  });
});
