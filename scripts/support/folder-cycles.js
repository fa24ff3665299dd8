import { dirname } from 'node:path';

/**
 * Finds the pairs of folders under src/ that import each other, in dependency-cruiser's list of
 * modules. For each pair it returns the imports of the rarer direction, as the ones to remove.
 */
export function folderCycles(modules) {
  const importsByFolders = new Map();
  for (const { source, dependencies } of modules) {
    for (const { resolved } of dependencies) {
      if (!resolved.startsWith('src/') || dirname(source) === dirname(resolved)) continue;
      const key = `${dirname(source)}\n${dirname(resolved)}`;
      importsByFolders.set(key, [...(importsByFolders.get(key) ?? []), `${source} → ${resolved}`]);
    }
  }
  return [...importsByFolders].flatMap(([key, imports]) => {
    const [from, to] = key.split('\n');
    const back = importsByFolders.get(`${to}\n${from}`) ?? [];
    const isRarer = imports.length < back.length || (imports.length === back.length && from < to);
    return isRarer ? [{ from, to, imports }] : [];
  });
}
