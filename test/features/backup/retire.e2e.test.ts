/**
 * An operator restores one of three hosts, and the other two return before they can reach it. Each
 * "host" is a directory with a port on loopback. The tests build on each other.
 */

import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import {
  isArchiveReported,
  readBackupsFile,
} from '../../../src/features/backup/cluster/backups-file.ts';
import { nodeFileSystem } from '../../../src/core/base/platform/node/node-file-system.ts';
import { ROOT } from '../../style/sources.ts';
import { ArchiverProcess } from '../../support/archiver-process.ts';
import { discard } from '../../support/kept-backup.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

/** No other test uses this loopback address, so none can take a port between two steps. */
const HOST = '127.0.0.85';

const addresses = (await freePorts(4)).map((port) => `${HOST}:${port}`);
const [db1, db2, db3] = [new TempCluster(), new TempCluster(), new TempCluster()];
const archive = db1.path('archive');
const REPLACE = ['--nodes', '1', '--keep-authority', 'tls', '--replace-cluster'];
let successorId: string;

beforeAll(async () => {
  await db1.ok('init', '--nodes', '1', '--listen', addresses[0]!);
  await db1.ok('start');
  for (const [at, host] of [db2, db3].entries()) {
    const { invitation } = await db1.json('invite', 'node');
    await host.ok('join', String(invitation), '--listen', addresses[at + 1]!);
    await host.ok('start');
  }
  const archiver = new ArchiverProcess(archive, ['--dir', db1.directory]);
  try {
    await archiver.upToDate();
    const path = db3.path('data', 'node3', 'backups.json');
    const isKnown = () => isArchiveReported(readBackupsFile(nodeFileSystem, path));
    await until(isKnown, 'node 3 to know of the archive');
    await db3.ok('stop');
    await db1.ok('put', 'archived', '1');
    await until(async () => (await db1.ok('export', archive)).includes('archived'), 'the write');
  } finally {
    await archiver.stop();
  }
  for (const host of [db1, db2]) await host.ok('crash', 'all');
}, 180_000);

afterAll(() => discard(db1, db2, db3));

it('why advises a rescue on the host of a stopped node', async () => {
  expect((await db3.run(['why'])).stdout).toContain('\n  omnikv rescue\n');
});

it.each([
  ['needs --keep-authority', ['--from', 'data', '--replace-cluster']],
  ['excludes --before', [archive, '--from', 'data', '--before', '5']],
  ['only with an archive', ['config/cluster.toml', '--from', 'data']],
])('a wrong restore is rejected with "%s"', async (message, words) => {
  const { status, error } = await db3.json('restore', ...words, '--dir', 'rejected');
  expect([status, error?.message]).toEqual([64, expect.stringContaining(message)]);
});

it('a restore refuses to omit the archive unasked, and warns if it takes no address of a member', async () => {
  const words = ['--from', 'data', ...REPLACE, '--listen', addresses[3]!, '--dir', 'elsewhere'];
  const refusal = await db3.run(['restore', ...words]);
  expect([refusal.status, refusal.stderr]).toEqual([64, expect.stringContaining(archive)]);
  const { stderr } = await db3.run(['restore', ...words, '--skip-archive']);
  expect(stderr).toContain("none of its members' addresses");
});

it('a backup of an old release can replace its cluster, at the current level', async () => {
  const backup = join(ROOT, 'test/compat/releases/220eb36/state.backup');
  const { stderr } = await db3.run(['restore', backup, ...REPLACE, '--dir', 'old']);
  expect(stderr).toMatch(/was at feature level 1: its nodes stop only if/);
  expect(await db3.ok('export', '--from', 'old/data')).toBe(await db3.ok('export', backup));
});

it('nodes that serve retire when the successor appears, and keep the writes that only they have', async () => {
  const words = [archive, '--from', 'data', ...REPLACE, '--listen', addresses[2]!, '--force'];
  const restored = await db3.json('restore', ...words);
  expect(restored).toMatchObject({ sources: [{}, { path: archive }] });
  successorId = String(restored.clusterId);
  await Promise.all([db1, db2].map((host) => host.ok('start')));
  await db1.ok('put', 'late', '1');
  await db3.ok('start');
  expect(await db3.ok('scan', '--keys')).toBe('archived');
  for (const host of [db1, db2]) {
    const hasRetired = async () => (await host.run(['status'])).stderr.includes('has retired');
    await until(hasRetired, 'the node to retire');
    expect(await host.ok('export', '--from', 'data')).toContain('"late"');
  }
}, 180_000);

it('they stay retired without the successor, until they are told to ignore it', async () => {
  await db3.ok('stop');
  expect((await db1.json('start')).status).toBe(78);
  await db3.ok('start');
  const start = ['start', '--ignore-successor', successorId];
  await Promise.all([db1, db2].map((host) => host.ok(...start)));
  expect(await db1.ok('get', 'late')).toBe('1');
  const warns = async () => (await db1.run(['status'])).stderr.includes('two clusters');
  await until(warns, 'a warning of two clusters');
}, 180_000);
