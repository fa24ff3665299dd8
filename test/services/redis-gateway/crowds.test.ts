/** G99: many callers without pipelines share fuller batches, and no other client waits for that. */

import { expect, it } from 'vitest';

import { Crowds } from '../../../src/core/services/redis-gateway/requests/crowds.js';
import { Prng, seededRandom } from '../../../src/core/tools/simulator/base/prng.js';
import { ManualScheduler } from '../../support/manual-scheduler.js';
import { SimulatedCluster } from './simulated-gateway.js';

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
