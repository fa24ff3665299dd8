/** What the nodes know about the cluster's archives. They never affect the health of the cluster. */

import { ARCHIVE_WARNING_MS } from '../../../base/limits.js';
import { formatBytes, formatDuration, printable } from '../../../base/text.js';
import { summarizeArchives } from '../../../logic/wire/archive-summary.js';
import type { ArchiveStatus, ReportedArchive } from '../../../logic/wire/node-status.js';
import type { ClusterStatus } from './cluster-status.js';
import { isStale } from './staleness.js';

/**
 * The node that has applied the most knows whether there is an archive, and the node with the latest
 * report of an archive knows its health. Returns undefined if there is none.
 */
export function archiveOf({ nodes }: Pick<ClusterStatus, 'nodes'>): ArchiveStatus | undefined {
  const known = nodes
    .flatMap(({ status }) => (status?.archive === undefined ? [] : [status]))
    .sort((a, b) => b.appliedIdx - a.appliedIdx);
  if (!known[0]?.archive) return undefined;
  const views = known
    .flatMap(({ archive }) => archive ?? [])
    .sort((a, b) => silenceOf(a) - silenceOf(b));
  // A node that no archiver reaches may still list archives that have been renamed since.
  const informed = views.filter(
    (view) => silenceOf(view) - silenceOf(views[0]!) < ARCHIVE_WARNING_MS,
  );
  const reports = informed
    .flatMap(({ archives = [] }) => archives)
    .sort((a, b) => b.reportAgeMs - a.reportAgeMs);
  const latest = [...new Map(reports.map((report) => [report.id, report])).values()];
  const archive = latest.length === 0 ? views[0]! : { ...views[0]!, ...summarizeArchives(latest) };
  return isStale({ nodes }) ? { ...archive, isStale: true } : archive;
}

/** How long ago a node last heard from any archiver. */
function silenceOf({ reportAgeMs, archives = [] }: ArchiveStatus): number {
  return Math.min(reportAgeMs ?? Number.MAX_VALUE, ...archives.map((each) => each.reportAgeMs));
}

/** Returns what is wrong with the archive in a few words, or undefined if nothing is. */
export function archiveWarning(archive: ArchiveStatus): string | undefined {
  const { isInherited, ageMs, reportAgeMs, error } = archive;
  if (isInherited) return 'the cluster has had no archive since it was restored';
  if (archive.isStale) return describeStale(archive);
  if (reportAgeMs === null) return 'the archiver has not reported yet';
  const { archives = [] } = archive;
  const isOneOfSeveral = archives.length > 1;
  const subject = isOneOfSeveral ? `the archive ${nameOf(archives[0]!, archives)}` : 'the archive';
  if (ageMs !== null && ageMs >= ARCHIVE_WARNING_MS)
    return `${subject} is ${formatDuration(ageMs)} behind`;
  return error === null ? undefined : `${subject} has a problem`;
}

function nameOf({ id, location }: ReportedArchive, all: readonly ReportedArchive[]): string {
  if (location === undefined) return `"${id}"`;
  const isShared = all.some((other) => other.id !== id && other.location?.path === location.path);
  return printable(isShared ? `${location.path} (${id}, from ${location.host})` : location.path);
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
  const { archives = [], keptBytes, assertionFailureCount: failureCount = 0 } = archive;
  const shared = [
    failureCount > 0 &&
      `stopped ${failureCount === 1 ? 'once' : `${failureCount} times`} by a failed internal check`,
    keptBytes > 0 &&
      `${formatBytes(keptBytes)} of log kept for ${archives.length > 1 ? 'them' : 'it'}`,
  ];
  if (archives.length <= 1) {
    const advice =
      'no archiver reports. Start one with omnikv backup ARCHIVE --follow, or give the archive up with omnikv backup --no-archive';
    return linesOf(
      'archive',
      [...factsOf(archive), ...shared],
      archive.error,
      isSilent(archive) && advice,
    );
  }
  const each = archives.flatMap((one) => {
    const advice = `its archiver does not report. Start it again, or give this archive up with omnikv backup ${one.id} --no-archive`;
    return linesOf(
      `archive ${nameOf(one, archives)}`,
      factsOf(one),
      one.error,
      isSilent(one) && advice,
    );
  });
  return [...each, ...linesOf('archives', shared)];
}

type Text = string | false | null;

function linesOf(label: string, facts: readonly Text[], ...others: Text[]): string[] {
  const lines = [facts.filter(Boolean).join(', '), ...others];
  return lines.filter(Boolean).map((line) => `${label}: ${line}`);
}

function factsOf({ ageMs, windowStartMs, gapCount }: ArchiveStatus | ReportedArchive): Text[] {
  const start = windowStartMs === null ? null : new Date(windowStartMs).toJSON();
  return [
    ageMs !== null && `had every write ${formatDuration(ageMs)} ago`,
    start !== null && `restores from ${start}`,
    gapCount !== null && `${gapCount || 'no'} ${gapCount === 1 ? 'gap' : 'gaps'}`,
  ];
}

function isSilent({ reportAgeMs }: ArchiveStatus | ReportedArchive): boolean {
  return (reportAgeMs ?? Infinity) >= ARCHIVE_WARNING_MS;
}
