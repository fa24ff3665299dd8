/**
 * A project whose package would publish `data/` or `tls/` has its cluster in `.omnikv/`, and the project's
 * path then names that cluster.
 *
 * Only a folder with the marker counts. A user may have given the same name to another cluster, as in
 * `--dir ~/.omnikv`, and that one must not become the cluster of every directory in the home.
 */

import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';

const NESTED = '.omnikv';

export function nestedIn(project: string): string {
  return join(project, NESTED);
}

/** The marker is the first file of the folder and its last, so an interrupted command is found too. */
export function markerOf(nested: string): string {
  return join(nested, 'project');
}

export function isNested(directory: string): boolean {
  return basename(directory) === NESTED && existsSync(markerOf(directory));
}

/** Returns the cluster directory that `path` names, which need not hold a cluster. */
export function homeOf(path: string): string {
  const nested = nestedIn(path);
  if (!isNested(nested)) return path;
  const hasCluster = (directory: string) => existsSync(join(directory, 'config', 'cluster.toml'));
  return hasCluster(path) && !hasCluster(nested) ? path : nested;
}
