/** A host that was lost before an upgrade returns with 0.6.0, to the cluster that has replaced its own (N34, N63, N64). */

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';

import { ROOT } from '../style/sources.js';
import { cliEnvironment } from '../support/cli.js';
import type { TempCluster } from '../support/temp-cluster.js';
import { rotate, TwoHosts } from '../support/two-hosts.js';
import { until } from '../support/until.js';

const RELEASE_0_6 = '22742a1d';
const RETIRED = 78;

vi.setConfig({ testTimeout: 600_000, hookTimeout: 1_200_000 });

const hosts = new TwoHosts();
const { db1, db2 } = hosts;
let oldProgram = '';

beforeAll(async () => {
  const script = pathToFileURL(join(ROOT, 'scripts/support/built-commit.js')).href;
  const { builtCommit } = (await import(script)) as { builtCommit: (commit: string) => string };
  oldProgram = join(builtCommit(RELEASE_0_6), 'bin/run.js');
  // This release would create the cluster at a feature level that 0.6.0 cannot read.
  await hosts.form('127.0.0.144', async (host, ...words) => {
    const { exitCode, stdout, stderr } = await runOldRelease(host, ...words);
    expect(exitCode, stderr).toBe(0);
    return stdout;
  });
  await hosts.restoreSecond();
});
afterAll(() => hosts.dispose());

function runOldRelease(host: TempCluster, ...words: string[]) {
  const options = { cwd: host.directory, env: cliEnvironment(), extendEnv: false, reject: false };
  return execa(process.execPath, [oldProgram, ...words], options);
}

/** Runs the node of db1 in the foreground, as if it had never met the successor. */
function returnWithOldRelease() {
  rmSync(db1.path('data', 'node1', 'successors.json'), { force: true });
  return runOldRelease(db1, 'run');
}

async function expectToRetire(): Promise<void> {
  const { exitCode, stdout, stderr } = await returnWithOldRelease();
  expect(exitCode, stderr).toBe(RETIRED);
  expect(`${stdout}${stderr}`).toContain('has retired');
}

it('a node of 0.6.0 retires at a successor of this release', async () => {
  await expectToRetire();
});

it('it also retires after the successor has rotated its authority', async () => {
  await rotate(db2);
  await expectToRetire();
});

it('the successor warns about a node of 0.6.0 that cannot retire', async () => {
  await db2.ok('stop');
  rmSync(db2.path('data', 'node1', 'former.pem'));
  await db2.ok('start');
  const node = returnWithOldRelease();
  const findings = async () => JSON.stringify((await db2.json('status')).findings);
  await until(async () => (await findings()).includes('twoClusters'), 'the finding').finally(() =>
    node.kill(),
  );
  expect((await node).exitCode).not.toBe(RETIRED);
});
