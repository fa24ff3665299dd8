/** The archiver of a restored cluster stays in its own place, whatever a lifecycle rule deletes (Y37). */

import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished, vi } from 'vitest';

import { freePorts } from '../../../../bench/ports.ts';
import { findCluster } from '../../../../src/core/cluster/directory/find-cluster.ts';
import { checkBackup, continueArchive } from '../../../../src/features/backup/archive/index.ts';
import { type ArchiveEvent, PACE } from '../../../../src/features/backup/archive/write/context.ts';
import { MockBucket } from '../../../support/mock-bucket.ts';
import { useS3Endpoint } from '../../../support/s3-server.ts';
import { discard } from '../../../support/kept-backup.ts';
import { TempCluster } from '../../../support/temp-cluster.ts';
import { until, wallClockMs } from '../../../support/until.ts';
import { CLUSTER_FEATURES } from '../../../../src/features/cluster.ts';

/** No other test uses this loopback address, so none can take the port during the restore. */
const HOST = '127.0.0.137';
const LOCATION = 's3://acme/shop';
const cluster = new TempCluster();
const location = () => findCluster({ features: CLUSTER_FEATURES, directory: cluster.directory });

beforeAll(async () => {
  const [port] = await freePorts(1);
  const shape = ['--nodes', '1', '--listen', `${HOST}:${port}`];
  await cluster.ok('init', ...shape);
  await cluster.ok('start');
  await cluster.ok('backup', 'old.omnikv');
  await cluster.ok('stop');
  await cluster.ok('restore', 'old.omnikv', ...shape, '--force', '--keep-authority', 'tls');
  await cluster.ok('start');
});
afterEach(() => void vi.unstubAllEnvs());
afterAll(() => discard(cluster));

/** Returns a bucket in which the cluster has a place, and from which everything else has expired. */
async function expiredBucket() {
  const bucket = new MockBucket({});
  useS3Endpoint(await bucket.start());
  const place = `shop/${location().clusterId}`;
  bucket.objects.set(`${place}/0000000000000001.lease`, Buffer.from('released'));
  return { bucket, place, pointer: `${place}.successor` };
}

function startArchiver(pace = PACE, place = LOCATION): readonly ArchiveEvent[] {
  const events: ArchiveEvent[] = [];
  const stop = new AbortController();
  const running = continueArchive(location(), {
    location: place,
    maxBytes: Infinity,
    keepMs: 86_400_000,
    timeoutMs: 60_000,
    pace,
    signal: stop.signal,
    onEvent: (event) => void events.push(event),
  });
  onTestFinished(() => (stop.abort(), running));
  return events;
}

const untilEvent = (events: readonly ArchiveEvent[], kind: ArchiveEvent['kind']) =>
  until(() => events.some((event) => event.kind === kind), `the event ${kind}`);

it('stores the pointer again when it expires while the archiver runs', async () => {
  const { bucket, pointer } = await expiredBucket();
  await untilEvent(startArchiver({ ...PACE, listAllMs: 100 }), 'current');
  expect(bucket.objects.delete(pointer)).toBe(true);
  await until(() => bucket.objects.has(pointer), 'the pointer to return');
});

it('begins no second archive if it starts during an outage of the bucket', async () => {
  const { bucket, place, pointer } = await expiredBucket();
  bucket.behaviour.isDown = true;
  const events = startArchiver();
  await untilEvent(events, 'problem');
  bucket.behaviour.isDown = false;
  await untilEvent(events, 'current');
  const outside = [...bucket.objects.keys()].filter((key) => !key.startsWith(`${place}/`));
  expect(outside).toEqual([pointer]);
});

it("names an earlier cluster's archive once it is older than --keep, until it is removed", async () => {
  const { bucket } = await expiredBucket();
  const snapshotAt = (timeMs: number) => `000001-0a1b2c3d-0000000000000007-${timeMs}.snapshot`;
  const recent = 'b'.repeat(32);
  const old = `shop/${snapshotAt(1_000)}`;
  for (const key of [
    old,
    `shop/${recent}.successor`,
    `shop/${recent}/${snapshotAt(wallClockMs())}`,
  ])
    bucket.objects.set(key, Buffer.from('bytes'));
  startArchiver({ ...PACE, listMs: 100, reportMs: 100 });
  const notes = async () => {
    const findings = (await cluster.json('status')).findings as { id: string }[];
    return findings.filter(({ id }) => id === 'archiveOutdated');
  };
  await until(async () => (await notes()).length > 0, 'the note');
  expect(await notes()).toMatchObject([
    { severity: 'note', sentence: expect.stringContaining(`${LOCATION} is older than --keep`) },
  ]);
  bucket.objects.delete(old);
  await until(async () => (await notes()).length === 0, 'the note to end');
});

it('accepts a directory with only its own folder, and stores the pointer again after a removal', async () => {
  const { clusterId, layout } = location();
  const place = cluster.path('archive');
  const pointer = `${place}/${clusterId}.successor`;
  mkdirSync(`${place}/${clusterId}`, { recursive: true });
  writeFileSync(`${place}/${clusterId}/0000000000000001.lease`, 'released');
  await checkBackup(layout, { location: place });
  await untilEvent(startArchiver({ ...PACE, listMs: 100 }, place), 'current');
  renameSync(place, `${place}.removed`);
  await until(() => existsSync(pointer), 'the pointer to return');
});
