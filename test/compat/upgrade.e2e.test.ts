/**
 * Runs scripts/upgrade.js, a rolling upgrade under load, from the previous release. That script begins
 * with that release's directory, so a further test gives the previous release a new one.
 */

import { spawnSync } from 'node:child_process';
import { expect, it, onTestFinished } from 'vitest';
import { ROOT } from '../style/sources.ts';
import { PATIENT } from '../support/patient-timeout.ts';
import { releasedCommand, SUPPORTED_COMMIT } from '../support/released-build.ts';
import { IS_WHOLE_SWEEP } from '../support/sweep.ts';
import { TempCluster } from '../support/temp-cluster.ts';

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

it(
  'the previous release runs a cluster that this build has only created',
  { timeout: TIMEOUT_MS },
  async () => {
    const cluster = new TempCluster('cluster');
    onTestFinished(() => cluster.dispose());
    const previous = await releasedCommand(SUPPORTED_COMMIT, cluster.directory);
    await cluster.ok('init', '--redis', '--backup', '../archive');
    // Only a command that names the backup waits for the archiver's first snapshot.
    for (const line of ['start', 'start backup', 'put by-previous c', 'verify', 'stop'])
      await previous(...line.split(' '), ...PATIENT);
    expect(await previous('export', '../archive')).toContain('"by-previous"');
    await cluster.ok('start');
    expect(await cluster.ok('get', 'by-previous')).toBe('c');
  },
);
