/** An admin on another host keeps an archive over TLS, and uses it after a mistake. */

import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { ArchiverProcess } from '../../support/archiver-process.ts';
import { discard } from '../../support/kept-backup.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until, wallClockMs } from '../../support/until.ts';

const cluster = new TempCluster('db');
const restoredCluster = new TempCluster();
const guest = join(cluster.root, 'guest');
const archive = join(cluster.root, 'archive');
let archiver: ArchiverProcess;
let beforeMistake: string;

beforeAll(async () => {
  await cluster.ok('init', '--nodes', '1', '--listen', `127.0.0.1:${(await freePorts(1))[0]}`);
  await cluster.ok('start');
  const { invitation } = await cluster.json('invite', 'admin', 'archive');
  await cluster.ok('join', String(invitation), '--dir', guest);
  await cluster.ok('access', 'password', 'former', '--role', 'writer');
  archiver = new ArchiverProcess(archive, ['--dir', guest, '--interval', '100ms']);
  await archiver.upToDate();
  await cluster.ok('put', 'order', 'paid');
  await cluster.ok('put', 'session', 'open', '--ttl', '1h');
  // A write in the same 10 ms could share the stamp of the last one.
  beforeMistake = new Date(await archiver.passed(wallClockMs() + 20)).toJSON();
  await archiver.passed(Date.parse(beforeMistake) + 20);
  await cluster.ok('del', 'order');
  await cluster.ok('access', 'revoke', 'former');
  await cluster.ok('access', 'password', 'current', '--role', 'writer');
  await archiver.passed(wallClockMs());
});

afterAll(async () => {
  await archiver.stop();
  await discard(cluster, restoredCluster);
});

it('finds the deletion, and copies the lost key back into the running cluster', async () => {
  const { changes } = await cluster.json('entries', archive, '--key', 'order');
  expect(changes).toMatchObject([{ change: 'created' }, { change: 'deleted' }]);
  const { index } = (changes as { index: number }[])[1]!;
  const path = join(cluster.root, 'lost.jsonl');
  await cluster.ok('export', archive, '--before', String(index), '--output', path);
  await cluster.ok('import', path);
  expect(await cluster.ok('get', 'order')).toBe('paid');
});

it('restores a moment with aged TTLs, and with the users of the latest state', async () => {
  const flags = ['--at', beforeMistake, '--nodes', '1', '--keep-users'];
  const report = await restoredCluster.json('restore', archive, ...flags);
  expect(report).toMatchObject({ keptUsers: ['current'], expiringKeyCount: 1 });
  expect(report.agedByMs).toBeGreaterThan(0);
  await restoredCluster.ok('start');
  expect(await restoredCluster.ok('get', 'order')).toBe('paid');
  const { error } = await restoredCluster.json('backup', archive, '--follow');
  expect(error).toMatchObject({ code: 'OMNIKV_IDENTITY_MISMATCH' });
});

it('shows the age of both kinds of backup in the metrics', async () => {
  await cluster.ok('backup', join(cluster.root, 'once.omnikv'), '--dir', guest);
  const metrics = await cluster.ok('metrics');
  expect(metrics).toMatch(/^omnikv_backup_age_seconds\{kind="file"\} \d/m);
  expect(metrics).toMatch(/^omnikv_backup_age_seconds\{kind="archive"\} \d/m);
});

it('explains each misuse', async () => {
  const empty = join(cluster.root, 'empty');
  mkdirSync(empty);
  for (const [words, status, text] of [
    [['export', archive, '--at', '1d ago'], 4, 'before the start of the archive'],
    [['export', archive, '--at', '2999-01-01'], 4, 'after the end of the archive'],
    [['export', archive, '--at', 'noon'], 64, 'is not a time'],
    [['export', archive, '--at', '1s ago', '--before', '5'], 64, 'use one of them'],
    [['export', archive, '--clock', 'leader'], 64, '--clock is only for --at'],
    [['export', '--at', '1s ago'], 64, '--at needs the directory of an archive'],
    [['restore', 'absent', '--before', '5'], 64, 'absent is not a directory'],
    [['entries', empty], 65, 'not an archive'],
    [['entries', '1', '--key', 'order'], 64, 'needs the directory of an archive'],
    [['backup', 'file', '--keep', '1d'], 64, '--keep goes with --follow'],
    [['backup', archive, '--follow', '--keep', '7'], 64, 'is not a time'],
    [['backup', 'file', '--max-size', '1GiB'], 64, '--max-size goes with --follow'],
    [['export', archive, '--history', '7'], 4, 'has no timeline 7'],
    [['entries', archive, '--flushes', '--check'], 64, 'use only one'],
    [['backup', '-', '--follow'], 64, 'needs a directory'],
    [['backup', cluster.directory, '--follow'], 64, 'not empty'],
  ] as const) {
    const { error } = await cluster.json(...words);
    expect(error, words.join(' ')).toMatchObject({
      exit: status,
      message: expect.stringContaining(text),
    });
  }
});

it('goes on after a restart of the cluster, and has the last write when it is stopped', async () => {
  await cluster.ok('stop');
  await until(() => archiver.output.includes('waiting for the cluster'), 'the warning');
  await cluster.ok('start');
  await until(
    () => archiver.output.split('waiting for').at(-1)!.includes('up to date'),
    'the recovery',
  );
  await cluster.ok('put', 'last', '1');
  expect(await archiver.stop('SIGTERM')).toBe(0);
  expect(await cluster.ok('export', archive)).toContain('"last"');
  expect(await cluster.json('entries', archive, '--check')).toMatchObject({
    ok: true,
    ranges: [{}],
  });
});

it('says that the snapshot is lost', async () => {
  rmSync(
    join(
      archive,
      readdirSync(archive).find((name) => name.endsWith('.snapshot'))!,
    ),
  );
  for (const words of [
    ['export', archive],
    ['entries', archive],
  ]) {
    const { error } = await cluster.json(...words);
    expect(error).toMatchObject({
      exit: 65,
      message: expect.stringMatching(/the snapshot .* is missing/),
    });
  }
});
