/**
 * Restarts that differ from those of another round in nothing but the length of the history.
 *
 * What came since the last snapshot is replayed, so each round stops at the same distances from one. The machine's speed
 * changes by a third within minutes, so the data of each stop is put aside, and the rounds take turns at the end.
 */

import { cp, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { scanAll } from '../src/core/client/index.js';
import { connectToCluster, findCluster } from '../src/core/cluster/index.js';
import { snapshotIdxOf } from '../src/core/storage/directory/data-directory.js';
import { runOmnikv, statusOf } from './omnikv/omnikv-system.js';
import { median } from './report.js';
import { restartOne } from './restart-node.js';

const STOPS = 5;
/** Of each stop. The quickest counts: what else runs on the machine can only add. */
const RESTARTS = 3;
/** Between two looks for a new snapshot. */
const STEP_PUTS = 20_000;
const SORT_MS = 300_000;
/** They must fit together. */
const FOLDERS = ['data', 'run'];

/** Behind a fifth of `keys` puts, two fifths, and so on. Gives where the data lies. */
export async function keepStops(
  directory: string,
  keys: number,
  write: (count: number) => Promise<void>,
): Promise<readonly string[]> {
  const oldIdx = await newestSnapshotIdx(directory);
  while ((await newestSnapshotIdx(directory)) === oldIdx) await write(Math.min(keys, STEP_PUTS));
  const snapshotIdx = await newestSnapshotIdx(directory);
  const stops: string[] = [];
  for (let i = 1; i <= STOPS; i++) {
    const stopIdx = snapshotIdx + Math.floor((i * keys) / STOPS);
    const appliedIdx = Math.max(...(await statusOf(directory)).map((node) => node.appliedIdx));
    await write(Math.max(0, stopIdx - appliedIdx));
    const stop = join(directory, 'stops', String(stopIdx));
    await whileStopped(directory, (name) =>
      cp(join(directory, name), join(stop, name), { recursive: true }),
    );
    stops.push(stop);
  }
  return stops;
}

/** For the stops of each round the median, in milliseconds. */
export async function restartInTurns(
  directory: string,
  rounds: readonly (readonly string[])[],
): Promise<readonly number[]> {
  const restartsMs = rounds.map((): number[] => []);
  for (let i = 0; i < STOPS; i++) {
    for (const [round, stops] of rounds.entries()) {
      restartsMs[round]!.push(await restartMsAt(directory, stops[i]!));
    }
  }
  return restartsMs.map((ofRound) => median(ofRound));
}

async function restartMsAt(directory: string, stop: string): Promise<number> {
  await whileStopped(directory, async (name) => {
    await rm(join(directory, name), { recursive: true });
    await rename(join(stop, name), join(directory, name));
  });
  // Nodes at rest sort their keys, on the cores that the restart needs. A scan waits for that.
  const cluster = findCluster({ directory });
  const client = await connectToCluster(cluster, { deadlineMs: SORT_MS });
  const scans = cluster.pids.map((node) =>
    scanAll(client, { node, consistency: 'local', limit: 1 }),
  );
  await Promise.all(scans).finally(() => client.close());
  let leastMs = Infinity;
  for (let i = 0; i < RESTARTS; i++) {
    leastMs = Math.min(leastMs, (await restartOne(directory, 'follower')).restartMs);
  }
  return leastMs;
}

/** Then the cluster runs again, and has applied its log. */
async function whileStopped(
  directory: string,
  withFolder: (name: string) => Promise<void>,
): Promise<void> {
  await runOmnikv(directory, 'stop');
  for (const name of FOLDERS) await withFolder(name);
  await runOmnikv(directory, 'start');
  await runOmnikv(directory, 'put', 'started', '1', '--timeout', '60s');
}

async function newestSnapshotIdx(directory: string): Promise<number> {
  const names = await readdir(join(directory, 'data/node1/snap'));
  return Math.max(0, ...names.map((name) => snapshotIdxOf(name) ?? 0));
}
