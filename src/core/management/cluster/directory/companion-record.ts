/** The file in `run/` that ties a companion to its cluster directory, and through which commands find it. */

import type * as z from 'zod/mini';

import { OmnikvError } from '../../../base/errors.js';
import { isObject, parseJson } from '../../../base/json.js';
import { readClusterConfig } from '../../../io/config/cluster-config.js';
import { readIfThere, writeFileAtomically } from './cluster-files.js';
import type { Cluster } from './find-cluster.js';

export type PlacedCluster = Pick<Cluster, 'layout' | 'fileSystem'>;

export function writeRecord(
  { layout, fileSystem }: PlacedCluster,
  path: string,
  record: object,
): void {
  const text = `${JSON.stringify({ ...record, place: layout.identity }, null, 2)}\n`;
  writeFileAtomically(fileSystem, path, text);
}

/** Returns undefined if the file is missing, damaged, or was copied from another directory. */
export function readRecord<Found>(
  { layout, fileSystem }: PlacedCluster,
  path: string,
  schema: z.ZodMiniType<Found>,
): Found | undefined {
  const file = readIfThere(fileSystem, path, parseJson);
  return isObject(file) && file.place === layout.identity ? schema.safeParse(file).data : undefined;
}

/** Throws `OMNIKV_NOT_A_CLUSTER` once the directory no longer holds this cluster. */
export function requireSameCluster(cluster: Cluster): void {
  if (!isGone(cluster)) return;
  const message = `the cluster in ${cluster.layout.directory} was moved, removed or replaced`;
  throw new OmnikvError('OMNIKV_NOT_A_CLUSTER', message);
}

function isGone({ layout, fileSystem, clusterId }: Cluster): boolean {
  const path = layout.clusterFile;
  try {
    if (fileSystem.status(path) === undefined) return true;
    return readClusterConfig({ fileSystem, path }).clusterId !== clusterId;
  } catch {
    // A file that cannot be read right now says nothing about the cluster.
    return false;
  }
}
