/** Deletes the files that no state since a given time needs. */

import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { withIo } from '../../io/storage/format/storage-errors.js';
import { readCatalog } from './catalog.js';
import { checkSnapshot } from './check-files.js';
import { parseName, pathOf } from './format.js';

/**
 * Keeps `keepMs` before the end of the archive, or before `nowMs` if that is earlier. Neither a
 * dead cluster nor one wrong clock can therefore empty it. Nothing is deleted unless the snapshot that
 * becomes the oldest is intact (Y5); the result then says what is wrong with it.
 */
export async function prune(
  directory: string,
  { keepMs, nowMs }: { readonly keepMs: number; readonly nowMs: number },
): Promise<string | undefined> {
  const { snapshots, segments, ranges } = readCatalog(directory);
  const sinceMs = Math.min(nowMs, ranges.at(-1)?.toMs ?? 0) - keepMs;
  const range = ranges.find(({ toMs }) => toMs >= sinceMs);
  if (range === undefined) return undefined;
  const base = snapshots.findLast(({ idx, timeMs }) => idx <= range.toIdx && timeMs < sinceMs);
  const baseIdx = Math.max(range.fromIdx, base?.idx ?? 0);
  const logs = segments.filter(({ endIdx }, at) => {
    const next = segments[at + 1];
    // The writer holds the last file open, and the one before a gap says where its range ends.
    return next !== undefined && (endIdx < baseIdx || next.firstIdx === baseIdx);
  });
  const paths = [
    // An end file without its log file would report a loss.
    ...logs.flatMap(({ firstIdx }) => [
      pathOf(directory, 'end', firstIdx),
      pathOf(directory, 'log', firstIdx),
    ]),
    ...snapshotsBelow(directory, baseIdx),
  ];
  if (paths.length === 0) return undefined;
  const problem = await checkSnapshot(directory, baseIdx);
  if (problem !== undefined) return problem;
  for (const path of paths) withIo(path, 'removing', () => rmSync(path, { force: true }));
  return undefined;
}

/** Includes the damaged ones, which the catalog leaves out. */
function snapshotsBelow(directory: string, idx: number): string[] {
  return withIo(directory, 'listing', () => readdirSync(directory)).flatMap((name) => {
    const file = parseName(name);
    return file?.kind === 'snapshot' && file.idx < idx ? join(directory, name) : [];
  });
}
