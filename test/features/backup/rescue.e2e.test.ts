/**
 * A survivor that missed the last writes is rescued from an encrypted archive, by the command as it is
 * typed. The tests build on each other.
 */

import { cpSync, existsSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import { afterAll, expect, it, vi } from 'vitest';

import { findCluster, manage } from '../../../src/core/cluster/index.ts';
import { MemberWatch } from '../../../src/features/backup/rescue/member-watch.ts';
import { ArchiverProcess } from '../../support/archiver-process.ts';
import { discard, untilPrinted } from '../../support/kept-backup.ts';
import { clusterIdOf, rescueSoon, startHosts } from '../../support/rescue-hosts.ts';
import { filesWith } from '../../support/search-files.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';

const [db1, db2, db3] = [new TempCluster(), new TempCluster(), new TempCluster()];
const [safe, empty] = [new TempCluster(), new TempCluster()];
const [archive, keyFile] = [safe.path('archive'), safe.path('backup.key')];
let [addresses, oldId] = [[] as string[], ''];
let archiver: ArchiverProcess | undefined;

// A test starts many processes.
vi.setConfig({ testTimeout: 400_000 });

afterAll(async () => {
  await archiver?.stop();
  await discard(db1, db2, db3, safe, empty);
});

function withKey(host: TempCluster, words: readonly string[], more = '') {
  const input = `${readFileSync(keyFile, 'utf8')}${more}`;
  return rescueSoon(host, ['rescue', '--stdin', ...words], input);
}

async function refusalOn(host: TempCluster): Promise<string> {
  const { error } = await host.json('rescue', '--yes');
  expect(error?.code).toBe('OMNIKV_NOT_RESCUED');
  return error!.message;
}

it('changes nothing beside a quorum', async () => {
  addresses = await startHosts([db1, db2, db3], '127.0.0.91');
  oldId = clusterIdOf(db3);
  await safe.ok('keygen', keyFile);
  archiver = new ArchiverProcess(archive, ['--dir', db1.directory, '--key-file', keyFile]);
  await archiver.upToDate();
  await db1.ok('put', 'early', '1');
  await until(async () => (await db3.json('rescue', '--yes')).outcome === 'unneeded', 'a leader');
  const reports = db3.path('data', 'node3', 'backups.json');
  const isKnown = () => existsSync(reports) && readFileSync(reports, 'utf8').includes('location');
  await until(isKnown, 'node 3 to know of the archive');
});

it('counts only the silence that it has watched, up to the 30 s that a rescue needs', async () => {
  await db3.ok('stop');
  await db1.ok('put', 'late', '2');
  await untilPrinted(safe, ['export', archive, '--key-file', keyFile, '--native-only'], '"late"');
  await archiver!.stop();
  for (const host of [db1, db2]) await host.ok('crash', 'all');

  let nowMs = 0;
  const watch = new MemberWatch(
    manage(findCluster({ features: CLUSTER_FEATURES, directory: db3.directory })),
    () => nowMs,
  );
  const silenceAfter = async ({ beforePollMs = 0, duringPollMs = 0 }) => {
    nowMs += beforePollMs;
    const seen = watch.poll();
    nowMs += duringPollMs;
    return (await seen).nodes.find((node) => node.state === 'silent')?.silentMs;
  };
  expect(await silenceAfter({})).toBe(0);
  expect(await silenceAfter({ beforePollMs: 3_000, duringPollMs: 2_000 })).toBe(5_000);
  expect(await silenceAfter({ beforePollMs: 60_000 })).toBe(9_000);
  expect(await silenceAfter({ duringPollMs: 60_000 })).toBe(13_000);
  for (const silentMs of [21_000, 29_000, 37_000])
    expect(await silenceAfter({ beforePollMs: 4_000, duringPollMs: 4_000 })).toBe(silentMs);
});

it('never goes on without an archive that it cannot read', async () => {
  await db3.ok('start', '--no-wait');
  await untilPrinted(db3, ['why', '--timeout', '3s'], '\n  omnikv rescue\n');

  expect(await refusalOn(db3)).toMatch(/later writes.*encrypted/);
  renameSync(archive, `${archive}-moved`);
  expect(await refusalOn(db3)).toMatch(/archive may have later writes/);
  renameSync(`${archive}-moved`, archive);
  expect(clusterIdOf(db3)).toBe(oldId);
});

it('prints its plan, and needs --yes without a terminal', async () => {
  const { status, stdout, stderr } = await withKey(db3, []);
  expect(status, stderr).toBe(64);
  expect(stdout.replaceAll('\n', ' ')).toMatch(/node3 ends at .*archive ends at [^/]*and is used/);
  expect(stderr).toContain('omnikv rescue --stdin');
  expect(clusterIdOf(db3)).toBe(oldId);
});

it('serves again from the newer source, and stores no key', async () => {
  cpSync(archive, safe.path('copy'), { recursive: true });
  const { status, stdout, stderr } = await withKey(db3, ['--yes']);
  expect(status, stderr).toBe(0);
  expect(stdout).toContain('the cluster serves again');
  expect(stdout).toContain(`omnikv join INVITATION --force --listen ${addresses[0]}`);
  expect(stdout).toContain(`${addresses[0]} --zone zone1`);
  expect(await db3.ok('get', 'late')).toBe('2');
  expect(readFileSync(db3.path('config', 'node1.toml'), 'utf8')).toMatch(/^zone = "zone3"/m);
  expect(filesWith('AGE-SECRET-KEY', db3.directory)).toEqual([]);
  expect(filesWith('AGE-SECRET-KEY', safe.directory)).toContain(keyFile);
  const aside = readdirSync(db3.directory).find((name) => name.startsWith('data.old-'))!;
  expect(await db3.ok('export', '--from', aside)).toContain('"early"');
  expect(await db3.json('rescue', '--yes')).toMatchObject({ outcome: 'unneeded' });
});

it('lets no other host found a second successor', async () => {
  expect(await refusalOn(db2)).toMatch(/so that host is not lost/);
  expect((await db1.json('start')).error?.code).toBe('OMNIKV_CLUSTER_REPLACED');
  expect((await db1.json('rescue', '--yes')).error?.message).toContain('this node has retired');
});

it('rescues a lost cluster in an empty directory', async () => {
  const copy = safe.path('copy');
  expect((await empty.json('rescue', copy)).error?.message).toMatch(/--advertise.*saved tls/);
  const words = [copy, '--advertise', addresses[0]!, '--yes'];
  const tls = ['ca.pem', 'ca.key'].map((name) => readFileSync(db2.path('tls', name))).join('');
  expect((await withKey(empty, words, tls)).stderr).toContain(`answers at ${addresses[2]}`);
  await db3.ok('stop');
  const { status, stderr } = await withKey(empty, words, tls);
  expect(status, stderr).toBe(0);
  expect(stderr).toContain('next: omnikv start');
  await empty.ok('start');
  expect(await empty.ok('get', 'late')).toBe('2');
  expect((await db2.json('start')).error?.code).toBe('OMNIKV_CLUSTER_REPLACED');
});
