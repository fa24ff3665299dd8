import { existsSync } from 'node:fs';

import { readIfThere } from './cluster-files.ts';
import type { Cluster } from './cluster-handle.ts';

/** Returns the node that an unfinished `member replace` has created to take over the ports of `old`. */
export function portTakerOf(
  { fileSystem, layout, pids }: Cluster,
  old: number,
): number | undefined {
  const parse = (bytes: Uint8Array): number => Number(new TextDecoder().decode(bytes));
  return pids.findLast((pid) => {
    const path = layout.replacesFile(pid);
    // Unlike a read, this check does not throw for the broken disk of a node that is to be replaced.
    return existsSync(path) && readIfThere(fileSystem, path, parse) === old;
  });
}
