/** Helpers for the tests of `omnikv undo`. */

import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { execa } from 'execa';

import { commandLine } from '../../src/core/base/text.ts';
import { cliEnvironment, RUN_JS } from './cli.ts';
import { patiently } from './patient-timeout.ts';
import type { TempCluster } from './temp-cluster.ts';
import { until } from './until.ts';

/**
 * Runs a command on a terminal, where both of its streams arrive as `stdout`. `meanwhile` runs while
 * its first question is open.
 */
export async function onTerminal(
  cluster: TempCluster,
  input: string,
  words: readonly string[],
  meanwhile?: () => Promise<unknown>,
  nodeFlags: readonly string[] = [],
) {
  const command = commandLine([process.execPath, ...nodeFlags, RUN_JS, ...patiently(words)]);
  const env = { ...cliEnvironment(), TERM: 'xterm' };
  const options = { cwd: cluster.directory, env, extendEnv: false, reject: false };
  const child = execa('script', ['-qec', command, '/dev/null'], options);
  if (meanwhile !== undefined) {
    let shown = '';
    child.stdout.on('data', (chunk) => (shown += String(chunk)));
    await until(() => shown.includes('[y/N]'), 'the question');
    await meanwhile();
  }
  child.stdin.end(input);
  const { stdout, exitCode } = await child;
  return { stdout, stderr: '', status: exitCode };
}

/** Sets how long the nodes keep a flush from their next start on. With 0, an undo can read only an archive. */
export function keepFlushesFor(cluster: TempCluster, keepMs: number): void {
  for (const name of readdirSync(cluster.path('config')).filter((each) =>
    each.startsWith('node'),
  )) {
    const path = cluster.path('config', name);
    const text = readFileSync(path, 'utf8');
    writeFileSync(
      path,
      text.replace(/^(# )?keep_for_undo_ms = .*$/m, `keep_for_undo_ms = ${keepMs}`),
    );
  }
}

/** The paths of a node's snapshots, oldest first. */
export function snapshotsOf(cluster: TempCluster, pid: number): string[] {
  const directory = cluster.path('data', `node${pid}`);
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.snap'))
    .sort()
    .map((name) => `${directory}/${name}`);
}

/** A backup makes the leader take a snapshot, so each node leads in turn. */
export async function takeSnapshots(cluster: TempCluster, pids: readonly number[]): Promise<void> {
  for (const pid of pids) {
    if (pids.length > 1) await cluster.ok('leader', 'move', String(pid));
    await cluster.ok('backup', 'snapshot.omnikv');
    rmSync(cluster.path('snapshot.omnikv'));
    // The node repairs its previous snapshot until a later record proves that the log names the new
    // one (D33). The first write may share a sync with that name, so the second one is the proof.
    for (let count = 0; count < 2; count++) await cluster.ok('del', 'no such key');
  }
}

/** Returns the id of the node that was replaced. */
export async function loseLeadersDisk(cluster: TempCluster): Promise<number> {
  const { leader } = await cluster.statusOnce(0);
  await cluster.ok('crash', String(leader));
  rmSync(cluster.path('data', `node${String(leader)}`), { recursive: true });
  await cluster.ok('member', 'replace', String(leader));
  return Number(leader);
}
