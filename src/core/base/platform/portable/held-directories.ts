/**
 * Finds the processes that hold the given data directories, from their guards: the socket
 * files with which a process locks a directory (D36).
 */

import type { HeldDirectories } from '../ports/held-directories.ts';
import { nodeFileSystem } from '../node/node-file-system.ts';
import type { NamedDirectoryGuard } from './directory-guard.ts';

export async function readNamedGuards(
  guard: NamedDirectoryGuard,
  paths: readonly string[],
): Promise<HeldDirectories> {
  const holders = new Map<string, readonly number[]>();
  for (const path of paths) {
    const status = nodeFileSystem.status(path);
    if (status?.kind !== 'directory') continue;
    const owners = await guard.holders(status.identity, path);
    if (owners.length > 0) {
      holders.set(
        status.identity,
        owners.map(({ osPid }) => osPid),
      );
    }
  }
  return {
    isEmpty: holders.size === 0,
    heldBy: (osPid) => [...holders].filter(([, of]) => of.includes(osPid)).map(([held]) => held),
    isHeld: (identity) => holders.has(identity),
  };
}
