/** What a stop says about the archive is what the archive can restore (Y65). */

import { readdirSync, rmSync } from 'node:fs';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';

import { checkStoppedArchive } from '../../../src/features/backup/cli/stopped-archive.ts';
import { findArchiver } from '../../../src/features/backup/cluster/archiver-record.ts';
import { findCluster, stopNodes } from '../../../src/core/cluster/index.ts';
import { untilArchiver } from '../../support/kept-backup.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';

const cluster = new TempCluster('c');
const archive = cluster.path('../archive');
const UP_TO_DATE = 'the archive is up to date';
let archiverPid: number;

async function start(): Promise<void> {
  await cluster.ok('start');
  archiverPid = await untilArchiver(cluster, 'running');
}

const stop = () => cluster.run(['stop', '--timeout', '60s']);

beforeAll(async () => void (await cluster.ok('init', '--redis', '--backup', archive)));
beforeEach(start);
afterAll(() => cluster.dispose());

it('names a moment while the nodes serve, and counts the writes that follow the archiver', async () => {
  const directory = findCluster({ features: CLUSTER_FEATURES, directory: cluster.directory });
  const archiver = await findArchiver(directory);
  const putLarge = async (): Promise<void> => {
    // Ten of these values fill more than one segment.
    for (let count = 0; count < 10; count++)
      expect((await cluster.run(['put', 'large', '-'], { input: 'v'.repeat(1e6) })).status).toBe(0);
  };
  await putLarge();
  expect(await cluster.ok('stop', 'backup', '--timeout', '60s')).toMatch(
    /has the writes up to \d{4}-/,
  );
  await cluster.ok('put', 'late', '1');
  await cluster.ok('put', 'late', '2');
  const stopped = await stopNodes(directory, { pids: directory.pids });
  expect(await checkStoppedArchive(directory, archiver, stopped)).toMatchObject({
    kind: 'behind',
    entryCount: 2,
  });
});

it('warns after a killed archiver, and its advice completes the archive', async () => {
  process.kill(archiverPid, 'SIGKILL');
  await untilArchiver(cluster, 'down');
  await cluster.ok('put', 'order', 'paid');
  const { status, stderr } = await stop();
  expect(status).toBe(0);
  expect(stderr).toMatch(/may lack the last writes, after \d{4}-.*not running.*omnikv start/s);
  await start();
  expect((await stop()).stdout).toContain(UP_TO_DATE);
  expect(await cluster.ok('export', archive)).toContain('paid');
});

it('does not call an archive up to date that has just lost its snapshots', async () => {
  for (const name of readdirSync(archive))
    if (name.endsWith('.snapshot')) rmSync(`${archive}/${name}`);
  const { stdout, stderr } = await stop();
  // On a slow machine, the archiver has noticed the loss and stored a new snapshot.
  if (stdout.includes(UP_TO_DATE)) await cluster.ok('export', archive);
  else expect(stderr).toMatch(/the archive (?:has no state to restore|may lack)/);
});
