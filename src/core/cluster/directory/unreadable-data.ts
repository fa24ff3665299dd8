import { OmnikvError } from '../../base/errors.ts';
import { isShortage } from '../../base/system-error.ts';
import { listIfThere, reading } from './cluster-files.ts';
import type { Cluster } from './cluster-handle.ts';

/**
 * Returns the error if a node's data directory exists but cannot be read, as on a failed disk. Such a
 * node cannot start, and its process cannot be identified, but the other nodes are not affected.
 */
export function unreadableData(
  { fileSystem, layout }: Cluster,
  pid: number,
): OmnikvError | undefined {
  const path = layout.nodeDataDirectory(pid);
  try {
    listIfThere(fileSystem, path);
    reading(path, () => fileSystem.status(`${path}/IDENTITY`));
    return undefined;
  } catch (error) {
    if (!(error instanceof OmnikvError) || isShortage(error)) throw error;
    return error;
  }
}
