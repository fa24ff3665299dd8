/**
 * While nodes of the previous release run beside new ones, no key or lock expires early, whichever
 * release leads and whichever led before.
 */

import { afterAll, beforeAll, expect, it } from 'vitest';

import { connect, type Kv } from '../../src/client.ts';
import { PATIENT } from '../support/patient-timeout.ts';
import { releasedCommand, SUPPORTED_COMMIT } from '../support/released-build.ts';
import { TempCluster } from '../support/temp-cluster.ts';

const TIMEOUT_MS = 600_000;
/** The client renews no lock with this TTL during the test. */
const TTL_MS = 36_000_000;
/** A gap of this length makes the notices of a leader that does not count it seem late (V17). */
const GAP_MS = 1_500;

// oxlint-disable-next-line no-restricted-properties -- a slow machine can only make a key seem later
const nowMs = (): number => performance.now();

const cluster = new TempCluster();
/** For each name of a key and a lock, the time before it was requested. */
const requestedAtMs = new Map<string, number>();
let kv: Kv;

beforeAll(async () => {
  const previous = await releasedCommand(SUPPORTED_COMMIT, cluster.directory);
  await previous('init', '--nodes', '3');
  await previous('start', ...PATIENT);
  await cluster.ok('restart', '1');
  kv = await connect({ dir: cluster.directory, deadlineMs: 60_000 });
}, TIMEOUT_MS);

afterAll(async () => {
  await kv.close();
  await cluster.dispose();
});

/** Returns the keys and locks that would end before their TTL. A slow response only adds to a sum. */
async function endingEarly(): Promise<string[]> {
  const early: string[] = [];
  const check = (kind: string, name: string, leftMs: number | null | undefined): void => {
    const livedMs = nowMs() - requestedAtMs.get(name)!;
    // The log's clock counts whole milliseconds.
    if (livedMs + (leftMs ?? 0) < TTL_MS - 1) early.push(`${kind} ${name}`);
  };
  for (const name of requestedAtMs.keys()) check('key', name, await kv.ttl(name));
  const listed = await cluster.json('lock', 'list');
  const tickets = listed['tickets'] as readonly { name: string; timeLeftMs: number }[];
  for (const name of requestedAtMs.keys())
    check('lock', name, tickets.find((ticket) => ticket.name === name)?.timeLeftMs);
  return early;
}

/** Starts a TTL under the present leader, so that no time that earlier leaders have lost can hide a gain. */
async function across(name: string, change: () => Promise<unknown>): Promise<void> {
  requestedAtMs.set(name, nowMs());
  await Promise.all([kv.put(name, 1n, { ttlMs: TTL_MS }), kv.lock(name, { ttlMs: TTL_MS })]);
  await change();
  expect(await endingEarly(), name).toEqual([]);
}

/** Freezes the leader until another node serves. For `GAP_MS`, the others have no quorum either. */
async function replace(leader: number, follower: number): Promise<void> {
  await cluster.ok('pause', `${leader},${follower}`);
  await expect(kv.get('any', { deadlineMs: GAP_MS })).rejects.toThrow();
  await cluster.ok('resume', String(follower));
  await kv.get('any');
  await cluster.ok('resume', String(leader));
}

const moveLeader = (pid: number): Promise<string> => cluster.okOnce('leader', 'move', String(pid));

it('no key or lock ends early under either release', { timeout: TIMEOUT_MS }, async () => {
  await moveLeader(1);
  await across('election-new-to-old', () => replace(1, 2));
  await moveLeader(3);
  await across('upgrade-under-old', () => cluster.ok('restart', '2'));
  await moveLeader(3);
  await across('election-old-to-new', () => replace(3, 2));
  await moveLeader(1);
  await across('move-new-to-old', () => moveLeader(3));
  await across('move-old-to-new', () => moveLeader(2));

  // The control shows that the check notices a key that ends early.
  await kv.touch('election-new-to-old', TTL_MS - TIMEOUT_MS);
  expect(await endingEarly()).toEqual(['key election-new-to-old']);
});
