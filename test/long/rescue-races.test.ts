/**
 * `rescue` meets nodes that are busy, of an older release, or back in the middle of it. An operator
 * pastes the command of each refusal, and gets the write that node 1 has missed.
 */

import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it, onTestFinished, vi } from 'vitest';

import { ROOT } from '../style/sources.js';
import { holdAt } from '../support/held-command.js';
import { printedIn } from '../support/printed-command.js';
import { advised, clusterIdOf, paste } from '../support/rescue-hosts.js';
import { TempCluster } from '../support/temp-cluster.js';

const RELEASE_0_6 = '22742a1d';

// A rescue waits 30 s for an election, and the old release must be built once.
vi.setConfig({ testTimeout: 1_200_000 });

/** A stopped cluster in which node 1 lacks the key `late`, and nodes 2 and 3 have it. */
async function withStaleNode(nodeCount: 3 | 5, program = 'omnikv'): Promise<TempCluster> {
  const cluster = new TempCluster();
  onTestFinished(() => cluster.dispose());
  const stale = nodeCount === 3 ? '1' : '1,5';
  await paste(cluster, `${program} init --nodes ${nodeCount}`);
  for (const words of ['start', 'put early 1', 'verify', `stop ${stale}`, 'put late 1', 'stop'])
    await paste(cluster, `${program} ${words} --timeout 90s`);
  return cluster;
}

function unmount(cluster: TempCluster, ...pids: readonly number[]): void {
  for (const pid of pids)
    renameSync(cluster.path('data', `node${pid}`), cluster.path(`disk${pid}`));
}

function mount(cluster: TempCluster, pid: number): void {
  renameSync(cluster.path(`disk${pid}`), cluster.path('data', `node${pid}`));
}

it.each([
  ['runs, but gives no status', 'pause 2', /omnikv resume/],
  ['enough members run to elect a leader', 'cut 1-2', /omnikv heal/],
])('leads from "%s" back to the same cluster', async (reason, fault, remedy) => {
  const cluster = await withStaleNode(3);
  const oldId = clusterIdOf(cluster);
  await cluster.ok('start', '2', '--no-wait');
  await cluster.ok(...fault.split(' '));
  await cluster.ok('start', '1', '--no-wait');
  unmount(cluster, 3);
  const refusal = await paste(cluster, 'omnikv rescue --yes', 69);
  expect(refusal.stderr).toContain(reason);
  const why = await cluster.runAsTyped(printedIn(refusal, /omnikv why/));
  expect(await cluster.runAsTyped(printedIn(why, remedy))).toMatchObject({ status: 0 });
  expect([await cluster.ok('get', 'late'), clusterIdOf(cluster)]).toEqual(['1', oldId]);
});

it('uses a newer survivor that has appeared just before the point of no return', async () => {
  const cluster = await withStaleNode(5);
  unmount(cluster, 2, 3, 4, 5);
  const rescue = await holdAt(cluster, 'writing the new cluster', ['rescue', '--yes']);
  mount(cluster, 2);
  const refusal = await rescue.finish();
  expect(refusal.stderr).toContain('have changed meanwhile');
  await paste(cluster, advised(refusal, 'rescue'));
  expect(await cluster.ok('get', 'late')).toBe('1');
});

it('keeps the cluster if the data of a quorum is back before the point of no return', async () => {
  const cluster = await withStaleNode(3);
  const oldId = clusterIdOf(cluster);
  unmount(cluster, 2, 3);
  const rescue = await holdAt(cluster, 'writing the new cluster', ['rescue', '--yes']);
  mount(cluster, 2);
  const refusal = await rescue.finish();
  expect(refusal.stderr).toContain('no write is lost if');
  await paste(cluster, advised(refusal, 'start'));
  await paste(cluster, advised(refusal, 'rescue'));
  expect([await cluster.ok('get', 'late'), clusterIdOf(cluster)]).toEqual(['1', oldId]);
});

it('keeps the cluster if it has a leader again when the question is answered', async () => {
  const cluster = await withStaleNode(3);
  const oldId = clusterIdOf(cluster);
  unmount(cluster, 2, 3);
  const rescue = await holdAt(cluster, 'All locks are lost', ['rescue', '--yes']);
  for (const pid of [2, 3]) mount(cluster, pid);
  await cluster.ok('start');
  await cluster.ok('put', 'latest', '1');
  const refusal = await rescue.finish();
  expect(refusal.stderr).toContain('has a leader again');
  expect((await cluster.runAsTyped(printedIn(refusal, /omnikv status/))).stdout).toContain(
    'leader',
  );
  expect([await cluster.ok('get', 'latest'), clusterIdOf(cluster)]).toEqual(['1', oldId]);
});

it('keeps a saved disk on the way past a running node of 0.6.0', async () => {
  const script = pathToFileURL(join(ROOT, 'scripts/support/built-commit.js')).href;
  const { builtCommit } = (await import(script)) as { builtCommit: (commit: string) => string };
  const program = `"$node" '${join(builtCommit(RELEASE_0_6), 'bin/run.js')}'`;
  const cluster = await withStaleNode(3, program);
  await paste(cluster, `${program} start 1 --no-wait`);
  unmount(cluster, 2, 3);
  const refusal = await paste(cluster, 'omnikv rescue --from disk2 --yes', 69);
  expect(refusal.stderr).toContain('node 1 runs an older omnikv');
  await paste(cluster, advised(refusal, 'stop'));
  await paste(cluster, advised(refusal, 'rescue'));
  expect(await cluster.ok('get', 'late')).toBe('1');
});
