/**
 * `run/sockets` names the directory of a cluster's sockets if `run/` cannot hold them (N2). The
 * file has two lines, for example:
 *
 *     /tmp/omnikv-0f3a…   the directory
 *     65024:10085149      device and inode of the cluster directory that it belongs to
 *
 * The second line reveals a copied cluster directory, whose commands would otherwise talk to the
 * nodes of the original. It stays valid when the cluster is moved. Files of older versions have
 * only the first line.
 */

import type { FileSystem } from '../base/platform/ports/index.ts';

export interface SocketPointer {
  readonly directory: string;
  /** The `dev:inode` of the cluster directory; undefined in files of older versions. */
  readonly owner: string | undefined;
}

/** Returns undefined if the file is missing or does not name an absolute path. */
export function readSocketPointer(options: {
  readonly fileSystem: FileSystem;
  readonly path: string;
}): SocketPointer | undefined {
  const { fileSystem, path } = options;
  if (fileSystem.status(path) === undefined) return undefined;
  const [directory = '', owner = ''] = new TextDecoder()
    .decode(fileSystem.readFile(path))
    .split('\n');
  if (!directory.startsWith('/')) return undefined;
  return { directory, owner: owner === '' ? undefined : owner };
}

export function encodeSocketPointer({ directory, owner }: SocketPointer): Uint8Array {
  return new TextEncoder().encode(`${directory}\n${owner === undefined ? '' : `${owner}\n`}`);
}
