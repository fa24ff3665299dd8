/** The file in `run/` that ties a companion to its cluster directory, and through which commands find it. */

import { basename, dirname, join } from 'node:path';

import type * as z from 'zod/mini';

import { attempt, OmnikvError } from '../../base/errors.ts';
import { isObject, parseJson } from '../../base/json.ts';
import { readClusterConfig } from '../../config/cluster-config.ts';
import type { ClusterLayout } from '../../config/cluster-layout.ts';
import type { ProcessIdentity } from '../../base/platform/ports/processes.ts';
import { readIfThere, writeFileAtomically } from './cluster-files.ts';
import { mayBeAlive } from './cluster-identity.ts';
import type { Cluster, Place } from './cluster-handle.ts';
import { otherLayoutsOf } from './shared-run.ts';

export function writeRecord({ layout, fileSystem }: Place, path: string, record: object): void {
  const text = `${JSON.stringify({ ...record, place: layout.identity }, null, 2)}\n`;
  writeFileAtomically(fileSystem, path, text);
}

/**
 * Returns undefined if the file is missing, damaged, or was copied from another cluster. A directory that
 * reaches the same data may have started the companion, so a living process in its `run/` comes first.
 */
export function readRecord<Found extends ProcessIdentity>(
  cluster: Place,
  path: string,
  schema: z.ZodMiniType<Found>,
): Found | undefined {
  const name = basename(path);
  const readIn = (layout: ClusterLayout): Found | undefined => {
    const file = readIfThere(cluster.fileSystem, join(layout.runDirectory, name), parseJson);
    return isObject(file) && layout.isOwnRecord(file.place)
      ? schema.safeParse(file).data
      : undefined;
  };
  const isAlive = (record: Found | undefined) => record !== undefined && mayBeAlive(record);
  const own = readIn(cluster.layout);
  return isAlive(own) ? own : (otherLayoutsOf(cluster).map(readIn).find(isAlive) ?? own);
}

/** Throws `OMNIKV_NOT_A_CLUSTER` once the directory no longer holds this cluster. */
export function requireSameCluster(cluster: Cluster): void {
  if (!isGone(cluster)) return;
  const message = `the cluster in ${cluster.layout.directory} was moved, removed or replaced`;
  throw new OmnikvError('OMNIKV_NOT_A_CLUSTER', message);
}

function isGone({ layout, fileSystem, clusterId }: Cluster): boolean {
  const path = layout.clusterFile;
  const differs = () =>
    fileSystem.status(path) === undefined ||
    // No command could find the process once its record has gone with the directory.
    fileSystem.status(dirname(layout.runDirectory)) === undefined ||
    readClusterConfig({ fileSystem, path }).clusterId !== clusterId;
  // A file that cannot be read right now says nothing about the cluster.
  return attempt(differs) === true;
}
