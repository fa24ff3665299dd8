/**
 * Runs scripts/upgrade.js, a rolling upgrade under load, from the previous release. That script begins
 * with that release's directory, so a further test gives the previous release a new one.
 */

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../bench/ports.js';
import { ROOT } from '../style/sources.js';
import { releasedBuild, SUPPORTED_COMMIT } from '../support/released-build.js';
import { IS_WHOLE_SWEEP } from '../support/sweep.js';
import { TempCluster } from '../support/temp-cluster.js';

const UNAVAILABLE = 69;
const TIMEOUT_MS = 1_200_000;
const LOAD = [
  '--concurrency',
  IS_WHOLE_SWEEP ? '16' : '4',
  '--pause-ms',
  IS_WHOLE_SWEEP ? '0' : '50',
];

it(
  'a rolling upgrade, a rollback and another upgrade fail no request',
  { timeout: TIMEOUT_MS },
  (context) => {
    const { status, stdout, stderr } = spawnSync(
      process.execPath,
      ['scripts/upgrade.js', ...LOAD],
      {
        cwd: ROOT,
        encoding: 'utf8',
        // Vitest cannot interrupt a synchronous call.
        timeout: TIMEOUT_MS,
      },
    );
    process.stdout.write(stdout + stderr);
    // The release is unavailable, so the test is skipped.
    if (status === UNAVAILABLE) context.skip(stderr.trim());
    expect(status).toBe(0);
  },
);

it.for([
  { state: 'has only created', pids: [1, 2, 3], hasRun: false },
  { state: 'has created and used with TLS', pids: [1], hasRun: true },
])(
  'the previous release starts, reads and writes a cluster that this build $state',
  { timeout: TIMEOUT_MS },
  async ({ pids, hasRun }) => {
    const bin = join(await releasedBuild(SUPPORTED_COMMIT), 'bin/run.js');
    const cluster = new TempCluster('cluster');
    onTestFinished(() => cluster.dispose());
    const run = execa({ cwd: cluster.directory });
    const previous = async (line: string) =>
      (await run(process.execPath, [bin, ...line.split(' ')])).stdout;
    const patiently = (line: string) => previous(`${line} --timeout 90s`);

    const listen = hasRun ? ['--listen', `127.0.0.1:${(await freePorts(1))[0]}`] : [];
    const flags = ['--nodes', String(pids.length), '--redis', '--backup', '../archive'];
    await cluster.ok('init', ...flags, ...listen);
    if (hasRun) {
      await cluster.ok('start');
      await cluster.ok('put', 'in-snapshot', 'a');
      await cluster.ok('backup', '../new.omnikv');
      await cluster.ok('put', 'in-log', 'b');
      await cluster.ok('stop');
    }

    await previous('verify --files');
    await patiently('start');
    await patiently('wait --for synced');
    const { nodes } = JSON.parse(await patiently('upgrade --json'));
    const release = /\d+\.\d+\.\d+/.exec(await previous('--version'))![0];
    expect(nodes).toMatchObject(pids.map((pid) => ({ pid, version: release })));
    if (hasRun) {
      expect(await patiently('mget in-snapshot in-log')).toBe('in-snapshot\t"a"\nin-log\t"b"');
      expect(await previous('export ../new.omnikv')).toContain('"in-snapshot"');
    }
    await patiently('put by-previous c');
    await patiently('verify');
    await patiently('stop');
    const archived = await previous('export ../archive');
    for (const key of hasRun ? ['in-snapshot', 'in-log', 'by-previous'] : ['by-previous'])
      expect(archived).toContain(`"${key}"`);

    await cluster.ok('start');
    expect(await cluster.ok('get', 'by-previous')).toBe('c');
  },
);
