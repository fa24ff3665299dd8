/**
 * Runs scripts/upgrade.js, a rolling upgrade under load, from earlier releases. That script begins
 * with an earlier release's directory, so a further test gives the previous release a new one.
 */

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../bench/ports.js';
import { ROOT } from '../style/sources.js';
import { IS_WHOLE_SWEEP } from '../support/sweep.js';
import { TempCluster } from '../support/temp-cluster.js';

const UNAVAILABLE = 69;
const TIMEOUT_MS = 1_200_000;
const OLDER = [
  '35b0596',
  '220eb36',
  '18c3494f',
  '38d8db21',
  '7d7b0918',
  'da5c3d9a',
  '22742a1d',
  '0a76e47e',
  '5d88333b',
];
const PREVIOUS = 'd025f619';
const RELEASES = IS_WHOLE_SWEEP ? [...OLDER, PREVIOUS] : [PREVIOUS];

/** Most users upgrade from the previous release, so only that one gets the full load. */
function loadFor(release: string): string[] {
  const isFull = IS_WHOLE_SWEEP && release === PREVIOUS;
  return ['--concurrency', isFull ? '16' : '4', '--pause-ms', isFull ? '0' : '50'];
}

it.for(RELEASES)(
  'a rolling upgrade from %s fails no request, and enables the new operations',
  { timeout: TIMEOUT_MS },
  (release, context) => {
    const { status, stdout, stderr } = spawnSync(
      process.execPath,
      ['scripts/upgrade.js', '--from', release, ...loadFor(release)],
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
    const { builtCommit, resolveCommit } = await import(
      join(ROOT, 'scripts/support/built-commit.js')
    );
    const bin = join(builtCommit(resolveCommit(PREVIOUS)), 'bin/run.js');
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
