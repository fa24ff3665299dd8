/** Data that holds up heartbeats costs no election, and hides no failure (E15, R10). */

import { describe, expect, it } from 'vitest';

import { FAIR } from '../../../src/lab/simulator/network/path.ts';
import { isServing } from '../../../src/lab/simulator/stable-leader.ts';
import { BYTES_PER_SECOND, slowLinkCluster } from './slow-link-cluster.ts';

describe('on slow links, the leader stays', () => {
  it('during one entry that takes ten rounds', async () => {
    const { cluster, put, lossCount } = await slowLinkCluster();
    await cluster.until(put(3 * BYTES_PER_SECOND), 3_300);
    await cluster.pass(1_000);
    expect(lossCount()).toBe(0);
  });

  it('and serves reads during a command of several entries, even after many small writes', async () => {
    const { cluster, gateway, client, put, leader, setWeather, lossCount } =
      await slowLinkCluster(FAIR);
    for (let i = 0; i < 20; i++) await cluster.until(put(30_000));
    setWeather(leader, { ...FAIR, bytesPerSecond: 5 * BYTES_PER_SECOND });
    const writing = client.send(['SET', 'page', 'x'.repeat(1_200_000)]);
    await cluster.pass(100);
    expect(await cluster.until(gateway.connect().send('GET small'), 500)).toEqual(['v']);
    expect(await cluster.until(writing, 2_600)).toEqual(['+OK']);
    expect(lossCount()).toBe(0);
  });

  it('if a transfer pauses for two rounds, as after a lost packet', async () => {
    const { cluster, world, put, leader, followers, lossCount } = await slowLinkCluster();
    const writing = put(3 * BYTES_PER_SECOND);
    await cluster.pass(1_500);
    for (const pid of followers) world.clog([leader, pid], 700_000);
    await cluster.until(writing);
    expect(lossCount()).toBe(0);
  });

  it('while the only other node of its quorum catches up', async () => {
    const { cluster, world, put, followers, lossCount } = await slowLinkCluster();
    world.kill(followers[0]);
    for (let i = 0; i < 2; i++) await cluster.until(put(2 * BYTES_PER_SECOND));
    world.start(followers[0]);
    await cluster.pass(400);
    world.kill(followers[1]);
    await cluster.until(put(1), 9_000);
    expect(lossCount()).toBe(0);
  });
});

describe('on slow links, a leader is replaced', () => {
  it('within seven rounds if it falls silent in the middle of a frame', async () => {
    const { cluster, world, put, leader, followers } = await slowLinkCluster();
    void put(3 * BYTES_PER_SECOND);
    await cluster.pass(2_000);
    for (const pid of followers) world.clog([leader, pid], 60_000_000);
    await cluster.pass(2_100);
    expect(followers.some((pid) => isServing(world.node(pid)))).toBe(true);
  });

  it.each([0, 1])('in one election if follower %i lacks a large entry', async (at) => {
    const { cluster, world, put, leader, followers } = await slowLinkCluster();
    const { n } = world.node(leader).consensus.getPromise();
    world.clog([leader, followers[at]!], 60_000_000);
    await cluster.until(put(2 * BYTES_PER_SECOND));
    world.kill(leader);
    await cluster.until(put(1), 8_000);
    expect(world.node(cluster.leader!).consensus.getPromise().n).toBe(n + 1);
  });
});

it.each([5_000, 500])(
  'a relayed write with a deadline of %i ms crosses a slow link once',
  async (deadlineMs) => {
    const { cluster, world, followers } = await slowLinkCluster();
    const value = { kind: 'bytes', value: new Uint8Array(BYTES_PER_SECOND) } as const;
    const operation = { kind: 'put', key: 'large', value, condition: undefined } as const;
    const command = { kind: 'oneShot', nonce: new Uint8Array(16), floorIdx: 0, operation } as const;
    const body = { kind: 'execute', command } as const;
    const request = { id: 1, deadlineMs, isRelayable: true, body, commandBytes: undefined };
    const replies: string[] = [];
    world.node(followers[0]).handle((replica) => {
      replica.submit({ reply: (_id, { kind }) => void replies.push(kind) }, request);
    });
    await cluster.pass(2_200);
    expect(replies).toEqual(['executed']);
    expect(world.marks.counts()['request relayed']).toBe(1);
  },
);

it('steady writes do not keep a leader whose links have a long delay', async () => {
  const { cluster, world, put, leader, followers, setWeather } = await slowLinkCluster(FAIR);
  // The large write opens the window, so that data arrives in every round.
  await cluster.until(put(200_000));
  setWeather(leader, { ...FAIR, extraLatencyUs: 400_000 });
  for (let i = 0; i < 20; i++) {
    void put(17_000);
    await cluster.pass(200);
  }
  expect(followers.some((pid) => isServing(world.node(pid)))).toBe(true);
});
