/** Reads the files of an archive in full, to find damage before a restore needs them. */

import { nextTurn } from '../backup/ended.js';
import { readSnapshot } from '../backup/read-snapshot.js';
import { errorIdOf, reasonOf } from '../../base/errors.js';
import { nodeFileSystem } from '../../io/platform/node/node-file-system.js';
import { lostFiles, type Catalog } from './catalog.js';
import { pathOf } from './format.js';
import { describeStop, scanLog } from './read-log.js';

/** Names the files that the catalog shows to be missing. */
export function missingFiles(catalog: Catalog): string[] {
  const absent = catalog.segments
    .filter(({ sizeBytes }) => sizeBytes === undefined)
    .map(({ firstIdx }) => `${pathOf(catalog.directory, 'log', firstIdx)} is missing`);
  return [...absent, ...lostFiles(catalog)];
}

/** Returns a sentence about each missing or damaged file, including those that no restore needs. */
export async function checkArchive(catalog: Catalog): Promise<string[]> {
  return [...new Set([...catalog.damage, ...(await checkFiles(catalog, 0))])];
}

/** Returns a sentence about each missing or damaged file from the snapshot at `fromIdx` on. */
export async function checkFiles(catalog: Catalog, fromIdx: number): Promise<string[]> {
  const { directory, clusterId, snapshots, segments } = catalog;
  const problems = lostFiles(catalog, fromIdx);
  for (const { idx } of snapshots) {
    const problem = idx < fromIdx ? undefined : await checkSnapshot(directory, idx);
    if (problem !== undefined) problems.push(problem);
  }
  for (const { firstIdx, endIdx } of segments) {
    if (endIdx <= fromIdx) continue;
    const name = { directory, clusterId, firstIdx };
    const scan = scanLog(name);
    if (scan.endIdx < endIdx) problems.push(describeStop(name, scan.stop));
    await nextTurn();
  }
  return problems;
}

export async function checkSnapshot(directory: string, idx: number): Promise<string | undefined> {
  const parts = readSnapshot(nodeFileSystem, pathOf(directory, 'snapshot', idx));
  try {
    while (parts.next().done !== true) await nextTurn();
    return undefined;
  } catch (error) {
    if (errorIdOf(error) !== 'OMNIKV_CORRUPT_DATA') throw error;
    return reasonOf(error);
  }
}
