/**
 * Remembers what clients last reported about backups and archives, for the status and the metrics.
 *
 * The reports are not replicated, because an idle cluster with an archive must not write to its log.
 * The client tells every node, and each node keeps the times of its own clock in a file.
 */

import { readFile } from 'node:fs/promises';

import { ARCHIVE_WARNING_MS, MAX_ARCHIVES } from '../../../core/base/limits.ts';
import { escapeControls } from '../../../core/base/text.ts';
import {
  formatBackupsFile,
  formatLatestFile,
  isArchiveReported,
  latestFileOf,
  readBackupsFile,
  UNNAMED_ARCHIVE,
  type BackupReports,
  type StoredArchive,
} from '../cluster/backups-file.ts';
import { replaceFileAsync } from '../../../core/base/platform/node/node-async-files.ts';
import { nodeFileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import type { KeptSegments } from '../../../core/log/storage/kept/kept-segments.ts';
import { archiveStateOf } from '../../../core/store/kv/archive-state.ts';
import type { KvStateMachine } from '../../../core/store/kv/index.ts';
import { HIGHEST_LEVEL } from '../../../core/store/kv/model/format-constants.ts';
import { lagOf, summarizeArchives, worstFirst } from '../../../core/store/wire/archive-summary.ts';
import type {
  ArchiveName,
  ArchiveReport,
  BackupKind,
} from '../../../core/store/wire/client-messages.ts';
import { PROTOCOL_VERSIONS, versionOfLevel } from '../../../core/store/wire/handshake-codec.ts';
import type { ArchiveStatus, ReportedArchive } from '../../../core/store/wire/node-status.ts';
import type { RequestOf } from '../../../core/store/wire/requests.ts';
import type { Exposition } from '../../../core/node/server/exposition.ts';

/** The connection on which an archiver reports. */
interface Reporter {
  readonly version: number;
  readonly isClosed: boolean;
}

interface Origin {
  readonly name?: ArchiveName | undefined;
  readonly reporter?: Reporter | undefined;
  /** The name of the archiver's credential. */
  readonly holder?: string | undefined;
}

export interface BackupWatchOptions {
  readonly path: string;
  readonly stateMachine: Pick<KvStateMachine, 'stampMs' | 'store' | 'level'>;
  readonly kept: Pick<KeptSegments, 'keepFrom' | 'archiveBytes' | 'limitBytes'>;
  readonly wallMs: () => number;
}

/** An archive reports every few seconds, and the file need not be that recent. */
const SAVE_INTERVAL_MS = ARCHIVE_WARNING_MS / 2;
/** An archiver that has been silent this long has gone, even if its connection seems open. */
const SILENCE_MS = 15_000;
const VALID_PATH = /^(?:s3:\/)?\/\P{Cc}*$/u;
const NOTHING_RESTORABLE = 'it has no state to restore yet';
const OLD_ARCHIVER =
  'its archiver runs an older omnikv, which still copies the log but cannot add snapshots; restart it with this version';

export class BackupWatch {
  readonly #options: BackupWatchOptions;
  #reports: BackupReports;
  #savedAtMs = -Infinity;
  #saving = Promise.resolve();
  /** The connection of each archive's last report. */
  readonly #reporters = new WeakMap<StoredArchive, Reporter>();
  /** By the archive's id. The archiver repeats these with each report, so they are not saved. */
  readonly #outdatedPlaces = new Map<string, readonly string[]>();
  readonly #sharesDisk = new Map<string, boolean>();
  #assertionFailureCount = 0;

  constructor(options: BackupWatchOptions) {
    this.#options = options;
    this.#reports = readBackupsFile(nodeFileSystem, options.path);
    this.#keepFor(this.#reports.archives);
  }

  /** Resolves when the file is up to date. Never rejects. */
  receive(
    body: RequestOf<'backupStored' | 'namedArchiveReport' | 'dropArchive'>,
    reporter?: Reporter,
    holder?: string,
  ): Promise<void> {
    if (body.kind === 'backupStored') return this.record(body.backup);
    if (body.kind === 'dropArchive') {
      const archives = this.#reports.archives.filter(({ id }) => id !== (body.id ?? id));
      return this.#updateArchives(archives, true);
    }
    return this.recordArchive(body.report, { name: body.name, reporter, holder });
  }

  record(kind: BackupKind): Promise<void> {
    return this.#update({ [kind]: this.#options.wallMs() }, true);
  }

  /** The age of an archive that can restore nothing goes on growing. */
  recordArchive(report: Partial<ArchiveReport>, origin: Origin = {}): Promise<void> {
    const { reporter, holder } = origin;
    const name = origin.name !== undefined && isValid(origin.name) ? origin.name : undefined;
    const id = name?.id ?? UNNAMED_ARCHIVE;
    const { archives } = this.#reports;
    const known = archives.find((each) => each.id === id);
    if (known !== undefined && this.#isFromStandby(report, reporter, known)) return this.#saving;
    const protocol = reporter?.version ?? PROTOCOL_VERSIONS.highest;
    const isTooOld = protocol < versionOfLevel(this.#options.stateMachine.level);
    const { ageMs, windowStartMs, gapCount, keepFromIdx = known?.keepFromIdx } = report;
    const reportedAtMs = this.#options.wallMs();
    const problem = report.error ?? (ageMs === undefined ? NOTHING_RESTORABLE : undefined);
    const text = isTooOld ? OLD_ARCHIVER : problem;
    const next: StoredArchive = {
      id,
      archive: ageMs === undefined ? known?.archive : reportedAtMs - ageMs,
      reportedAtMs,
      windowStartMs,
      gapCount,
      error: text && escapeControls(text).replaceAll(/\s+/g, ' '),
      keepFromIdx,
      protocol,
      holder,
      location: name?.location,
      histories: name?.histories.length === 0 ? known?.histories : name?.histories,
    };
    if (reporter !== undefined) this.#reporters.set(next, reporter);
    const replaced = archives.filter(
      (each) => each === known || (!this.#isReporting(each) && isEarlierName(each, next, known)),
    );
    next.archive ??= replaced.find(({ archive }) => archive !== undefined)?.archive;
    const others = this.#withinBound(archives.filter((each) => !replaced.includes(each)));
    const isNews = replaced.length > 1 || known === undefined || newsOf(next) !== newsOf(known);
    return this.#updateArchives([...others, next], isNews);
  }

  recordOutdated({ id, places }: RequestOf<'outdatedPlaces'>): void {
    const valid = places.filter((place) => VALID_PATH.test(place));
    const isKnown = this.#reports.archives.some((each) => each.id === id);
    if (isKnown && valid.length > 0) this.#outdatedPlaces.set(id, valid);
    else this.#outdatedPlaces.delete(id);
  }

  recordDisk({ id, isShared }: RequestOf<'archiveDisk'>): void {
    if (this.#reports.archives.some((each) => each.id === id)) this.#sharesDisk.set(id, isShared);
  }

  get fileAgeMs(): number | undefined {
    return this.#msSince(this.#reports.file) ?? undefined;
  }

  /** The count stays when a restarted archiver reports that all is well again. */
  recordAssertion(): void {
    this.#assertionFailureCount += 1;
  }

  /** Null if the cluster has no archive. */
  get archive(): ArchiveStatus | null {
    const { stateMachine, kept } = this.#options;
    const state = archiveStateOf(stateMachine, isArchiveReported(this.#reports));
    if (state === 'none') return null;
    return {
      isInherited: state === 'inherited',
      ...summarizeArchives(this.#describe(this.#reports.archives)),
      assertionFailureCount: this.#assertionFailureCount,
      keptBytes: kept.archiveBytes,
    };
  }

  /** A node without a quorum exports only the ages, which stay true because they grow (Y18). */
  writeMetrics(out: Exposition, isWithoutQuorum = false): void {
    const { archive } = this;
    const current = isWithoutQuorum ? undefined : archive;
    const { kept } = this.#options;
    out.gauge(
      'omnikv_backup_age_seconds',
      'Time since a backup file was completed, or since an archive last had every write.',
      [
        [{ kind: 'file' }, secondsOf(this.#msSince(this.#reports.file))],
        [{ kind: 'archive' }, secondsOf(archive?.ageMs)],
      ],
    );
    const archives = archive?.archives ?? [];
    out.gauge(
      'omnikv_archive_age_seconds',
      'Time since each archive last had every write.',
      archives.map((each) => [{ archive: each.id }, secondsOf(lagOf(each))]),
    );
    out.gauge(
      'omnikv_archive_expected',
      'Whether the cluster should have an archive.',
      archive !== null,
    );
    out.gauge(
      'omnikv_archive_window_start_timestamp_seconds',
      'The Unix time from which the archive can restore every moment.',
      secondsOf(current?.windowStartMs),
    );
    out.gauge('omnikv_archive_gaps', 'The gaps in the archive.', current?.gapCount ?? undefined);
    out.counter(
      'omnikv_archive_assertion_failures_total',
      'How often an archiver has stopped because an internal check failed.',
      this.#assertionFailureCount,
    );
    // A node that the archiver no longer reaches must not go on showing an error that was resolved.
    const message = archives.find(
      ({ reportAgeMs, error }) => reportAgeMs < ARCHIVE_WARNING_MS && error !== null,
    )?.error;
    out.gauge(
      'omnikv_archive_error',
      'The error that the archiver reports.',
      message ? [[{ message }, 1]] : [],
    );
    out.gauge(
      'omnikv_archive_kept_bytes',
      'The log that this node keeps for the archive.',
      kept.archiveBytes,
    );
    out.gauge(
      'omnikv_archive_kept_limit_bytes',
      'The most log that this node would keep for the archive.',
      kept.limitBytes,
    );
  }

  #describe(archives: readonly StoredArchive[]): ReportedArchive[] {
    return archives.map((each) => ({
      id: each.id,
      ageMs: this.#msSince(each.archive),
      reportAgeMs: this.#msSince(each.reportedAtMs)!,
      windowStartMs: each.windowStartMs ?? null,
      gapCount: each.gapCount ?? null,
      error: each.error ?? null,
      isArchiverOlder: (each.protocol ?? 0) < versionOfLevel(HIGHEST_LEVEL),
      location: each.location,
      keepFromIdx: each.keepFromIdx,
      histories: each.histories,
      sharesDisk: this.#sharesDisk.get(each.id),
      outdatedPlaces: this.#outdatedPlaces.get(each.id),
    }));
  }

  #worstOf(archives: readonly StoredArchive[]): StoredArchive | undefined {
    const worst = worstFirst(this.#describe(archives)).at(0);
    return archives.find(({ id }) => id === worst?.id);
  }

  /** An archiver that cannot open the store knows nothing about an archive whose writer still reports. */
  #isFromStandby(
    report: Partial<ArchiveReport>,
    reporter: Reporter | undefined,
    known: StoredArchive,
  ): boolean {
    if ((report.keepFromIdx ?? report.ageMs ?? report.windowStartMs) !== undefined) return false;
    const hasWriter = known.windowStartMs !== undefined && this.#isReporting(known);
    return hasWriter && this.#reporters.get(known) !== reporter;
  }

  #isReporting(archive: StoredArchive): boolean {
    const isOpen = this.#reporters.get(archive)?.isClosed === false;
    return isOpen && this.#msSince(archive.reportedAtMs)! < SILENCE_MS;
  }

  /** Leaves space for one more archive. The worst one stays, so that its warning does. */
  #withinBound(archives: readonly StoredArchive[]): readonly StoredArchive[] {
    if (archives.length < MAX_ARCHIVES) return archives;
    const worst = this.#worstOf(archives);
    // The list is in the order of the last reports.
    const quietest = archives.find((each) => each !== worst);
    return archives.filter((each) => each !== quietest);
  }

  #keepFor(archives: readonly StoredArchive[]): void {
    // An archive that has named no index yet may need any entry (Y40).
    const [first, ...others] = archives.map(({ keepFromIdx = 0 }) => keepFromIdx);
    if (first !== undefined) this.#options.kept.keepFrom(first, ...others);
  }

  #updateArchives(archives: readonly StoredArchive[], isNews: boolean): Promise<void> {
    this.#keepFor(archives);
    for (const facts of [this.#outdatedPlaces, this.#sharesDisk])
      for (const id of facts.keys()) if (!archives.some((each) => each.id === id)) facts.delete(id);
    return this.#update({ archives }, isNews);
  }

  /** A time that a wrong clock has put in the future must not look recent until it is reached. */
  #msSince(atMs: number | undefined): number | null {
    return atMs === undefined ? null : Math.abs(this.#options.wallMs() - atMs);
  }

  #update(change: Partial<BackupReports>, isNews: boolean): Promise<void> {
    const { wallMs } = this.#options;
    this.#reports = { ...this.#reports, ...change };
    if (!isNews && Math.abs(wallMs() - this.#savedAtMs) < SAVE_INTERVAL_MS) return this.#saving;
    this.#savedAtMs = wallMs();
    // A lost report only makes the backup look older after a restart.
    this.#saving = this.#saving.then(() => this.#save(isNews)).catch(() => undefined);
    return this.#saving;
  }

  async #save(isNews: boolean): Promise<void> {
    const { path } = this.#options;
    const stored = isNews ? undefined : await readFile(path).catch(() => undefined);
    const reports = this.#reports;
    const [file, text] =
      stored === undefined
        ? [path, formatBackupsFile(reports)]
        : [latestFileOf(path), formatLatestFile(reports, stored)];
    // Clients repeat their reports, so these files need not compete with the log for syncs.
    await replaceFileAsync(file, text, { isDurable: false });
  }
}

/** A name appears in suggested commands, where it must not pose as a flag. */
function isValid({ id, location }: ArchiveName): boolean {
  return /^[\da-f]+$/.test(id) && VALID_PATH.test(location.path);
}

/**
 * Whether `other` is the archive of the report `next` under an earlier name (Y39). `known` is the
 * previous report under the new name. Two archives that have been seen side by side stay apart.
 */
function isEarlierName(
  other: StoredArchive,
  next: StoredArchive,
  known: StoredArchive | undefined,
): boolean {
  if (next.location === undefined) return false;
  if (other.id === UNNAMED_ARCHIVE) {
    // An upgraded archiver may have a new credential, and then its window identifies the archive.
    if (next.windowStartMs !== undefined && next.windowStartMs === other.windowStartMs) return true;
    return known === undefined && (other.holder ?? next.holder) === next.holder;
  }
  // Each new container has another host name, and so gives the same directory another id.
  if (known?.histories !== undefined || other.location?.path !== next.location.path) return false;
  return other.histories?.some((history) => next.histories?.includes(history)) === true;
}

/** The parts of a report whose change is saved at once. */
function newsOf({
  archive,
  error,
  gapCount,
  protocol,
  location,
  histories,
}: StoredArchive): string {
  return JSON.stringify([archive === undefined, error, gapCount, protocol, location, histories]);
}

function secondsOf(ms: number | null | undefined): number | undefined {
  return typeof ms === 'number' ? ms / 1_000 : undefined;
}
