/** What the nodes know about the cluster's archive. It never affects the health of the cluster. */

import { ARCHIVE_WARNING_MS } from '../../../base/limits.js';
import { formatBytes, formatDuration } from '../../../base/text.js';
import type { ArchiveStatus } from '../../../logic/wire/node-status.js';
import type { ClusterStatus } from './cluster-status.js';
import { isStale } from './staleness.js';

/**
 * The node that has applied the most knows whether there is an archive, and the node with the latest
 * report knows its health. Returns undefined if there is none.
 */
export function archiveOf({ nodes }: Pick<ClusterStatus, 'nodes'>): ArchiveStatus | undefined {
  const known = nodes
    .flatMap(({ status }) => (status?.archive === undefined ? [] : [status]))
    .sort((a, b) => b.appliedIdx - a.appliedIdx);
  if (!known[0]?.archive) return undefined;
  const ageOf = ({ reportAgeMs }: ArchiveStatus): number => reportAgeMs ?? Number.MAX_VALUE;
  const [latest] = known
    .flatMap(({ archive }) => archive ?? [])
    .sort((a, b) => ageOf(a) - ageOf(b));
  return isStale({ nodes }) ? { ...latest!, isStale: true } : latest;
}

/** Returns what is wrong with the archive in a few words, or undefined if nothing is. */
export function archiveWarning(archive: ArchiveStatus): string | undefined {
  const { isInherited, ageMs, reportAgeMs, error } = archive;
  if (isInherited) return 'the cluster has had no archive since it was restored';
  if (archive.isStale) return describeStale(archive);
  if (reportAgeMs === null) return 'the archiver has not reported yet';
  if (ageMs !== null && ageMs >= ARCHIVE_WARNING_MS)
    return `the archive is ${formatDuration(ageMs)} behind`;
  return error === null ? undefined : 'the archive has a problem';
}

function describeStale({ reportAgeMs }: ArchiveStatus): string {
  const last =
    reportAgeMs === null ? '' : `; its last report came ${formatDuration(reportAgeMs)} ago`;
  return `without a quorum, the state of the archive is unknown, and it may have later writes${last}`;
}

/** Returns the lines of `status` about the archive. */
export function archiveLines(status: Pick<ClusterStatus, 'nodes'>): string[] {
  const archive = archiveOf(status);
  if (archive === undefined) return [];
  if (archive.isStale && !archive.isInherited) return [`archive: ${describeStale(archive)}`];
  const { ageMs, reportAgeMs, windowStartMs, gapCount, error, keptBytes } = archive;
  const failureCount = archive.assertionFailureCount ?? 0;
  const start = windowStartMs === null ? null : new Date(windowStartMs).toJSON();
  const facts = [
    ageMs !== null && `had every write ${formatDuration(ageMs)} ago`,
    start !== null && `restores from ${start}`,
    gapCount !== null && `${gapCount || 'no'} ${gapCount === 1 ? 'gap' : 'gaps'}`,
    failureCount > 0 &&
      `stopped ${failureCount === 1 ? 'once' : `${failureCount} times`} by a failed internal check`,
    keptBytes > 0 && `${formatBytes(keptBytes)} of log kept for it`,
  ];
  const isSilent = (reportAgeMs ?? Infinity) >= ARCHIVE_WARNING_MS;
  const lines = [
    facts.filter(Boolean).join(', '),
    error,
    isSilent &&
      'no archiver reports. Start one with omnikv backup ARCHIVE --follow, or give the archive up with omnikv backup --no-archive',
  ];
  return lines.filter(Boolean).map((line) => `archive: ${line}`);
}
