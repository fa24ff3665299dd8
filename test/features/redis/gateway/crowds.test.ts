/** G99: many callers without pipelines share fuller batches, and no other client waits for that. */

import { expect, it } from 'vitest';

import { Crowds } from '../../../../src/features/redis/gateway/requests/crowds.ts';
import { Prng, seededRandom } from '../../../../src/lab/simulator/base/prng.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';
import { SimulatedCluster } from './simulated-gateway.ts';

const [LANE, OTHER_LANE] = [1, 2];

const runs = (count: number, unitCount = 1, sizeBytes = 50) =>
  Array.from({ length: count }, () => ({ units: Array.from({ length: unitCount }), sizeBytes }));

function crowded(isOneHost = true) {
  const scheduler = new ManualScheduler();
  const ports = { scheduler, clock: scheduler, random: seededRandom(new Prng('crowds')) };
  const state = { flushCount: 0 };
  const crowds = new Crowds(ports, { isOneHost: () => isOneHost }, () => state.flushCount++);
  crowds.onSent(LANE, runs(20));
  return { crowds, scheduler, state };
}

it('a crowd has one batch in flight, but only on one host, and only for its own user', () => {
  const { crowds } = crowded();
  expect([crowds.holds(LANE, 1), crowds.holds(OTHER_LANE, 1)]).toEqual([true, false]);
  expect(crowded(false).crowds.holds(LANE, 1)).toBe(false);
});

it.each([
  ['pipelines', runs(20, 16)],
  ['large values', runs(20, 1, 100_000)],
  ['one large value', runs(1, 1, 100_000)],
])('a batch of %s never has the lane to itself', (_name, batch) => {
  const { crowds } = crowded();
  crowds.onSent(LANE, batch);
  expect(crowds.holds(LANE, 1)).toBe(false);
});

it('the next batch leaves as soon as the answered callers have returned', () => {
  const { crowds } = crowded();
  crowds.onAnswered(LANE, 20);
  crowds.onSubmitted(LANE);
  expect(crowds.holds(LANE, 0)).toBe(true);
  for (let at = 1; at < 20; at++) crowds.onSubmitted(LANE);
  expect(crowds.holds(LANE, 0)).toBe(false);
});

it('callers that do not return cost one wait of a millisecond, and then ever fewer', () => {
  const { crowds, scheduler, state } = crowded();
  let waitCount = 0;
  for (let round = 0; round < 200; round++) {
    crowds.onAnswered(LANE, 20);
    if (crowds.holds(LANE, 0)) waitCount++;
    scheduler.advance(1);
    expect(crowds.holds(LANE, 0)).toBe(false);
    crowds.onSent(LANE, runs(20));
  }
  expect([waitCount, state.flushCount]).toEqual([8, 8]);
});

it('the timer of an earlier wait does not end a later one', () => {
  const { crowds, scheduler, state } = crowded();
  crowds.onAnswered(LANE, 20);
  expect(crowds.holds(LANE, 0)).toBe(true);
  scheduler.advance(0.5);
  crowds.onSent(LANE, runs(20));
  crowds.onAnswered(LANE, 20);
  expect(crowds.holds(LANE, 0)).toBe(true);
  scheduler.advance(0.75);
  expect([crowds.holds(LANE, 0), state.flushCount]).toEqual([true, 0]);
});

it('a lone caller never waits, and an idle gateway has no timer', () => {
  const { crowds, scheduler, state } = crowded();
  crowds.onAnswered(LANE, 20);
  scheduler.advance(1_000);
  expect(state.flushCount).toBe(0);
  for (let round = 0; round < 5; round++) {
    crowds.onSubmitted(LANE);
    expect(crowds.holds(LANE, 0)).toBe(false);
    crowds.onSent(LANE, runs(1));
    crowds.onAnswered(LANE, 1);
  }
  expect(crowds.holds(LANE, 1)).toBe(false);
});

it('fifty callers need fewer batches on one host, and each write takes effect once and in order', async () => {
  const batchCounts = [];
  for (const isOneHost of [false, true]) {
    const cluster = new SimulatedCluster('crowds');
    const gateway = cluster.startGateway({}, { crowdPolicy: { isOneHost: () => isOneHost } });
    const call = async (caller: number): Promise<void> => {
      const connection = gateway.connect();
      // The callers begin at different times, as they do on real sockets.
      await new Promise<void>((done) => gateway.life.after(caller / 10, done));
      for (let count = 1; count <= 20; count++)
        expect(await connection.send(`INCR caller${caller}`)).toEqual([count]);
    };
    await cluster.until(Promise.all(Array.from({ length: 50 }, (_, caller) => call(caller))));
    const batches = gateway.requests.filter((request) => request.kind === 'redis');
    batchCounts.push(batches.length);
  }
  expect(batchCounts[1]).toBeLessThan(batchCounts[0]!);
});

/** Starts fifty callers on one host. Each increments its own key until `isLast` or a closed connection. */
function startCrowd(isLast: (caller: number, count: number) => boolean) {
  const cluster = new SimulatedCluster('crowds');
  const gateway = cluster.startGateway({}, { crowdPolicy: { isOneHost: () => true } });
  const call = async (caller: number): Promise<number> => {
    const connection = gateway.connect();
    connection.socket.stream.on('finish', () => connection.end());
    await new Promise<void>((done) => gateway.life.after(caller / 10, done));
    for (let count = 1; ; count++) {
      const [reply] = await connection.send(`INCR caller${caller}`);
      if (reply !== count) return count - 1;
      if (isLast(caller, count) || connection.isClosed) return count;
    }
  };
  const counts = Promise.all(Array.from({ length: 50 }, (_, caller) => call(caller)));
  return { cluster, gateway, counts };
}

it('the last callers of a crowd are answered although no further command arrives', async () => {
  const lastCountOf = (caller: number): number => (caller < 3 ? 12 : 10);
  const { cluster, counts } = startCrowd((caller, count) => count === lastCountOf(caller));
  expect(await cluster.until(counts, 1_000)).toEqual(
    Array.from({ length: 50 }, (_, caller) => lastCountOf(caller)),
  );
});

it('a gateway that stops amid a crowd answers every write that it has accepted', async () => {
  const { cluster, gateway, counts } = startCrowd(() => false);
  await cluster.pass(50);
  expect(await cluster.until(gateway.gateway.close(2_000), 1_000)).toBe(0);
  const answered = await cluster.until(counts);
  expect(Math.min(...answered)).toBeGreaterThan(1);
  const reader = cluster.startGateway().connect();
  const stored = await reader.run(...answered.map((_, caller) => `GET caller${caller}`));
  expect(stored.map(Number)).toEqual(answered);
});

it('a blocked command does not hold up the crowd of its user', async () => {
  const { cluster, gateway, counts } = startCrowd((_caller, count) => count === 30);
  await cluster.pass(20);
  const popped = gateway.connect().send('BLPOP jobs 0');
  expect(new Set(await cluster.until(counts, 1_000))).toEqual(new Set([30]));
  await gateway.connect().run('RPUSH jobs one');
  expect(await cluster.until(popped)).toEqual([['jobs', 'one']]);
});
