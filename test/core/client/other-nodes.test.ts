/**
 * The client finds a node that can respond after a redirect, across cut links, or when a node
 * hangs.
 */

import { describe, expect, it } from 'vitest';

import { UnknownOutcomeError } from '../../../src/core/base/errors.ts';
import { always, answerOf, FakeCluster, inTurn, refused, type Fault } from './fake-cluster.ts';

it('a write starts at the named node, and is redirected to the leader', async () => {
  const cluster = new FakeCluster();
  cluster.lead(3);
  const client = cluster.connect();
  await cluster.time.until(client.put('a', 1n));
  expect(cluster.node(2).received).toEqual([]);
  const change = { kind: 'increment', key: 'a', by: 1n } as const;
  await cluster.time.until(client.execute(change, { node: 2 }));
  expect(cluster.node(2).received).toHaveLength(1);
  await expect(client.execute(change, { node: 9 })).rejects.toMatchObject({
    code: 'OMNIKV_UNKNOWN_NODE',
  });
});

describe('a redirect (C6)', () => {
  it('is followed, and the leader is asked directly from then on', async () => {
    const cluster = new FakeCluster();
    cluster.lead(3);
    for (const node of cluster.nodes.values()) node.leaderHint = 0;
    const client = cluster.connect();
    await cluster.time.until(client.put('a', 1n));
    const before = cluster.node(1).received.length + cluster.node(2).received.length;
    await cluster.time.until(client.put('b', 1n));
    expect(cluster.node(1).received.length + cluster.node(2).received.length).toBe(before);
  });

  it('in the handshake avoids a request to the follower', async () => {
    const cluster = new FakeCluster();
    cluster.lead(3);
    await cluster.time.until(cluster.connect().put('a', 1n));
    expect(cluster.node(1).received).toEqual([]);
    expect(cluster.node(2).received).toEqual([]);
  });

  it('loop is bounded by a hop limit, with growing pauses', async () => {
    const cluster = new FakeCluster([1, 2]);
    cluster.node(1).script = always(answerOf(refused('OMNIKV_NOT_LEADER', 2)));
    cluster.node(2).script = always(answerOf(refused('OMNIKV_NOT_LEADER', 1)));
    const client = cluster.connect({ deadlineMs: 2_000 });
    await expect(cluster.time.until(client.get('a'))).rejects.toMatchObject({ exit: 69 });
    expect(cluster.received.length).toBeGreaterThan(10);
    expect(cluster.received.length).toBeLessThan(300);
  });

  it('to an unknown node, or to the same node, is ignored', async () => {
    const cluster = new FakeCluster();
    cluster.node(1).script = inTurn(
      answerOf(refused('OMNIKV_NOT_LEADER', 77)),
      answerOf(refused('OMNIKV_NOT_LEADER', 1)),
    );
    expect(await cluster.time.until(cluster.connect().increment('n'))).toBe(1n);
  });

  it('finds the new leader when the old one dies', async () => {
    const cluster = new FakeCluster();
    const client = cluster.connect();
    await cluster.time.until(client.increment('n'));
    const call = client.increment('n');
    cluster.kill(1);
    for (const node of cluster.nodes.values()) node.leaderHint = 0;
    cluster.leader = 0;
    await cluster.time.pass(300);
    cluster.lead(2);
    const startMs = cluster.time.nowMs();
    expect(await cluster.time.until(call)).toBe(2n);
    expect(cluster.time.nowMs() - startMs).toBeLessThan(150);
  });
});

describe('a node that does not reach the leader (C9)', () => {
  it.each<[string, Fault]>([
    ['reports that at the deadline', answerOf(refused('OMNIKV_TIMEOUT'))],
    ['does not respond in time', { kind: 'beSilent' }],
  ])(
    'fails at most one call if it %s, because the next call starts at another node',
    async (_name, fault) => {
      const cluster = new FakeCluster();
      for (const node of cluster.nodes.values()) node.leaderHint = 0;
      cluster.leader = 3;
      cluster.node(1).script = always(fault);
      const client = cluster.connect({ deadlineMs: 200 });
      await cluster.time.until(client.increment('n').catch(() => undefined));
      await cluster.time.until(client.increment('n'));
      expect(cluster.node(1).received).toHaveLength(1);
    },
  );
});

describe('a node that hangs (N4)', () => {
  it('is abandoned when it fails a liveness check, and its requests are retried elsewhere', async () => {
    const cluster = new FakeCluster();
    const client = cluster.connect();
    await cluster.time.until(client.increment('n'));
    cluster.node(1).state = 'deaf';
    const call = client.increment('n');
    await cluster.time.pass(400);
    cluster.leader = 2;
    cluster.node(2).leaderHint = 2;
    const startMs = cluster.time.nowMs();
    expect(await cluster.time.until(call)).toBe(2n);
    expect(cluster.time.nowMs() - startMs).toBeLessThan(1_500);
  });

  it('is skipped if it does not complete the handshake', async () => {
    const cluster = new FakeCluster();
    cluster.node(1).state = 'deaf';
    cluster.lead(2);
    const startMs = cluster.time.nowMs();
    expect(await cluster.time.until(cluster.connect().increment('n'))).toBe(1n);
    expect(cluster.time.nowMs() - startMs).toBeLessThan(500);
  });

  it('in a cluster of one makes a read time out, and a status request report it as down', async () => {
    const cluster = new FakeCluster([1]);
    cluster.node(1).state = 'deaf';
    const client = cluster.connect({ deadlineMs: 1_500 });
    await expect(cluster.time.until(client.get('k'))).rejects.toMatchObject({ exit: 69 });
    await expect(cluster.time.until(client.status(1))).rejects.toMatchObject({
      code: 'OMNIKV_NODE_DOWN',
    });
  });

  it('is not confused with a slow cluster', async () => {
    const cluster = new FakeCluster();
    let heldBackUntilMs = Infinity;
    const client = cluster.connect();
    await cluster.time.until(client.increment('n'));
    cluster.node(1).script = (request) =>
      request.body.kind === 'ping' || cluster.time.nowMs() > heldBackUntilMs
        ? { kind: 'serve' }
        : { kind: 'beSilent' };
    const call = client.increment('n', 1n, { deadlineMs: 3_000 });
    await cluster.time.pass(2_500);
    heldBackUntilMs = 0;
    expect(cluster.node(1).connectCount).toBe(1);
    await expect(cluster.time.until(call)).rejects.toBeInstanceOf(UnknownOutcomeError);
  });
});
