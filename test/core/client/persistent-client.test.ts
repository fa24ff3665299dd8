/** The client of a command that sends many requests (G79). */

import { expect, it } from 'vitest';

import { errorIdOf } from '../../../src/core/base/errors.ts';
import { persistentClient, type SendOptions } from '../../../src/core/client/index.ts';
import { FakeCluster } from './fake-cluster.ts';

const ADD = { kind: 'increment', key: 'n', by: 1n } as const;

function setUp(pids = [1], signal?: AbortSignal) {
  const cluster = new FakeCluster(pids);
  const client = persistentClient(cluster.connect(), { deadlineMs: 5_000, signal });
  /** The outcome is undefined while the write is pending. */
  const add = (options?: SendOptions) => {
    const call: { outcome?: string | undefined } = {};
    client.send(ADD, options).then(
      () => (call.outcome = 'ok'),
      (error: unknown) => (call.outcome = errorIdOf(error)),
    );
    return call;
  };
  const begin = async (): Promise<void> => {
    add();
    await cluster.time.pass(100);
  };
  const withholdReplies = (): void => {
    cluster.node(1).script = ({ body }) => ({
      kind: body.kind === 'ping' ? 'serve' : 'executeAndForget',
    });
  };
  const count = () => cluster.machine.store.get('n')?.value.value;
  return { cluster, add, begin, withholdReplies, count };
}

it.each([{ isOneShot: false }, { isOneShot: true }])(
  'applies a write once although its replies are lost for 50 s ($isOneShot)',
  async (options) => {
    const { cluster, add, begin, withholdReplies, count } = setUp();
    await begin();
    withholdReplies();
    const call = add(options);
    await cluster.time.pass(50_000);
    expect(call.outcome).toBeUndefined();
    cluster.node(1).script = () => ({ kind: 'serve' });
    await cluster.time.pass(2_000);
    expect([call.outcome, count()]).toEqual(['ok', 2n]);
  },
);

it('waits through an outage of all nodes once the cluster has answered', async () => {
  const { cluster, add, begin, count } = setUp();
  await begin();
  cluster.kill(1);
  await cluster.time.pass(10);
  const call = add();
  await cluster.time.pass(20_000);
  cluster.node(1).state = 'up';
  await cluster.time.pass(2_000);
  expect([call.outcome, count()]).toEqual(['ok', 2n]);
});

it('gives a leader that is cut off only the time of one attempt', async () => {
  const { cluster, add, begin } = setUp([1, 2, 3]);
  await begin();
  const allowedMs: number[] = [];
  cluster.node(1).script = ({ body, deadlineMs }) => {
    if (body.kind === 'execute') allowedMs.push(deadlineMs);
    return { kind: 'serve' };
  };
  add();
  await cluster.time.pass(100);
  expect(allowedMs).toEqual([5_000]);
});

it('reports at once a cluster that is stopped from the start', async () => {
  const { cluster, add } = setUp();
  cluster.kill(1);
  const call = add();
  await cluster.time.pass(1_000);
  expect(call.outcome).toBe('OMNIKV_UNREACHABLE');
});

it('waits a minute for only one request of a cluster that stays away', async () => {
  const { cluster, add, begin, withholdReplies } = setUp();
  await begin();
  withholdReplies();
  const first = add();
  await cluster.time.pass(61_000);
  const second = add({ isOneShot: true });
  await cluster.time.pass(6_000);
  expect([first.outcome, second.outcome]).toEqual(Array(2).fill('OMNIKV_UNKNOWN_OUTCOME'));
});

it('keeps a deadline that the caller has shortened', async () => {
  const { cluster, add, begin, withholdReplies } = setUp();
  await begin();
  withholdReplies();
  const call = add({ deadlineMs: 500 });
  await cluster.time.pass(600);
  expect(call.outcome).toBe('OMNIKV_UNKNOWN_OUTCOME');
});

it('ends the retries when the signal aborts', async () => {
  const abort = new AbortController();
  const { cluster, add, begin, withholdReplies } = setUp([1], abort.signal);
  await begin();
  withholdReplies();
  const call = add();
  await cluster.time.pass(10_000);
  abort.abort();
  await cluster.time.pass(10);
  expect(call.outcome).toBe('OMNIKV_UNKNOWN_OUTCOME');
});
