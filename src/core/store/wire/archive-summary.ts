/** Sums up several archives so that a healthy one never hides another (Y38). */

import { ARCHIVE_WARNING_MS } from '../../base/limits.ts';
import type { ReportedArchive } from './node-status.ts';

/** An archive that has never been complete counts as behind since its archiver fell silent. */
export function lagOf({ ageMs, reportAgeMs }: ReportedArchive): number {
  return ageMs ?? reportAgeMs;
}

export function worstFirst(archives: readonly ReportedArchive[]): ReportedArchive[] {
  const severityOf = (archive: ReportedArchive): number =>
    lagOf(archive) >= ARCHIVE_WARNING_MS ? 2 : Number(archive.error !== null);
  return archives.toSorted((a, b) => severityOf(b) - severityOf(a) || lagOf(b) - lagOf(a));
}

/** Returns the fields of an `ArchiveStatus` that come from reports. */
export function summarizeArchives(reported: readonly ReportedArchive[]) {
  const archives = worstFirst(reported);
  const worst = archives.at(0);
  const gapCounts = archives.flatMap(({ gapCount }) => gapCount ?? []);
  return {
    ageMs: archives.some(({ ageMs }) => ageMs !== null) ? Math.max(...archives.map(lagOf)) : null,
    reportAgeMs: worst?.reportAgeMs ?? null,
    windowStartMs: worst?.windowStartMs ?? null,
    // The alert watches for an increase, which the highest count alone could hide.
    gapCount: gapCounts.length === 0 ? null : gapCounts.reduce((sum, count) => sum + count),
    error: worst?.error ?? null,
    isArchiverOlder: worst === undefined || archives.some((each) => each.isArchiverOlder),
    location: worst?.location,
    archives,
  };
}
