/** Advice for data directories on which no node may start, but which `restore --from` can read. */

import { advice, omnikv, type Action, type Advice } from './actions.ts';

/** Replaces the cluster by a new one of `nodeCount` nodes, with the newest data among `paths`. */
export function restoreInPlace(paths: readonly string[], nodeCount: number): Action {
  const sources = paths.flatMap((path) => ['--from', path]);
  return omnikv`restore ${sources} --nodes ${nodeCount} --keep-users --force`;
}

/** For a log that is valid, but shorter than the note in its LOCK file says (D50). */
export function restoreShortLog(path: string, nodeCount: number): Advice {
  return advice`If no other node and no backup has the data, this log can still become a new cluster, without the writes at its missing end. Copy ${path} to a new directory COPY, delete COPY/LOCK, and run ${restoreInPlace(['COPY'], nodeCount)}`;
}
