/**
 * C4: a call is correctly reported as ok, failed or unknown, despite lost responses, elections, and
 * dead or hung nodes.
 */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { UnknownOutcomeError } from '../../../src/core/base/errors.ts';
import type { Command } from '../../../src/core/store/kv/index.ts';
import type { ClientRequestBody } from '../../../src/core/store/wire/client-messages.ts';
import {
  always,
  answerOf,
  FakeCluster,
  inTurn,
  refused,
  type Fault,
  type FakeNode,
} from './fake-cluster.ts';

const add = { kind: 'increment', key: 'n', by: 1n } as const;
const valueOf = (cluster: FakeCluster) => cluster.machine.store.get('n')?.value.value;
const commandsOf = (bodies: readonly ClientRequestBody[], kind: Command['kind']) =>
  bodies.flatMap((body) =>
    body.kind === 'execute' && body.command.kind === kind ? [body.command] : [],
  );

describe('a lost response', () => {
  it.each<[Fault, string]>([
    [{ kind: 'executeAndBreak' }, 'OMNIKV_UNKNOWN_OUTCOME'],
    [answerOf(refused('OMNIKV_NO_QUORUM')), 'OMNIKV_RECONFIGURING'],
  ])(
    'determines how a later rejection of a membership change is reported: %j',
    async (first, code) => {
      const cluster = new FakeCluster([1]);
      cluster.node(1).script = inTurn(first, answerOf(refused('OMNIKV_RECONFIGURING')));
      const change = { ends: 1, members: [1, 2], flexibleQuorum: undefined };
      const sent = cluster.connect().send({ kind: 'reconfigure', ...change });
      await expect(cluster.time.until(sent)).rejects.toMatchObject({ code });
    },
  );

  it.each<[string, Fault]>([
    ['executed, connection lost', { kind: 'executeAndBreak' }],
    ['not executed, connection lost', { kind: 'break' }],
    ['executed, the server does not know', { kind: 'executeAndForget' }],
  ])('is resolved by a retry with the same (session, sequence): %s', async (_name, fault) => {
    const cluster = new FakeCluster();
    cluster.node(1).script = inTurn({ kind: 'serve' }, fault, fault, fault);
    expect(await cluster.time.until(cluster.connect().increment('n'))).toBe(1n);
    expect(valueOf(cluster)).toBe(1n);
    const requests = commandsOf(cluster.node(1).received, 'request');
    expect(requests).toHaveLength(4);
    expect(
      new Set(requests.map((command) => JSON.stringify({ ...command, operation: 0 }))).size,
    ).toBe(1);
  });

  it.each<[string, Fault]>([
    ['executed, connection lost', { kind: 'executeAndBreak' }],
    ['not executed, connection lost', { kind: 'break' }],
    ['executed, the server does not know', { kind: 'executeAndForget' }],
  ])('is resolved by a retry with the same idempotency key: %s', async (_name, fault) => {
    const cluster = new FakeCluster();
    cluster.node(1).script = inTurn(fault, fault, fault);
    const reply = await cluster.time.until(cluster.connect().execute(add));
    expect(reply).toMatchObject({ kind: 'number', value: 1n });
    const oneShots = commandsOf(cluster.node(1).received, 'oneShot');
    expect(oneShots).toHaveLength(4);
    for (const command of oneShots) expect(command).toEqual(oneShots[0]);
  });

  it('to a registration does not create a second session (K1)', async () => {
    const cluster = new FakeCluster();
    cluster.node(1).script = inTurn({ kind: 'executeAndBreak' }, { kind: 'executeAndForget' });
    await cluster.time.until(cluster.connect().increment('n'));
    expect(cluster.machine.sessionCount).toBe(1);
    expect(commandsOf(cluster.node(1).received, 'register')).toHaveLength(3);
  });

  it('is resolved by another node if the first died after executing the request', async () => {
    const cluster = new FakeCluster();
    cluster.node(1).script = inTurn({ kind: 'serve' }, { kind: 'executeAndBeSilent' });
    const call = cluster.connect().increment('n');
    await cluster.time.pass(50);
    expect(valueOf(cluster)).toBe(1n);
    cluster.kill(1);
    cluster.lead(2);
    expect(await cluster.time.until(call)).toBe(1n);
    expect(valueOf(cluster)).toBe(1n);
  });
});

describe('an unknown outcome', () => {
  it('results when the deadline passes after a request was sent', async () => {
    const cluster = new FakeCluster();
    cluster.node(1).script = inTurn({ kind: 'serve' }, { kind: 'executeAndBeSilent' });
    const call = cluster.connect().increment('n', 1n, { deadlineMs: 300 });
    const error = await cluster.time.until(call.catch((cause: unknown) => cause));
    expect(error).toBeInstanceOf(UnknownOutcomeError);
    expect(error).toMatchObject({ exit: 75, requestId: undefined });
  });

  it('remains if retries are rejected until the deadline', async () => {
    const cluster = new FakeCluster();
    const failing: readonly Fault[] = [
      { kind: 'serve' },
      { kind: 'executeAndBreak' },
      ...Array.from({ length: 1_000 }, () => answerOf(refused('OMNIKV_DISK_FULL'))),
    ];
    cluster.node(1).script = inTurn(...failing);
    await expect(
      cluster.time.until(cluster.connect().increment('n', 1n, { deadlineMs: 500 })),
    ).rejects.toBeInstanceOf(UnknownOutcomeError);
  });

  it('remains if every node goes down', async () => {
    const cluster = new FakeCluster();
    cluster.node(1).script = inTurn({ kind: 'executeAndBeSilent' });
    const call = cluster.connect().execute(add, { deadlineMs: 3_000 });
    await cluster.time.pass(50);
    for (const pid of [1, 2, 3]) cluster.kill(pid);
    await expect(cluster.time.until(call)).rejects.toBeInstanceOf(UnknownOutcomeError);
  });

  it('is resolved if the nodes return before the deadline', async () => {
    const cluster = new FakeCluster();
    cluster.node(1).script = inTurn({ kind: 'executeAndBeSilent' });
    const call = cluster.connect().execute(add);
    await cluster.time.pass(50);
    for (const pid of [1, 2, 3]) cluster.kill(pid);
    await cluster.time.pass(1_000);
    // A minority returns first, and can only report that it has no quorum.
    cluster.lead(0);
    cluster.node(2).state = 'up';
    await cluster.time.pass(2_000);
    cluster.node(3).state = 'up';
    cluster.lead(3);
    expect(await cluster.time.until(call)).toMatchObject({ value: 1n });
    expect(valueOf(cluster)).toBe(1n);
  });

  it('retires the session, so the next call uses a new one (K5)', async () => {
    const cluster = new FakeCluster();
    cluster.node(1).script = inTurn({ kind: 'serve' }, { kind: 'executeAndBeSilent' });
    const client = cluster.connect({ maxSessions: 1 });
    const call = client.increment('n', 1n, { deadlineMs: 300 });
    await expect(cluster.time.until(call)).rejects.toBeInstanceOf(UnknownOutcomeError);
    expect(await cluster.time.until(client.increment('n', 10n))).toBe(11n);
    expect(cluster.machine.sessionCount).toBe(2);
  });

  it('results when a write gets a response of the wrong kind', async () => {
    const cluster = new FakeCluster();
    cluster.node(1).script = inTurn(answerOf({ kind: 'pong' }));
    await expect(cluster.time.until(cluster.connect().execute(add))).rejects.toMatchObject({
      code: 'OMNIKV_UNKNOWN_OUTCOME',
      requestId: expect.stringMatching(/@1$/) as string,
    });
  });

  it('carries the request id, with which another handle can resolve it (C5, K6, K7)', async () => {
    const cluster = new FakeCluster();
    cluster.node(1).script = inTurn({ kind: 'executeAndBeSilent' });
    const call = cluster.connect().execute(add, { deadlineMs: 300 });
    const error = await cluster.time.until(call.catch((cause: unknown) => cause));
    expect(error).toBeInstanceOf(UnknownOutcomeError);
    const { requestId, suggestions } = error as UnknownOutcomeError;
    expect(requestId).toMatch(/^[0-9a-f]{32}@1$/);
    expect(suggestions.join()).toContain(requestId);

    const other = cluster.connect();
    const repeated = await cluster.time.until(other.execute(add, { requestId: requestId! }));
    expect(repeated).toEqual({ kind: 'number', value: 1n, version: 1 });
    expect(valueOf(cluster)).toBe(1n);
    const oneShots = commandsOf(cluster.node(1).received, 'oneShot');
    expect(oneShots).toHaveLength(2);
    expect(oneShots[1]).toEqual(oneShots[0]);
  });

  it('results when a repeated request is rejected, because the original may have taken effect (K3, K5)', async () => {
    const cluster = new FakeCluster();
    cluster.node(1).script = always(answerOf(refused('OMNIKV_DISK_FULL')));
    const requestId = `${'ab'.repeat(16)}@1`;
    const call = cluster.connect().execute(add, { requestId, deadlineMs: 300 });
    await expect(cluster.time.until(call)).rejects.toMatchObject({ exit: 75, requestId });
  });

  it('has its own error code if the cluster no longer remembers the request', async () => {
    const cluster = new FakeCluster();
    const requestId = `${'ab'.repeat(16)}@999`;
    const call = cluster.connect().execute(add, { requestId });
    const error = await cluster.time.until(call.catch((cause: unknown) => cause));
    expect(error).toBeInstanceOf(UnknownOutcomeError);
    expect(error).toMatchObject({ code: 'OMNIKV_REQUEST_EXPIRED', exit: 75, requestId });
    expect(valueOf(cluster)).toBeUndefined();
  });

  it('results when a request is resent after the cluster executed it and forgot its key (K3)', async () => {
    const cluster = new FakeCluster();
    cluster.node(1).script = (_request, count) => {
      if (count === 2) forgetOneShots(cluster);
      return count === 1 ? { kind: 'executeAndBreak' } : { kind: 'serve' };
    };
    const call = cluster.connect().execute(add);
    const error = await cluster.time.until(call.catch((cause: unknown) => cause));
    expect(error).toBeInstanceOf(UnknownOutcomeError);
    // Without the id, a command that continues would send a new write.
    const requestId = expect.stringMatching(/^[0-9a-f]{32}@1$/) as string;
    expect(error).toMatchObject({ code: 'OMNIKV_REQUEST_EXPIRED', requestId });
    expect(valueOf(cluster)).toBe(1n);
  });

  it('a malformed request id is rejected before anything is sent', async () => {
    const cluster = new FakeCluster();
    await expect(cluster.connect().execute(add, { requestId: '5:1' })).rejects.toMatchObject({
      code: 'OMNIKV_USAGE',
    });
  });
});

/** Evicts all earlier idempotency keys from the table by sending other requests. */
function forgetOneShots({ machine }: FakeCluster): void {
  for (let count = 0; count < 1_025; count++) {
    const nonce = new Uint8Array(16);
    new DataView(nonce.buffer).setUint32(4, machine.appliedIdx);
    const command = { kind: 'oneShot', nonce, floorIdx: machine.appliedIdx } as const;
    machine.apply(machine.appliedIdx, { ...command, operation: { kind: 'delete', keys: ['x'] } });
  }
}

describe('a request with an idempotency key from a long-idle handle (K7)', () => {
  it("is executed exactly once, each time after the table's keys were evicted", async () => {
    const cluster = new FakeCluster();
    const client = cluster.connect();
    await cluster.time.until(client.get('n'));
    for (const sum of [1n, 2n]) {
      forgetOneShots(cluster);
      expect(await cluster.time.until(client.execute(add))).toMatchObject({ value: sum });
    }
  });
});

describe('an expired session (K3)', () => {
  const evictAll = (cluster: FakeCluster) => {
    for (let n = 0; n < 1_024; n++) {
      const nonce = new Uint8Array(16).fill(255);
      new DataView(nonce.buffer).setUint32(4, n);
      cluster.machine.apply(cluster.machine.appliedIdx, { kind: 'register', nonce });
    }
  };

  it('is replaced by a new one for a request that was never sent', async () => {
    const cluster = new FakeCluster();
    const client = cluster.connect();
    await cluster.time.until(client.increment('n'));
    evictAll(cluster);
    expect(await cluster.time.until(client.increment('n'))).toBe(2n);
  });

  it('gives a request that was already sent an unknown outcome (K3)', async () => {
    const cluster = new FakeCluster();
    const client = cluster.connect();
    await cluster.time.until(client.increment('n'));
    const script: FakeNode['script'] = (_request, count) => {
      if (count === 3) return { kind: 'executeAndBreak' };
      if (count === 4) evictAll(cluster);
      return { kind: 'serve' };
    };
    cluster.node(1).script = script;
    await expect(cluster.time.until(client.increment('n'))).rejects.toBeInstanceOf(
      UnknownOutcomeError,
    );
    expect(valueOf(cluster)).toBe(2n);
    expect(await cluster.time.until(client.increment('n'))).toBe(3n);
  });
});

describe('a definite failure', () => {
  it('is reported within a second if no node listens', async () => {
    const cluster = new FakeCluster();
    for (const pid of [1, 2, 3]) cluster.kill(pid);
    const client = cluster.connect();
    for (let round = 0; round < 3; round++) {
      const startMs = cluster.time.nowMs();
      const calls: Promise<unknown>[] = [client.put('k', 1n), client.get('k'), client.execute(add)];
      for (const call of calls) {
        await expect(cluster.time.until(call)).rejects.toMatchObject({
          code: 'OMNIKV_UNREACHABLE',
          exit: 69,
        });
      }
      expect(cluster.time.nowMs() - startMs).toBeLessThan(1_000);
    }
  });

  it('names the reason if the nodes belong to another cluster', async () => {
    const cluster = new FakeCluster();
    for (const node of cluster.nodes.values()) {
      node.state = 'down';
      node.connectError = 'OMNIKV_WRONG_CLUSTER';
    }
    await expect(cluster.time.until(cluster.connect().get('k'))).rejects.toMatchObject({
      code: 'OMNIKV_WRONG_CLUSTER',
    });
  });

  it('is avoided if a node starts in time', async () => {
    const cluster = new FakeCluster([1]);
    cluster.node(1).state = 'down';
    const call = cluster.connect().increment('n');
    await cluster.time.pass(5);
    cluster.node(1).state = 'up';
    expect(await cluster.time.until(call)).toBe(1n);
  });

  it('reports no quorum at the deadline if nothing was proposed', async () => {
    const cluster = new FakeCluster();
    cluster.node(1).script = always(answerOf(refused('OMNIKV_NO_QUORUM')));
    cluster.leader = 1;
    const startMs = cluster.time.nowMs();
    await expect(cluster.time.until(cluster.connect().put('k', 1n))).rejects.toMatchObject({
      code: 'OMNIKV_NO_QUORUM',
      exit: 69,
    });
    expect(cluster.time.nowMs() - startMs).toBeGreaterThanOrEqual(4_900);
  });

  it('reports no quorum well before the deadline if a majority is down', async () => {
    const cluster = new FakeCluster();
    cluster.kill(1);
    cluster.kill(3);
    cluster.lead(0);
    const startMs = cluster.time.nowMs();
    const error = await cluster.time.until(
      cluster
        .connect()
        .put('k', 1n)
        .catch((cause: unknown) => cause),
    );
    expect(error).toMatchObject({ code: 'OMNIKV_NO_QUORUM' });
    expect((error as Error).message).toContain('1 of 3');
    expect(cluster.time.nowMs() - startMs).toBeLessThan(2_500);
  });

  it('is avoided if the quorum returns in time', async () => {
    const cluster = new FakeCluster();
    cluster.lead(0);
    const call = cluster.connect().increment('n');
    await cluster.time.pass(2_000);
    cluster.lead(2);
    expect(await cluster.time.until(call)).toBe(1n);
  });

  it('is avoided by waiting out an overload', async () => {
    const cluster = new FakeCluster();
    const overloaded = answerOf(refused('OMNIKV_OVERLOADED'));
    cluster.node(1).script = inTurn(overloaded, overloaded, overloaded);
    expect(await cluster.time.until(cluster.connect().increment('n'))).toBe(1n);
    expect(cluster.node(2).received).toEqual([]);
  });

  it('is avoided by moving to another node when one shuts down', async () => {
    const cluster = new FakeCluster();
    cluster.node(1).script = always(answerOf(refused('OMNIKV_SHUTTING_DOWN')));
    const call = cluster.connect().increment('n');
    await cluster.time.pass(50);
    cluster.lead(2);
    expect(await cluster.time.until(call)).toBe(1n);
  });
});

describe('under any faults', () => {
  const aFault: fc.Arbitrary<Fault> = fc.oneof(
    { weight: 4, arbitrary: fc.constant<Fault>({ kind: 'serve' }) },
    fc.constantFrom<Fault>(
      { kind: 'executeAndBreak' },
      { kind: 'break' },
      { kind: 'executeAndForget' },
      { kind: 'executeAndBeSilent' },
      { kind: 'beSilent' },
      answerOf(refused('OMNIKV_NO_QUORUM')),
      answerOf(refused('OMNIKV_NOT_LEADER')),
      answerOf(refused('OMNIKV_NOT_LEADER', 2)),
      answerOf(refused('OMNIKV_OVERLOADED')),
      answerOf(refused('OMNIKV_DISK_FULL')),
      answerOf(refused('OMNIKV_SHUTTING_DOWN')),
    ),
  );

  it('an ok write took effect once, a failed one never, and an unknown one at most once', async () => {
    await fc.assert(
      fc.property(
        fc.array(aFault, { maxLength: 40 }),
        fc.array(fc.boolean(), { minLength: 1, maxLength: 12 }),
        fc.integer({ min: 1, max: 4 }),
        async (faults, calls, maxSessions) => {
          const cluster = new FakeCluster();
          cluster.node(1).script = inTurn(...faults);
          const client = cluster.connect({ maxSessions, deadlineMs: 1_200 });
          const outcomes = calls.map((isOneShot, at) => {
            const key = `k${at}`;
            const call = isOneShot
              ? client.execute({ kind: 'increment', key, by: 1n })
              : client.increment(key);
            return call.then(
              () => 'ok',
              (error: unknown) => (error instanceof UnknownOutcomeError ? 'unknown' : 'failed'),
            );
          });
          const ended = await cluster.time.until(Promise.all(outcomes));
          for (const [at, outcome] of ended.entries()) {
            const count = (cluster.machine.store.get(`k${at}`)?.value.value ?? 0n) as bigint;
            if (outcome === 'ok') expect(count).toBe(1n);
            else if (outcome === 'failed') expect(count).toBe(0n);
            else expect(count).toBeLessThanOrEqual(1n);
          }
          client.close();
        },
      ),
      { numRuns: 150 },
    );
  });
});
