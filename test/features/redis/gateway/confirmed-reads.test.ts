/** A gateway confirms its reads itself if that is faster, and they stay linearizable (Q8). */

import { expect, test } from 'vitest';

import type { World } from '../../../../src/lab/simulator/world.ts';
import * as scenarios from './read-scenarios.ts';
import type { SimulatedOptions, TestConnection } from './simulated-gateway.ts';

const { reading, depose } = scenarios;

const CLUSTERS: [SimulatedOptions, number][] = [
  [{ nodeCount: 3 }, 1],
  [{ nodeCount: 5 }, 2],
  [{ nodeCount: 5, flexibleQuorum: { readQuorumSize: 2, writeQuorumSize: 4 } }, 3],
];

async function hitCountOf(client: TestConnection): Promise<number> {
  return Number(/keyspace_hits:(\d+)/.exec(String(await client.run('INFO stats')))![1]);
}

function followedBy(world: World, pid: number): Promise<string | undefined> {
  return new Promise((resolve) =>
    world.node(pid).handle((replica) => resolve(replica.followedBallot)),
  );
}

test.each(CLUSTERS)(
  'a read of %j takes one round trip, and asks %i followers',
  async (options, count) => {
    const { read, countAsked } = await reading({ ...options, hopMs: 10 });
    expect(Math.max(...(await read(10)))).toBeLessThan(30);
    expect(await countAsked()).toBe(count);
  },
);

test.each(CLUSTERS)('a deposed leader of %j serves no stale read', async (options) => {
  await expect(scenarios.readsNothingStaleFromADeposedLeader(options)).resolves.toBeUndefined();
});

test('a deposed leader serves no stale answer in parts', async () => {
  const setup = await reading({ segmentBytes: 4 << 20 });
  await setup.client.run('SETRANGE large 599999 x');
  await setup.read(30);
  await depose(setup);
  const [[key, large]] = (await setup.client.run('MGET key large')) as [string[]];
  expect([key, large!.length]).toEqual(['new', 600_000]);
});

test('a read asks the quorum of the new members', async () => {
  await expect(scenarios.asksTheQuorumOfTheNewMembers()).resolves.toBeUndefined();
});

test('a learner and a removed member confirm nothing', async () => {
  const { cluster, world, leader, followers, changeMembers } = await reading();
  const learner = world.join();
  world.start(learner);
  await changeMembers([leader, followers[0]!]);
  const ballots = Promise.all([...followers, learner].map((pid) => followedBy(world, pid)));
  expect(await cluster.until(ballots)).toEqual([
    expect.stringMatching(/^c2/),
    undefined,
    undefined,
  ]);
});

test('a single member beside a learner answers alone', async () => {
  const { world, read, countAsked } = await reading({ nodeCount: 1 });
  world.start(world.join());
  await read(40);
  expect(await countAsked()).toBe(0);
});

test('a read sees the last write of a leader that has just died', async () => {
  const { world, client, leader } = await reading();
  await client.run('SET key new');
  world.kill(leader);
  expect(await client.run('GET key')).toEqual(['new']);
});

test('a discarded answer leaves no trace in WATCH, tracking or statistics', async () => {
  const setup = await reading();
  const { cluster, client } = setup;
  await depose(setup);
  await client.run('HELLO 3', 'CLIENT TRACKING ON');
  expect(await client.run('WATCH key', 'GET key')).toEqual(['+OK', 'new']);
  expect((await client.run('MULTI', 'SET other 1', 'EXEC')).at(-1)).toEqual(['+OK']);
  await cluster.pass(500);
  expect([client.messages, await hitCountOf(client)]).toEqual([[], 1]);
});

test.each([
  ['dies', 0],
  ['freezes', 0],
  ['becomes distant', 100],
  ['becomes a little slower', 5.5],
])('a follower that %s delays few reads, and none runs twice', async (fault, distanceMs) => {
  const slowCounts: number[] = [];
  for (const at of [0, 1]) {
    const { world, client, followers, setDistance, read, countAsked } = await reading({ hopMs: 1 });
    if (fault === 'dies') world.kill(followers[at]!);
    else if (fault === 'freezes') world.stop(followers[at]!);
    else setDistance(followers[at]!, distanceMs);
    const durations = await read(60);
    slowCounts.push(durations.filter((durationMs) => durationMs > 10).length);
    expect(Math.max(...durations)).toBeLessThan(40);
    expect([await hitCountOf(client), await countAsked()]).toEqual([90, 1]);
  }
  expect(Math.max(...slowCounts)).toBeGreaterThan(0);
  expect(Math.max(...slowCounts)).toBeLessThanOrEqual(3);
});

test('between distant sites, every read runs once', async () => {
  const { client, leader, setDistance, read } = await reading({ hopMs: 40 });
  setDistance(leader, 5);
  expect(Math.max(...(await read(20)))).toBeLessThan(90);
  expect(await hitCountOf(client)).toBe(50);
});

test('the leader confirms the reads if it is closer to its followers', async () => {
  const { followers, setDistance, read, countAsked } = await reading();
  for (const pid of followers) setDistance(pid, 50);
  expect(Math.max(...(await read(40)).slice(1))).toBeLessThan(15);
  expect(await countAsked()).toBe(0);
});

test('an answer in parts arrives whole, and an expired key is gone', async () => {
  const { cluster, client } = await reading({ segmentBytes: 4 << 20 });
  await client.run('SETRANGE large 599999 x', 'SET brief 1 PX 50');
  expect((await client.run('GET large'))[0]).toHaveLength(600_000);
  await cluster.pass(50);
  expect(await client.run('GET brief')).toEqual([null]);
});
