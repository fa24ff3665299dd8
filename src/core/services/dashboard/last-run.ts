/**
 * `run/dashboard.json` stores the dashboard's port and token. With them, an open page reconnects
 * after a restart, and a second `omnikv dashboard` can print the address of the first.
 *
 * Only the owner can read the file (mode 0600). It records the identity of the cluster directory,
 * so a copy of the directory ignores it and gets its own dashboard.
 */

import {
  ensureDirectory,
  readIfThere,
  writeFileAtomically,
} from '../../management/cluster/directory/cluster-files.js';
import type { ReachedCluster } from '../../management/cluster/index.js';
import { machine } from '../../io/platform/machine.js';
import { nodeFileSystem as fileSystem } from '../../io/platform/node/node-file-system.js';
import type { ProcessIdentity } from '../../io/platform/ports/processes.js';
import { otherOwnerOf } from '../../io/platform/node/ownership.js';

export interface LastRun {
  readonly port: number;
  readonly token: string;
  /** The nodes whose writers (the dashboard's test load) may have left a key in the cluster. */
  readonly writers: readonly number[];
  /** Older versions omit this field. */
  readonly isReadOnly?: boolean;
}

interface Stored extends LastRun, ProcessIdentity {
  readonly place: string;
}

/**
 * Returns undefined if no dashboard has run in this directory, if the file is invalid or was copied
 * from another directory, or if a URL names the cluster.
 */
export async function readLastRun(
  cluster: ReachedCluster,
): Promise<(LastRun & { readonly osPid: number; readonly isRunning: boolean }) | undefined> {
  const { layout } = cluster;
  if (layout === undefined) return undefined;
  const stored = readIfThere(fileSystem, layout.dashboardFile, parse);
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
  const stored: Stored = {
    ...run,
    ...machine.processes.current(),
    place: layout.identity ?? '',
  };
  ensureDirectory(fileSystem, layout.runDirectory);
  writeFileAtomically(fileSystem, layout.dashboardFile, Buffer.from(`${JSON.stringify(stored)}\n`));
}

function parse(bytes: Uint8Array): Stored | undefined {
  try {
    const value = JSON.parse(Buffer.from(bytes).toString()) as Partial<Stored> | null;
    return isValid(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

function isValid(value: Partial<Stored> | null): value is Stored {
  const numbers = [value?.port, value?.osPid, value?.startTime];
  const texts = [value?.token, value?.bootId, value?.place];
  return (
    numbers.every(Number.isSafeInteger) &&
    texts.every((text) => typeof text === 'string') &&
    Array.isArray(value?.writers) &&
    value.writers.every(Number.isSafeInteger)
  );
}
