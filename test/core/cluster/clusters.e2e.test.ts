/** `omnikv clusters` finds running clusters from any directory, even if theirs has been moved. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, renameSync } from 'node:fs';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { lacksHosts } from '../../support/hosts.ts';
import { TempCluster } from '../../support/temp-cluster.ts';

const first = new TempCluster('one');
const second = new TempCluster('two');
afterAll(async () => {
  await first.dispose();
  await second.dispose();
});

/** Other tests run clusters at the same time. */
async function listed(cluster: TempCluster): Promise<unknown> {
  const { clusters } = await first.json('clusters');
  const all = clusters as readonly { readonly directory: string }[];
  return all.find(({ directory }) => directory === cluster.directory);
}

it('lists each cluster that runs, with its nodes and its leader', async () => {
  await first.ok('start');
  await second.ok('init', '--nodes', '1');
  expect(await listed(second)).toBeUndefined();
  await second.ok('start');
  await first.ok('crash', 'leader');
  await first.ok('wait', '--for', 'leader');
  const leader = expect.any(Number) as number;
  expect(await listed(first)).toMatchObject({ runningCount: 2, nodeCount: 3, leader });
  expect(await listed(second)).toMatchObject({ runningCount: 1, nodeCount: 1, leader: 1 });
  const { stdout } = await first.run(['clusters'], { cwd: '/' });
  expect(stdout).toMatch(/^RUNNING +LEADER +DIRECTORY\n/);
  expect(stdout).toContain(`2 of 3   node `);
  expect(stdout).toContain(`1 of 1   node 1  ${second.directory}\n`);
});

it('names the processes of a cluster whose directory was moved away', async () => {
  const moved = `${second.directory}-moved`;
  renameSync(second.directory, moved);
  try {
    const { osPids } = (await listed(second)) as { readonly osPids: readonly number[] };
    expect(osPids).toEqual(second.livingProcesses());
    const { stderr } = await first.run(['clusters']);
    expect(stderr).toContain(`its nodes are still running: kill ${osPids.join(' ')} stops them`);
  } finally {
    renameSync(moved, second.directory);
  }
});

it.skipIf(lacksHosts())('omits a node in a container, instead of advising to kill it', async () => {
  const directory = first.path('volume');
  mkdirSync(directory);
  const script = `mount -t tmpfs volume "$1" && cd "$1" && mkdir config && touch config/cluster.toml &&
    exec "$0" --eval 'console.log(); process.stdin.resume()' -- --node 1 --dir "$1"`;
  const node = spawn('unshare', ['--mount', 'sh', '-c', script, process.execPath, directory]);
  onTestFinished(() => void node.kill());
  await once(node.stdout, 'data');
  const { stdout, stderr } = await first.run(['clusters']);
  expect(stdout).toContain(first.directory);
  expect(stdout + stderr).not.toContain(directory);
});
