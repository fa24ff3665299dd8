/**
 * `run/sockets`: names the directory of a cluster's sockets, if they cannot lie in `run/` (N2).
 *
 *     /tmp/omnikv-0f3a…   the directory
 *     65024:10085149      device and inode of the cluster directory that it belongs to
 *
 * The second line reveals a copy, whose commands would otherwise talk to the nodes of the original.
 * A moved cluster keeps it. Files of earlier versions have one line.
 */

import type { FileSystem } from '../platform/ports/index.js';

export interface SocketPointer {
  readonly directory: string;
  /** `dev:inode`; undefined if the file does not say. */
  readonly owner: string | undefined;
}

/** Undefined if there is no such file, or if it cannot be read. */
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
