/** Redis loads the files in its directory, so a user may expect a new cluster to have their keys. */

import { join } from 'node:path';

import { advice, omnikv, renderAdvice, type Advice } from '../../../core/base/advice/index.ts';
import type { Logger } from '../../../core/base/platform/ports/index.ts';
import { namesIn } from '../../../core/cluster/directory/cluster-files.ts';

/**
 * Says how to import the Redis files beside a new cluster, or returns undefined if there are none.
 * It checks `directory`, its `data/`, and the other places.
 */
export function redisFilesNote(directory: string, ...otherPlaces: string[]): Advice | undefined {
  for (const place of [directory, join(directory, 'data'), ...otherPlaces]) {
    const names = namesIn(place);
    // An append-only log is newer than a dump in the same directory.
    const log = names.find((name) => /^appendonlydir$|\.aof(?:\.manifest)?$/.test(name));
    const name =
      log ??
      names.find((each) => each === 'dump.rdb') ??
      names.find((each) => each.endsWith('.rdb'));
    if (name === undefined) continue;
    const path = join(place, name);
    const fact = `the new cluster is empty: omnikv does not load Redis's ${path}`;
    return log === undefined
      ? advice`${fact}. To copy its keys while the cluster runs: ${omnikv`import ${path} --dir ${directory}`}`
      : advice`${fact}. To copy its keys, start redis-server --appendonly yes on a copy of it, and run: ${omnikv`import redis://HOST:PORT --dir ${directory}`}`;
  }
  return undefined;
}

/** Gives the same note to the operator of a service. */
export function logRedisFiles(directory: string, logger: Pick<Logger, 'warn'>): void {
  const note = redisFilesNote(directory);
  if (note !== undefined) logger.warn('redis-files-not-loaded', { note: renderAdvice(note) });
}
