/** A client waits for a leader that has announced a long command, and for no other silent one (G13). */

import { expect, it } from 'vitest';

import { FakeCluster } from './fake-cluster.ts';

const ADD = { kind: 'increment', key: 'n', by: 1n } as const;

async function busyLeader(pids: readonly number[]) {
  const cluster = new FakeCluster(pids);
  const client = cluster.connect();
  await Promise.all([client.send(ADD), cluster.time.pass(100)]);
  cluster.announceBusy(1, 35_000);
  cluster.node(1).state = 'deaf';
  const outcomes: string[] = [];
  const send = (deadlineMs?: number) =>
    void client.send(ADD, deadlineMs === undefined ? {} : { deadlineMs }).then(
      () => outcomes.push('answered'),
      () => outcomes.push('failed'),
    );
  return { cluster, outcomes, send };
}

it('a call with the default deadline outlasts the notice, and keeps its connection', async () => {
  const { cluster, outcomes, send } = await busyLeader([1]);
  send();
  await cluster.time.pass(30_000);
  expect([outcomes, cluster.node(1).connectCount]).toEqual([[], 1]);
  await cluster.time.pass(12_000);
  expect(outcomes).toEqual(['failed']);
});

it('a call with a deadline of its own ends at that deadline', async () => {
  const { cluster, outcomes, send } = await busyLeader([1]);
  send(2_000);
  await cluster.time.pass(2_100);
  expect(outcomes).toEqual(['failed']);
});

it('a leader that is silent after its notice has ended is left within a second and a half', async () => {
  const { cluster, outcomes, send } = await busyLeader([1, 2, 3]);
  send();
  await cluster.time.pass(10_000);
  cluster.announceBusy(1, 0);
  cluster.lead(2);
  await cluster.time.pass(1_500);
  expect(outcomes).toEqual(['answered']);
});
