/** Reads that the gateway confirms itself (Q8). The bug bank uses these too. */

import assert from 'node:assert/strict';

import { SimulatedCluster, type SimulatedOptions } from './simulated-gateway.ts';

/** Starts a gateway that has read often enough to choose its followers. Every hop takes `hopMs`. */
export async function reading(options: SimulatedOptions & { readonly hopMs?: number } = {}) {
  const { hopMs = 2 } = options;
  const cluster = new SimulatedCluster('reads', options);
  const { world } = cluster;
  const linksOf = (pid: number): [number, number][] =>
    world.pids.flatMap((other): [number, number][] =>
      other === pid
        ? []
        : [
            [pid, other],
            [other, pid],
          ],
    );
  const setDistance = (pid: number, distanceMs: number): void => {
    world.clientNetwork.distancesUs.set(pid, 1_000 * distanceMs);
  };
  for (const pid of world.pids) {
    world.setWeather(linksOf(pid), { lossProbability: 0, extraLatencyUs: 1_000 * hopMs });
    setDistance(pid, hopMs);
  }
  const gateway = cluster.startGateway();
  const client = gateway.connect();
  /** Returns the duration of each read in milliseconds. */
  const read = async (count: number): Promise<number[]> => {
    const durations: number[] = [];
    while (durations.length < count) {
      const startUs = world.queue.nowUs;
      assert.deepEqual(await client.run('GET key'), ['old']);
      durations.push((world.queue.nowUs - startUs) / 1_000);
    }
    return durations;
  };
  /** Reads once, and returns the number of followers that the gateway has asked. */
  const countAsked = async (): Promise<number> => {
    gateway.attempts.length = 0;
    await read(1);
    return gateway.attempts.filter(({ kind }) => kind === 'followedBallot').length;
  };
  const changeMembers = async (members: number[]): Promise<void> => {
    await cluster.pass(2_000);
    const ends = world.inForce.configurationId;
    world.reconfigure(cluster.leader!, {
      ends,
      members: members.toSorted(),
      flexibleQuorum: undefined,
    });
    await cluster.pass(1_000);
    assert.equal(world.inForce.configurationId, ends + 1);
  };
  await client.run('SET key old');
  await read(30);
  const leader = cluster.leader!;
  const followers = world.pids.filter((pid) => pid !== leader);
  return {
    cluster,
    world,
    gateway,
    client,
    leader,
    followers,
    linksOf,
    setDistance,
    read,
    countAsked,
    changeMembers,
  };
}

/**
 * Pauses the leader while the others elect a successor and write `new`. It then resumes, cut off from
 * them, and still believes that it leads.
 */
export async function depose(setup: Awaited<ReturnType<typeof reading>>): Promise<void> {
  const { cluster, world, gateway, leader, linksOf } = setup;
  assert.ok((await setup.countAsked()) > 0);
  gateway.life.stop();
  world.partition('deposed', linksOf(leader));
  world.stop(leader);
  assert.deepEqual(await cluster.startGateway().connect().run('SET key new'), ['+OK']);
  world.resume(leader);
  gateway.life.resume();
}

export async function readsNothingStaleFromADeposedLeader(
  options?: SimulatedOptions,
): Promise<void> {
  const setup = await reading(options);
  await depose(setup);
  assert.deepEqual(await setup.client.run('GET key'), ['new']);
}

/** The ballots before and after the second change differ only in their configuration (M13). */
export async function asksTheQuorumOfTheNewMembers(): Promise<void> {
  const { world, leader, followers, read, countAsked, changeMembers } = await reading({
    nodeCount: 4,
  });
  const members = [leader, ...followers.slice(1)];
  await changeMembers(members);
  await read(40);
  assert.equal(await countAsked(), 1);
  const added = world.join();
  world.start(added);
  await changeMembers([...members, added]);
  await read(40);
  assert.equal(await countAsked(), 2);
}
