/** Calls that end before they get a response leave nothing behind that harms later calls. */

import { expect, it } from 'vitest';

import { ReadIndex } from '../../../src/core/client/coordination/read-index.ts';
import { SessionExchange } from '../../../src/core/client/exchanges/session-exchange.ts';
import { SessionPool } from '../../../src/core/client/exchanges/session-pool.ts';
import { OmnikvError } from '../../../src/core/base/errors.ts';
import { FakeCluster } from './fake-cluster.ts';
import { CountingRandom } from './virtual-time.ts';

const ADD = { kind: 'increment', key: 'n', by: 1n } as const;
const IGNORE = { resolve: () => undefined, reject: () => undefined };

it.each([50, 400, 900])('replaces a silent connection under deadlines of %i ms', async (ms) => {
  const cluster = new FakeCluster([1]);
  const client = cluster.connect({ deadlineMs: ms });
  await cluster.time.until(client.get('key'));
  cluster.node(1).script = () => ({ kind: 'beSilent' });
  for (let waitedMs = 0; waitedMs < 3_000; waitedMs += ms) {
    await expect(cluster.time.until(client.get('key'))).rejects.toThrow();
  }
  expect(cluster.node(1).connectCount).toBeGreaterThan(1);
});

it('keeps a connection on which only pings are answered', async () => {
  const cluster = new FakeCluster([1]);
  const client = cluster.connect({ deadlineMs: 300 });
  cluster.node(1).script = ({ body }) => ({ kind: body.kind === 'ping' ? 'serve' : 'beSilent' });
  for (let count = 0; count < 6; count++) {
    await expect(cluster.time.until(client.get('key'))).rejects.toThrow();
    await cluster.time.pass(5_000);
  }
  expect(cluster.node(1).connectCount).toBe(1);
});

it('a write that expires behind a starting watch stops waiting for it', async () => {
  const cluster = new FakeCluster([1]);
  const { time } = cluster;
  const ports = { clock: time, scheduler: time, random: new CountingRandom() };
  const readIndex = new ReadIndex({ send: () => undefined, close: () => undefined }, ports);
  readIndex.read(IGNORE);
  let waitingCount = 0;
  const gate = (open: () => void) => {
    const cancel = readIndex.afterReads(open);
    waitingCount += 1;
    return () => {
      cancel();
      waitingCount -= 1;
    };
  };
  const write = cluster.connect().send(ADD, { gate, deadlineMs: 20 });
  expect(waitingCount).toBe(1);
  await expect(time.until(write)).rejects.toThrow();
  expect(waitingCount).toBe(0);
});

it('calls that ended in the queue for a session do not count as waiting', () => {
  const pool = new SessionPool({ maxSessions: 1, newNonce: () => new Uint8Array(16) });
  const served: number[] = [];
  const exchanges = [0, 1, 2].map((at) => {
    return new SessionExchange(ADD, pool, IGNORE, () => served.push(at));
  });
  for (const exchange of exchanges) pool.request(exchange);
  const expired = new OmnikvError('OMNIKV_TIMEOUT', 'expired');
  exchanges[1]!.end(expired);
  pool.dropEnded();
  expect(pool.waitingCount).toBe(1);
  exchanges[0]!.end(expired);
  expect(served).toEqual([0, 2]);
});
