/**
 * What `status` and the dashboard always say about the backup and a recent flush. These are notes, and
 * never affect the health of the cluster. This module is pure.
 */

import { advice, omnikv, type Advice } from '../../../core/base/advice/index.ts';
import { formatDuration, printableLine } from '../../../core/base/text.ts';
import type { UndoableFlush } from '../../../core/store/wire/node-status.ts';
import type { LocalArchiver } from '../../../core/admin/nodes/managed-cluster.ts';
import { archiveOf } from '../../../core/admin/status/companion-reports.ts';
import type { ClusterStatus } from '../../../core/admin/status/cluster-status.ts';

/** What is not known is null. */
interface BackupPlace {
  readonly location: string | null;
  readonly host: string | null;
  readonly sharesDisk: boolean | null;
}

export interface BackupOverview {
  /** The best kind of backup that has been reported. Without a leader, the nodes may not know of one. */
  readonly kind: 'archive' | 'file' | 'none' | 'unknown';
  /** The archives that have a state to restore. */
  readonly archives: readonly BackupPlace[];
  readonly fileAgeMs: number | null;
  readonly archiver: Omit<LocalArchiver, 'remedies'> | null;
}

export function backupOf(status: ClusterStatus): BackupOverview {
  const archive = archiveOf(status);
  const unnamed = archive ? [{ ...archive, sharesDisk: undefined }] : [];
  const reported = (archive?.archives ?? unnamed).filter(({ ageMs }) => ageMs !== null);
  // The nodes keep the age of an archive whose archiver no longer finds anything to restore.
  const archives = reported
    .filter(({ windowStartMs, error }) => windowStartMs !== null || error === null)
    .map(({ location, sharesDisk = null }) => ({
      location: location?.path ?? null,
      host: location?.host ?? null,
      sharesDisk: isBucket(location?.path) ? false : sharesDisk,
    }));
  const ages = status.nodes.flatMap((node) => node.status?.backupFileAgeMs ?? []);
  const fileAgeMs = ages.length === 0 ? null : Math.min(...ages);
  const isKnown =
    status.leader !== undefined && status.nodes.some((node) => node.status?.archive !== undefined);
  const lesser = fileAgeMs === null ? 'none' : 'file';
  const kind =
    archives.length > 0 ? 'archive' : isKnown && reported.length === 0 ? lesser : 'unknown';
  if (status.archiver === undefined) return { kind, archives, fileAgeMs, archiver: null };
  // The finding `archiverDown` has the remedies, rendered for the reader.
  const { remedies: _, ...archiver } = status.archiver;
  return { kind, archives, fileAgeMs, archiver };
}

interface NoteStyle {
  /** Separates a note from the advice that ends it. */
  readonly separator: string;
  readonly formatTime: (time: Date) => string;
}

const FOR_TERMINAL: NoteStyle = {
  separator: ' ',
  formatTime: (time) => time.toISOString().replace(/\.\d+Z$/, 'Z'),
};

export function backupNotes(status: ClusterStatus, style: NoteStyle = FOR_TERMINAL): Advice[] {
  return [
    ...describeFlush(status, style),
    ...describeBackup(status, style).map((line) => advice`backup: ${line}`),
  ];
}

function describeBackup(status: ClusterStatus, { separator }: NoteStyle): Advice[] {
  const { kind, archives, fileAgeMs, archiver } = backupOf(status);
  const isOneHost = status.nodes.every(({ isRemote }) => isRemote !== true);
  if (kind === 'archive') {
    const own =
      archiver === null || archiver.state === 'running' ? [] : [describeArchiver(archiver)];
    return [...archives.map((each) => describePlace(each, isOneHost)), ...own];
  }
  const file = `only a file from ${formatDuration(fileAgeMs ?? 0)} ago`;
  const found = { unknown: 'unknown', none: 'none', file }[kind];
  if (archiver !== null) return [`${found}; ${describeArchiver(archiver)}`];
  // An archiver that has read the log is still at work, or has a finding with its own advice.
  if (kind === 'unknown' || archiveOf(status)?.isInherited === false) return [found];
  return [advice`${found}; to keep one:${separator}${startBackup(status)}`];
}

function describeArchiver({ location, state }: LocalArchiver): string {
  const place = printableLine(location ?? 'config/backup.toml');
  return `this host's archiver for ${place} is ${state === 'standby' ? 'standing by' : state}`;
}

/** A host without a node has no `start`. */
function startBackup({ nodes }: ClusterStatus): Advice {
  return nodes.every(({ isRemote }) => isRemote === true)
    ? omnikv`backup PLACE --follow`
    : { kind: 'keepBackup' };
}

function describePlace({ location, host, sharesDisk }: BackupPlace, isOneHost: boolean): string {
  if (location === null) return 'an archive';
  if (isBucket(location)) return `in the bucket ${printableLine(location)}`;
  const place = printableLine(
    isOneHost && sharesDisk !== null ? location : `${location} on ${host}`,
  );
  // Different device numbers prove nothing, because each btrfs subvolume and ZFS dataset has its own.
  if (sharesDisk !== true) return `in ${place}`;
  const nodes = isOneHost ? 'the nodes' : "that host's node";
  return `in ${place}, on the same disk as ${nodes}`;
}

function isBucket(location = ''): boolean {
  return location.startsWith('s3://');
}

/** The answers of a busy cluster's nodes differ by some entries, even if none of them lags. */
const MAX_LAG = 1_000;

/** An undo needs a leader, and a node that lags or is cut off may have missed one. */
export function undoableFlushOf({ leader, nodes }: ClusterStatus): UndoableFlush | undefined {
  if (leader === undefined) return undefined;
  const answers = nodes.flatMap(({ standing, status }) =>
    standing === 'member' ? (status ?? []) : [],
  );
  const highestIdx = Math.max(...answers.map(({ appliedIdx }) => appliedIdx));
  return answers
    .filter((each) => each.leader === leader && each.withoutQuorum === undefined)
    .filter(({ appliedIdx }) => highestIdx - appliedIdx <= MAX_LAG)
    .flatMap(({ undoableFlush }) => undoableFlush ?? [])
    .sort((a, b) => b.index - a.index || b.untilMs - a.untilMs)[0];
}

function describeFlush(status: ClusterStatus, { separator, formatTime }: NoteStyle): Advice[] {
  const flush = undoableFlushOf(status);
  if (flush === undefined) return [];
  const { keyCount, timeMs, untilMs } = flush;
  const keys = `${keyCount.toLocaleString('en-US')} ${keyCount === 1 ? 'key' : 'keys'}`;
  const age = formatDuration(Math.max(0, status.atEpochMs - timeMs));
  const until = formatTime(new Date(untilMs));
  return [
    advice`a flush removed ${keys} ${age} ago; until ${until}, an admin can take it back:${separator}${omnikv`undo`}`,
  ];
}
