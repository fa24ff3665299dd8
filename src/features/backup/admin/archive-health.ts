/** What the nodes know about the cluster's archives. They never affect the health of the cluster. */

import { ARCHIVE_WARNING_MS } from '../../../core/base/limits.ts';
import { splitRemedies } from '../archive/model/remedies.ts';
import { formatBytes, formatDuration, printable } from '../../../core/base/text.ts';
import type { ArchiveStatus, ReportedArchive } from '../../../core/store/wire/node-status.ts';
import type { ClusterStatus } from '../../../core/admin/status/cluster-status.ts';
import { archiveOf } from '../../../core/admin/status/companion-reports.ts';

export interface ArchiveProblem {
  readonly kind: 'missing' | 'unknown' | 'behind' | 'failing';
  readonly text: string;
}

/** Returns what is wrong with the archive in a few words, or undefined if nothing is. */
export function archiveProblemOf(archive: ArchiveStatus): ArchiveProblem | undefined {
  const { isInherited, ageMs, reportAgeMs, error, archives = [] } = archive;
  if (isInherited)
    return { kind: 'missing', text: 'the cluster has had no archive since it was restored' };
  if (archive.isStale) return { kind: 'unknown', text: describeStale(archive) };
  if (reportAgeMs === null) return { kind: 'missing', text: 'the archiver has not reported yet' };
  const isOneOfSeveral = archives.length > 1;
  const subject = isOneOfSeveral ? `the archive ${nameOf(archives[0]!, archives)}` : 'the archive';
  if (ageMs !== null && ageMs >= ARCHIVE_WARNING_MS)
    return { kind: 'behind', text: `${subject} is ${formatDuration(ageMs)} behind` };
  if (error !== null) return { kind: 'failing', text: `${subject} has a problem` };
  // An archiver that stopped before its archive was restorable has reported no age.
  const hasStopped = (isOneOfSeveral ? archives : [archive]).some(isSilent);
  return hasStopped ? { kind: 'missing', text: 'an archiver has stopped reporting' } : undefined;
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
  const { archives = [], keptBytes } = archive;
  const kept =
    keptBytes > 0 &&
    `${formatBytes(keptBytes)} of log kept for ${archives.length > 1 ? 'them' : 'it'}`;
  if (archives.length <= 1)
    return linesOf('archive', [...factsOf(archive), kept], errorOf(archive));
  const each = archives.flatMap((one) => {
    return linesOf(`archive ${nameOf(one, archives)}`, factsOf(one), errorOf(one));
  });
  return [...each, ...linesOf('archives', [kept])];
}

/** Returns the errors that the archivers have reported, as `archiveLines` has them. */
export function archiveErrors(status: Pick<ClusterStatus, 'nodes'>): string[] {
  const archive = archiveOf(status);
  if (archive === undefined || (archive.isStale && !archive.isInherited)) return [];
  const { archives = [] } = archive;
  if (archives.length <= 1) return linesOf('archive', [errorOf(archive)]);
  return archives.flatMap((one) => linesOf(`archive ${nameOf(one, archives)}`, [errorOf(one)]));
}

/** Returns the remedies that the archivers have reported with their errors. */
export function archiveRemedies(archive: ArchiveStatus): string[] {
  const errors = [archive, ...(archive.archives ?? [])].flatMap(({ error }) => error ?? []);
  return [...new Set(errors.flatMap((error) => splitRemedies(error).remedies))];
}

function errorOf({ error }: ArchiveStatus | ReportedArchive): Text {
  return error && splitRemedies(error).message;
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

export function isSilent({ reportAgeMs }: ArchiveStatus | ReportedArchive): boolean {
  return (reportAgeMs ?? Infinity) >= ARCHIVE_WARNING_MS;
}
