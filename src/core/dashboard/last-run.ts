/**
 * `run/dashboard.json`: the port and the token of the cluster's dashboard, so that an open page comes back
 * when the command runs again, and a second command can say where the first one is.
 *
 * Nobody else may read it (0600). A copy of the cluster's directory has another identity, and so a
 * dashboard of its own.
 */

import {
  ensureDirectory,
  readIfThere,
  writeFileAtomically,
} from '../cluster/directory/cluster-files.js';
import type { Cluster } from '../cluster/directory/find-cluster.js';
import { machine } from '../platform/machine.js';
import type { ProcessIdentity } from '../platform/ports/processes.js';
import { otherOwnerOf } from '../platform/node/ownership.js';

export interface LastRun {
  readonly port: number;
  readonly token: string;
  /** The nodes whose writers may have left a key in the cluster. */
  readonly writers: readonly number[];
}

interface Stored extends LastRun, ProcessIdentity {
  readonly place: string;
}

/** Undefined if there was none here, or what it left cannot be read. */
export async function readLastRun(
  cluster: Cluster,
): Promise<(LastRun & { readonly osPid: number; readonly isRunning: boolean }) | undefined> {
  const { fileSystem, layout } = cluster;
  const stored = readIfThere(fileSystem, layout.dashboardFile, parse);
  if (stored === undefined || stored.place !== layout.identity) return undefined;
  return { ...stored, isRunning: (await machine.processes.look(stored)) !== undefined };
}

/** Does nothing if the cluster was removed meanwhile. */
export function writeLastRun(cluster: Cluster, run: LastRun): void {
  const { fileSystem, layout } = cluster;
  if (fileSystem.status(layout.clusterFile) === undefined) return;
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
    return isWhole(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

function isWhole(value: Partial<Stored> | null): value is Stored {
  const numbers = [value?.port, value?.osPid, value?.startTime];
  const texts = [value?.token, value?.bootId, value?.place];
  return (
    numbers.every(Number.isSafeInteger) &&
    texts.every((text) => typeof text === 'string') &&
    Array.isArray(value?.writers) &&
    value.writers.every(Number.isSafeInteger)
  );
}
