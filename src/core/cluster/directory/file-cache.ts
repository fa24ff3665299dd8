/**
 * What was made of a file, until the file changes: whoever looks at a cluster ten times a second should
 * not parse its configuration ten times a second.
 *
 * It is kept for as long as the `Cluster` that it was read for, and forgotten with it. What throws is not
 * kept, and neither is anything if the file system does not say when a file was changed.
 */

import type { NodeConfig } from '../../config/node-config.js';
import type { Cluster } from './find-cluster.js';

interface Kept {
  readonly stamp: string;
  readonly content: unknown;
}

const keptOf = new WeakMap<Cluster, Map<string, Kept>>();

/** `make` reads this file and nothing else. One file is made into one thing. */
export function untilChanged<Content>(
  cluster: Cluster,
  path: string,
  make: () => Content,
): Content {
  const status = cluster.fileSystem.status(path);
  if (status?.changedAt === undefined) return make();
  const stamp = `${status.identity} ${status.sizeBytes} ${status.changedAt}`;
  const files = keptOf.get(cluster) ?? new Map<string, Kept>();
  keptOf.set(cluster, files);
  const kept = files.get(path);
  if (kept?.stamp === stamp) return kept.content as Content;
  const content = make();
  files.set(path, { stamp, content });
  return content;
}

/** Throws as `loadNodeConfig` does. Loads the TOML parser and zod. */
export async function nodeConfigOf(
  cluster: Cluster,
  pid: number,
): Promise<Pick<NodeConfig, 'omniPaxos' | 'digest'>> {
  const { fileSystem, layout } = cluster;
  const { loadNodeConfig } = await import('../../config/node-config.js');
  return untilChanged(cluster, layout.nodeConfigFile(pid), () => {
    return loadNodeConfig({ fileSystem, layout, pid });
  });
}
