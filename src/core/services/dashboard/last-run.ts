/**
 * `run/dashboard.json` stores the dashboard's port and token. With them, an open page reconnects
 * after a restart, and a second `omnikv dashboard` can print the address of the first.
 *
 * Only the owner can read the file (mode 0600). It records the identity of the cluster directory,
 * so a copy of the directory ignores it and gets its own dashboard.
 */

import * as z from 'zod/mini';

import { parseJson } from '../../base/json.js';
import {
  ensureDirectory,
  readIfThere,
  writeFileAtomically,
} from '../../management/cluster/directory/cluster-files.js';
import type { ReachedCluster } from '../../management/cluster/index.js';
import { machine } from '../../io/platform/machine.js';
import { nodeFileSystem as fileSystem } from '../../io/platform/node/node-file-system.js';
import { otherOwnerOf } from '../../io/platform/node/ownership.js';

export interface LastRun {
  readonly port: number;
  readonly token: string;
  /** The nodes whose writers (the dashboard's test load) may have left a key in the cluster. */
  readonly writers: readonly number[];
  /** Older versions omit this field. */
  readonly isReadOnly?: boolean;
}

const FILE = z.object({
  port: z.int(),
  token: z.string(),
  writers: z.array(z.int()),
  isReadOnly: z.optional(z.boolean()),
  osPid: z.int(),
  startTime: z.int(),
  bootId: z.string(),
  place: z.string(),
});

/**
 * Returns undefined if no dashboard has run in this directory, if the file is invalid or was copied
 * from another directory, or if a URL names the cluster.
 */
export async function readLastRun(
  cluster: ReachedCluster,
): Promise<(LastRun & { readonly osPid: number; readonly isRunning: boolean }) | undefined> {
  const { layout } = cluster;
  if (layout === undefined) return undefined;
  const stored = FILE.safeParse(readIfThere(fileSystem, layout.dashboardFile, parseJson)).data;
  if (stored === undefined || stored.place !== layout.identity) return undefined;
  return { ...stored, isRunning: (await machine.processes.inspect(stored)) !== undefined };
}

/**
 * Does nothing if the cluster has been destroyed, if a URL names it, or if it belongs to another
 * user.
 */
export function writeLastRun(cluster: ReachedCluster, run: LastRun): void {
  const { layout } = cluster;
  if (layout === undefined || fileSystem.status(layout.clusterFile) === undefined) return;
  // The owner's next dashboard could not read a file that root wrote.
  if (otherOwnerOf(layout, cluster.pids) !== undefined) return;
  const stored = { ...run, ...machine.processes.current(), place: layout.identity ?? '' };
  ensureDirectory(fileSystem, layout.runDirectory);
  writeFileAtomically(fileSystem, layout.dashboardFile, Buffer.from(`${JSON.stringify(stored)}\n`));
}
