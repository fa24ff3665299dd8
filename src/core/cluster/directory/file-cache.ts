/**
 * Caches the parsed content of a file until the file changes, so that polling a cluster does not
 * parse its configuration every time.
 *
 * The cache lives as long as its `Cluster` object. Errors are not cached, and nothing is cached if
 * the file system reports no change time.
 */

import type { NodeConfig } from '../../config/node-config.ts';
import type { Cluster } from './cluster-handle.ts';

interface CacheEntry {
  readonly fileVersion: string;
  readonly content: unknown;
}

const caches = new WeakMap<Cluster, Map<string, CacheEntry>>();

/**
 * Returns the cached result of `make`. `make` must read only `path`, and all callers must parse a
 * given path in the same way.
 */
export function untilChanged<Content>(
  cluster: Cluster,
  path: string,
  make: () => Content,
): Content {
  const status = cluster.fileSystem.status(path);
  if (status?.changedAt === undefined) return make();
  const fileVersion = `${status.identity} ${status.sizeBytes} ${status.changedAt}`;
  const files = caches.getOrInsertComputed(cluster, () => new Map());
  const kept = files.get(path);
  if (kept?.fileVersion === fileVersion) return kept.content as Content;
  const content = make();
  files.set(path, { fileVersion, content });
  return content;
}

/** Throws as `loadNodeConfig` does. Loads the TOML parser and zod. */
export async function nodeConfigOf(
  cluster: Cluster,
  pid: number,
): Promise<Pick<NodeConfig, 'omniPaxos' | 'digest' | 'zone' | 'network' | 'http'>> {
  const { loadNodeConfig } = await import('../../config/node-config.ts');
  return untilChanged(cluster, cluster.layout.nodeConfigFile(pid), () =>
    loadNodeConfig({ ...cluster, pid }),
  );
}
