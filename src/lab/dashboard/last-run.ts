/**
 * `run/dashboard.json` stores the dashboard's port and token. With them, an open page reconnects
 * after a restart, and a second `omnikv dashboard` can print the address of the first.
 *
 * The test writers start and stop while the dashboard runs, so `run/dashboard.writers` lists them.
 *
 * Only the owner can read the file (mode 0600). It records the identity of the cluster directory,
 * so a copy of the directory ignores it and gets its own dashboard.
 */

import * as z from 'zod/mini';

import { parseJson } from '../../core/base/json.ts';
import {
  ensureDirectory,
  readIfThere,
  writeFileAtomically,
} from '../../core/cluster/directory/cluster-files.ts';
import { ownerOf, type ReachedCluster } from '../../core/cluster/index.ts';
import { machine } from '../../core/base/platform/machine.ts';
import { nodeFileSystem as fileSystem } from '../../core/base/platform/node/node-file-system.ts';
import { otherOwnerOf } from '../../core/base/platform/node/ownership.ts';

export interface LastRun {
  readonly port: number;
  readonly token: string;
  readonly isReadOnly: boolean;
}

interface StoredRun extends LastRun {
  /** The nodes whose writers (the dashboard's test load) may have left a key in the cluster. */
  readonly writers: readonly number[];
  readonly osPid: number;
  readonly isRunning: boolean;
}

const WRITERS = z.array(z.int());

const FILE = z.object({
  port: z.int(),
  token: z.string(),
  isReadOnly: z.catch(z.boolean(), false),
  osPid: z.int(),
  startTime: z.int(),
  bootId: z.string(),
  place: z.string(),
});

/**
 * Returns undefined if no dashboard has run in this directory, if the file is invalid or was copied
 * from another directory, or if a URL names the cluster.
 */
export async function readLastRun(cluster: ReachedCluster): Promise<StoredRun | undefined> {
  const { layout } = cluster;
  if (layout === undefined) return undefined;
  const stored = FILE.safeParse(readIfThere(fileSystem, layout.dashboardFile, parseJson)).data;
  if (stored === undefined || stored.place !== layout.identity) return undefined;
  const listed = WRITERS.safeParse(readIfThere(fileSystem, layout.dashboardWritersFile, parseJson));
  const writers = listed.data ?? [];
  return { ...stored, writers, isRunning: (await machine.processes.inspect(stored)) !== undefined };
}

export function writeLastRun(cluster: ReachedCluster, run: LastRun): void {
  const place = cluster.layout?.identity ?? '';
  // Release 0.11.0 ignores a file without `writers`.
  store(cluster, 'dashboardFile', { ...run, writers: [], ...machine.processes.current(), place });
}

export function writeWriters(cluster: ReachedCluster, writers: readonly number[]): void {
  store(cluster, 'dashboardWritersFile', writers);
}

/**
 * Does nothing if the cluster has been destroyed, if a URL names it, if it belongs to another
 * user, or if another program's file has the name.
 */
function store(
  { layout, pids, features }: ReachedCluster,
  file: 'dashboardFile' | 'dashboardWritersFile',
  content: object,
): void {
  if (layout === undefined || fileSystem.status(layout.clusterFile) === undefined) return;
  // The owner's next dashboard could not read a file that root wrote.
  if (otherOwnerOf(layout, pids) !== undefined) return;
  if (ownerOf({ layout, fileSystem, features }, layout[file]) === 'foreign') return;
  ensureDirectory(fileSystem, layout.runDirectory);
  writeFileAtomically(fileSystem, layout[file], `${JSON.stringify(content)}\n`);
}
