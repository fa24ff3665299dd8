/** Calls whose leader has slow disks, and works on a request beyond the attempt's time (E13). */

import { expect, it } from 'vitest';

import { FakeCluster } from './fake-cluster.js';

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
