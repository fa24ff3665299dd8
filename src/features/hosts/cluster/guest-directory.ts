/**
 * A guest directory is a cluster directory without nodes. It holds what a client on another host
 * needs: `config/cluster.toml` with the seed addresses, and the credentials in `tls/client.pem`.
 */

import { dirname } from 'node:path';

import { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import { renderGuestFile } from '../../../core/config/templates.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { nodeFileSystem as fileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import {
  ensureDirectory,
  reading,
  removeIfThere,
  writeFileAtomically,
} from '../../../core/cluster/directory/cluster-files.ts';

export interface GuestDirectoryOptions {
  readonly directory: string;
  readonly clusterId: string;
  /** The addresses of the members, as `HOST:PORT`. */
  readonly seeds: readonly string[];
  /** The client's certificate and key and the cluster's authority, in PEM format. */
  readonly credentials: string;
}

/**
 * Writes a guest directory, and returns the paths of its two files. `config/cluster.toml` is
 * written last, so an interrupted call can be repeated. Throws `OMNIKV_CLUSTER_EXISTS` or
 * `OMNIKV_IO`.
 */
export function writeGuestDirectory(options: GuestDirectoryOptions): readonly string[] {
  const { directory, clusterId, seeds, credentials } = options;
  requireNoClusterIn(directory);
  const layout = new ClusterLayout({ directory, fileSystem });
  const files = [
    [layout.clientCredentialsFile, credentials],
    [layout.clusterFile, renderGuestFile({ fileSystem, clusterId, seeds })],
  ] as const;
  removeIfThere(fileSystem, layout.knownMembersFile);
  for (const [path, text] of files) {
    ensureDirectory(fileSystem, dirname(path));
    writeFileAtomically(fileSystem, path, text);
  }
  return files.map(([path]) => path);
}

function requireNoClusterIn(directory: string): void {
  const { clusterFile } = new ClusterLayout({ directory, fileSystem });
  if (reading(clusterFile, () => fileSystem.status(clusterFile)) === undefined) return;
  throw new OmnikvError('OMNIKV_CLUSTER_EXISTS', `${directory} already belongs to a cluster`, {
    suggestions: ['name another directory with --dir'],
  });
}
