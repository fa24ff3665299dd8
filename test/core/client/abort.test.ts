/**
 * An abort signal ends a call like a deadline (C4): an unsent call has failed, and a sent one has
 * an unknown outcome.
 */

import { getEventListeners } from 'node:events';
import { inspect } from 'node:util';
import { describe, expect, it } from 'vitest';

import { UnknownOutcomeError } from '../../../src/core/base/errors.ts';
import { always, answerOf, FakeCluster, inTurn, refused } from './fake-cluster.ts';

const REASON = new Error('the user went away');

/** The outcome of the call if its signal is aborted after the given time. */
async function endAfter(
  cluster: FakeCluster,
  elapsedMs: number,
  call: (signal: AbortSignal) => Promise<unknown>,
): Promise<unknown> {
  const controller = new AbortController();
  const end = call(controller.signal).catch((error: unknown) => error);
  await cluster.time.pass(elapsedMs);
  controller.abort(REASON);
  return await cluster.time.until(end);
}

const ABORTED = { code: 'OMNIKV_ABORTED', cause: REASON };

describe('an aborted call (C4)', () => {
  it('sends nothing if it was aborted before', async () => {
    const cluster = new FakeCluster();
    const client = cluster.connect();
    const signal = AbortSignal.abort(REASON);
    for (const call of [client.put('a', 1n, { signal }), client.get('a', { signal })]) {
      await expect(cluster.time.until(call)).rejects.toMatchObject(ABORTED);
    }
    expect(cluster.received).toEqual([]);
  });

  it('fails if it was never sent', async () => {
    const cluster = new FakeCluster();
    for (const node of cluster.nodes.values()) node.state = 'deaf';
    const client = cluster.connect();
    expect(await endAfter(cluster, 100, (signal) => client.put('a', 1n, { signal }))).toMatchObject(
      ABORTED,
    );
    for (const node of cluster.nodes.values()) node.state = 'up';
    await cluster.time.pass(10_000);
    expect(cluster.machine.store.get('a')).toBeUndefined();
  });

  it('is never sent if it was waiting for a session, even when older calls release theirs', async () => {
    const cluster = new FakeCluster();
    const client = cluster.connect({ maxSessions: 1 });
    await cluster.time.until(client.put('a', 1n));
    for (const node of cluster.nodes.values()) {
      node.script = always(answerOf(refused('OMNIKV_NOT_LEADER', 0)));
    }
    const before = cluster.received.length;
    const ends = endAfter(cluster, 100, async (signal) => {
      const calls = [1, 2, 3].map((key) => client.increment(`n${key}`, 1n, { signal }));
      const settled = await Promise.allSettled(calls);
      return settled.map((end) => (end.status === 'rejected' ? end.reason : end.value) as unknown);
    });
    expect(await ends).toEqual([1, 2, 3].map(() => expect.objectContaining(ABORTED) as unknown));
    await cluster.time.pass(10_000);
    const sent = cluster.received.slice(before).map((request) => inspect(request, { depth: 9 }));
    expect(sent.length).toBeGreaterThan(0);
    expect(sent.filter((request) => /'n[23]'/.test(request))).toEqual([]);
  });

  it('is unknown if a write was sent, and takes effect at most once', async () => {
    const cluster = new FakeCluster();
    cluster.node(1).script = inTurn({ kind: 'serve' }, { kind: 'executeAndBeSilent' });
    const client = cluster.connect();
    const error = await endAfter(cluster, 100, (signal) => client.increment('n', 1n, { signal }));
    expect(error).toBeInstanceOf(UnknownOutcomeError);
    expect(error).toMatchObject({ cause: REASON });
    await cluster.time.pass(10_000);
    expect(cluster.machine.store.get('n')?.value.value).toBe(1n);
  });

  it('fails if it was a read', async () => {
    const cluster = new FakeCluster();
    cluster.node(1).script = always({ kind: 'beSilent' });
    const client = cluster.connect();
    const error = await endAfter(cluster, 100, (signal) => client.get('a', { signal }));
    expect(error).toMatchObject(ABORTED);
  });

  it("uses the handle's signal if it has none of its own", async () => {
    const cluster = new FakeCluster();
    cluster.node(1).script = always({ kind: 'beSilent' });
    const error = await endAfter(cluster, 100, (signal) => cluster.connect({ signal }).get('a'));
    expect(error).toMatchObject(ABORTED);
  });
});

it('a signal has one listener for all its calls, and none once they have ended', async () => {
  const cluster = new FakeCluster();
  const client = cluster.connect();
  const { signal } = new AbortController();
  const calls = Array.from({ length: 100 }, (_, at) => client.put(`key${at}`, 1n, { signal }));
  expect(getEventListeners(signal, 'abort')).toHaveLength(1);
  await cluster.time.until(Promise.all(calls));
  expect(getEventListeners(signal, 'abort')).toHaveLength(0);
  const closed = client.get('key1', { signal }).catch((error: unknown) => error);
  client.close();
  await closed;
  expect(getEventListeners(signal, 'abort')).toHaveLength(0);
});
