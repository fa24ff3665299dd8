/** Compares the log of a surviving node with the latest range of an archive (Y17). */

import { crc32 } from '../../../../core/base/codec/checksum.ts';
import { compareSurvivor, type Comparison, type SurvivorLog } from '../model/compare-survivor.ts';
import { latestPlace } from '../model/plan-restore.ts';
import type { Task } from '../model/ports.ts';
import type { Catalog } from './catalog.ts';
import { readEntries } from './read-entries.ts';

/**
 * Reads only the entries that the node has too. Without `end`, which must be that of the last range,
 * it throws unless the latest state can be restored.
 */
export function* compareLog(
  catalog: Catalog,
  log: SurvivorLog,
  end = latestPlace(catalog.contents),
): Task<Comparison> {
  const { history, idx: archivedIdx } = end;
  const fromIdx = Math.max(catalog.contents.ranges.at(-1)!.fromIdx, log.fromIdx);
  const toIdx = Math.min(archivedIdx, log.fromIdx + log.checksums.length);
  const checksums: number[] = [];
  yield* readEntries(catalog, { history, idx: fromIdx }, toIdx, (entry) => {
    checksums.push(crc32(entry));
  });
  return compareSurvivor(log, { fromIdx, checksums }, archivedIdx);
}
