/** Calls whose leader works on a request beyond the attempt's time, as with slow disks (E13) or a large undo (G30). */

import { expect, it } from 'vitest';

import type { ErrorId } from '../../../src/core/base/errors.ts';
import { FakeCluster } from './fake-cluster.ts';

const ADD = { kind: 'increment', key: 'n', by: 1n } as const;

it.each([
  { awaitsOutcome: true, isEnded: false },
  { awaitsOutcome: false, isEnded: true },
])(
  'a write outlasts its deadline while its session is being opened only if it awaits its outcome ($awaitsOutcome)',
  async ({ awaitsOutcome, isEnded }) => {
    const cluster = new FakeCluster([1]);
    cluster.node(1).script = ({ body }) => ({ kind: body.kind === 'ping' ? 'serve' : 'beSilent' });
    const client = cluster.connect();
    let hasEnded = false;
    client
      .send(ADD, { deadlineMs: 5_000, attemptMs: 2_000, awaitsOutcome })
      .catch(() => (hasEnded = true));
    await cluster.time.pass(6_000);
    expect(hasEnded).toBe(isEnded);
  },
);

it.each([
  { later: 'OMNIKV_TIMEOUT', code: 'OMNIKV_TIMEOUT' },
  { later: 'OMNIKV_NO_QUORUM', code: 'OMNIKV_NOT_LEADER' },
] as const)(
  "a follower's redirect hides the leader's timeout only after another rejection ($later)",
  async ({ later, code }) => {
    const cluster = new FakeCluster();
    const rejections: ErrorId[] = ['OMNIKV_TIMEOUT', later];
    cluster.node(1).script = ({ body }) => {
      if (body.kind !== 'get') return { kind: 'serve' };
      const next = rejections.shift();
      if (next === undefined) return { kind: 'beSilent' };
      return { kind: 'answer', body: { kind: 'refused', code: next, message: '', leader: 0 } };
    };
    const outcome = cluster
      .connect()
      .send({ kind: 'get', key: 'n', consistency: 'linearizable' }, { deadlineMs: 1_000 })
      .catch((error: unknown) => error);
    await cluster.time.pass(2_000);
    expect(cluster.node(1).received).toHaveLength(3);
    expect(await outcome).toMatchObject({ code });
  },
);
