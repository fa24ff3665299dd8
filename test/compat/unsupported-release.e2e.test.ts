/** A running cluster of a release that this one cannot talk to is never called dead. */

import { mkdirSync } from 'node:fs';
import { expect, it, onTestFinished, vi } from 'vitest';

import { freePorts } from '../../bench/ports.ts';
import { PATIENT } from '../support/patient-timeout.ts';
import { REJECTED_COMMIT, releasedCommand } from '../support/released-build.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';

vi.setConfig({ testTimeout: 600_000 });

async function oldRelease(cluster: TempCluster) {
  const command = await releasedCommand(REJECTED_COMMIT, cluster.directory);
  const now = (line: string) => command(...line.split(' '));
  return { now, patiently: (line: string) => command(...line.split(' '), ...PATIENT) };
}

async function expectDiagnosis(cluster: TempCluster, line: string): Promise<void> {
  const { error } = await cluster.json(...line.split(' '));
  expect(error?.code, `${line}: ${error?.message}`).toBe('OMNIKV_UNSUPPORTED_VERSION');
  expect(error?.suggestions.join()).toMatch(/0\.11\.0.*omnikv .*stop.*omnikv .*start/s);
}

it('commands name the release and both ways on, and a stop and a start keep the data', async () => {
  const cluster = new TempCluster();
  onTestFinished(() => cluster.dispose());
  const old = await oldRelease(cluster);
  await old.patiently('start');
  await old.patiently('put kept 1');
  const lines = [
    'status',
    'why',
    'upgrade',
    'get kept',
    'restart --rolling',
    'rescue --yes',
    'member abandon 3 --yes',
  ];
  for (const line of lines) await expectDiagnosis(cluster, line);

  // One upgraded node has no quorum of its own, but the other two still serve.
  await cluster.ok('stop', '1');
  await expectDiagnosis(cluster, 'start 1');
  for (const line of ['status', 'put kept 2 --timeout 2s']) await expectDiagnosis(cluster, line);
  await old.patiently('put later 1');

  await cluster.ok('stop');
  expect(cluster.livingProcesses()).toEqual([]);
  // The control: a cluster that really is down gets the usual error.
  expect((await cluster.json('status')).error?.code).toBe('OMNIKV_NO_QUORUM');
  await cluster.ok('start');
  expect(await cluster.ok('mget', 'kept', 'later')).toBe('kept\t1\nlater\t1');

  // A serving cluster names a single old node, and an old client that it rejects.
  await cluster.ok('stop', '3');
  await old.now('start 3 --no-wait');
  const findings = await until(async () => {
    await old.now('get kept --timeout 1s').catch(() => undefined);
    const found = ((await cluster.json('status')).findings ?? []) as { id: string }[];
    const ids = found.map(({ id }) => id);
    return ids.includes('nodeUnsupported') && ids.includes('clientLockedOut') && found;
  }, 'both findings');
  expect(JSON.stringify(findings)).toContain(
    'a program on this host is locked out: its omnikv is too old',
  );
  await cluster.ok('restart', '3');
  await cluster.ok('wait', '--for', 'synced');
});

it('an upgraded host neither rescues nor abandons a host that it cannot talk to', async () => {
  const root = new TempCluster();
  onTestFinished(async () => {
    for (const dir of ['db1', 'db2']) await root.run(['stop', '--force', '--dir', dir]);
    await root.dispose();
  });
  const old = await oldRelease(root);
  const [first, second] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  await old.now(`init --nodes 1 --listen ${first} --dir db1`);
  await old.patiently('start --dir db1');
  const { invitation } = JSON.parse(await old.patiently('invite node --json --dir db1'));
  mkdirSync(root.path('db2'));
  await old.patiently(`join ${invitation} --listen ${second} --dir db2`);
  await old.patiently('start --dir db2');
  await old.patiently('put kept 1 --dir db2');

  await root.ok('stop', '--dir', 'db1');
  for (const line of ['start', 'status', 'rescue --yes', 'member abandon 2 --yes'])
    await expectDiagnosis(root, `${line} --dir db1`);
  await root.ok('stop', '--dir', 'db2');
  await root.ok('start', '--dir', 'db2');
  expect(await root.ok('get', 'kept', '--dir', 'db1')).toBe('1');
});
