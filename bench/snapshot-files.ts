/** Reads from a local cluster's directory which snapshots its nodes have, or are still writing. */

import { readdir } from 'node:fs/promises';
import { join } from 'node:path';

export async function snapshotFiles(directory: string): Promise<readonly string[]> {
  const paths: string[] = [];
  for (const node of await readdir(join(directory, 'data'))) {
    const folder = join(directory, 'data', node, 'snap');
    for (const name of await readdir(folder).catch(() => [])) paths.push(join(folder, name));
  }
  return paths;
}

export async function isWritingSnapshot(directory: string): Promise<boolean> {
  return (await snapshotFiles(directory)).some((path) => path.endsWith('.tmp'));
}
