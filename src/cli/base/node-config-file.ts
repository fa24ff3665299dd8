/** Reads a node's configuration. The import is lazy because it loads the TOML parser and zod. */

import type { Cluster } from '../../core/cluster/index.ts';
import type { NodeConfig } from '../../core/config/node-config.ts';
import { OmnikvError } from '../../core/base/errors.ts';

export async function readNodeConfig(cluster: Cluster, pid: number): Promise<NodeConfig> {
  const { loadNodeConfig } = await import('../../core/config/node-config.ts');
  return loadNodeConfig({ ...cluster, pid });
}

/** Returns the path of a node's log file, or the default path if its configuration is invalid. */
export async function loggerFileOf(cluster: Cluster, pid: number): Promise<string> {
  try {
    const config = await readNodeConfig(cluster, pid);
    return config.loggerFile;
  } catch (error) {
    if (error instanceof OmnikvError) return cluster.layout.defaultLogFile(pid);
    throw error;
  }
}
