/** A client behind a narrow link waits for work that makes progress, but not for a dead node (R14). */

import { describe, expect, it } from 'vitest';

import { LOG_READ_OPTIONS } from '../../../src/features/backup/archive/archive-calls.ts';
import { persistentClient } from '../../../src/core/client/index.ts';
import { HostLink } from '../../../src/lab/simulator/network/host-link.ts';
import { SimulatedCluster } from '../../features/redis/gateway/simulated-gateway.ts';

const BYTES_PER_SECOND = 50_000;
/** The link needs 8 s for this, which is more than the default deadline. */
const SIZE_BYTES = 400_000;
const GET = { kind: 'get', key: 'large', consistency: 'linearizable' } as const;
const STILL_MOVING = /still crossing a slow link; raise --timeout, or deadlineMs/;

function putOf(sizeBytes: number) {
  const value = { kind: 'bytes', value: new Uint8Array(sizeBytes) } as const;
  return { kind: 'put', key: 'large', value, condition: undefined } as const;
}

async function setUp({ isStored = false } = {}) {
  const snapshots = { pointBytes: 64 << 20, keptBytes: 64 << 20 };
  const cluster = new SimulatedCluster('distant client', { snapshots, segmentBytes: 4 << 20 });
  const { world } = cluster;
  const link = new HostLink(world.queue, { bytesPerSecond: BYTES_PER_SECOND, roundTripMs: 300 });
  world.clientNetwork.hosts.ofClients.set(1, link);
  const [gateway, near] = [cluster.startGateway(), cluster.startGateway()];
  await cluster.until(gateway.client.send(putOf(1)));
  const fromIdx = world.invariants.decided.length;
  if (isStored) await cluster.until(near.client.send(putOf(SIZE_BYTES)));
  const startUs = world.queue.nowUs;
  const elapsedMs = (): number => (world.queue.nowUs - startUs) / 1_000;
  return { cluster, world, link, gateway, client: gateway.client, fromIdx, elapsedMs };
}

describe('crosses the link once', () => {
  it.each([
    ['a write of a gateway', ['SET', 'large', 'x'.repeat(SIZE_BYTES)], '+OK'],
    ['a reply to a gateway', ['GET', 'large'], '\0'.repeat(SIZE_BYTES)],
  ])('%s', async (_name, command, expected) => {
    const { cluster, link, gateway } = await setUp({ isStored: true });
    const [reply] = await cluster.until(gateway.connect().send(command), 10_000);
    expect(reply === expected).toBe(true);
    expect(link.carriedBytes).toBeLessThan(1.05 * SIZE_BYTES);
  });

  it("an entry that takes longer than an archiver's deadline", async () => {
    const { cluster, link, client, fromIdx } = await setUp({ isStored: true });
    const reading = client.send({ kind: 'decidedLog', fromIdx }, LOG_READ_OPTIONS);
    expect((await cluster.until(reading, 9_500)).entries.length).toBeGreaterThan(SIZE_BYTES);
    expect(link.carriedBytes).toBeLessThan(1.05 * SIZE_BYTES);
  });

  it('the writes of an import that together take longer than its deadline of a minute', async () => {
    const { cluster, link, client } = await setUp();
    const importer = persistentClient(client, { deadlineMs: 5_000 });
    const write = () => importer.send(putOf(SIZE_BYTES));
    await cluster.until(Promise.all(Array.from({ length: 9 }, write)), 76_000);
    expect(link.carriedBytes).toBeLessThan(1.05 * 9 * SIZE_BYTES);
  });
});

describe('a deadline stays exact, and its error says that data was moving', () => {
  it.each([
    { options: {}, deadlineMs: 5_000 },
    { options: { deadlineMs: 2_000 }, deadlineMs: 2_000 },
  ])('for a read after $deadlineMs ms', async ({ options, deadlineMs }) => {
    const { cluster, client, elapsedMs } = await setUp({ isStored: true });
    const reading = cluster.until(client.send(GET, options));
    await expect(reading).rejects.toMatchObject({ code: 'OMNIKV_TIMEOUT' });
    await expect(reading).rejects.toThrow(STILL_MOVING);
    expect(Math.abs(elapsedMs() - deadlineMs)).toBeLessThanOrEqual(10);
  });

  it('for a write', async () => {
    const { cluster, client, elapsedMs } = await setUp();
    const writing = cluster.until(client.send(putOf(SIZE_BYTES)));
    await expect(writing).rejects.toMatchObject({ code: 'OMNIKV_UNKNOWN_OUTCOME' });
    await expect(writing).rejects.toThrow(STILL_MOVING);
    expect(Math.abs(elapsedMs() - 5_000)).toBeLessThanOrEqual(10);
  });
});

it('a node that freezes in the middle of an upload is left as soon as a silent one', async () => {
  const { cluster, world, gateway, client } = await setUp();
  const writing = client.send(putOf(SIZE_BYTES), { deadlineMs: 60_000 });
  const attemptCount = (): number =>
    gateway.attempts.filter(({ kind }) => kind === 'execute').length;
  await cluster.pass(3_000);
  const beforeCount = attemptCount();
  world.stop(cluster.leader!);
  // The silence may last 1 s and two handshakes, and the last receipt is still on its way.
  await cluster.pass(2_200);
  expect(attemptCount()).toBeGreaterThan(beforeCount);
  await cluster.until(writing);
});

it('a transfer whose node is silent fails at its deadline', async () => {
  const { cluster, world, client, elapsedMs } = await setUp();
  for (const pid of world.pids) world.stop(pid);
  await expect(cluster.until(client.send(GET, { isTransfer: true }))).rejects.not.toThrow(
    STILL_MOVING,
  );
  expect(elapsedMs()).toBeLessThanOrEqual(5_010);
});
