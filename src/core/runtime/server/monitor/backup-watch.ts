/**
 * Remembers what clients last reported about backups and the archive, for the status and the metrics.
 *
 * The reports are not replicated, because an idle cluster with an archive must not write to its log.
 * The client tells every node, and each node keeps the times of its own clock in a file.
 */

import { rename, writeFile } from 'node:fs/promises';

import { ARCHIVE_WARNING_MS } from '../../../base/limits.js';
import { escapeControls } from '../../../base/text.js';
import {
  isArchiveReported,
  readBackupsFile,
  type BackupReports,
} from '../../../io/config/backups-file.js';
import { nodeFileSystem } from '../../../io/platform/node/node-file-system.js';
import type { KeptSegments } from '../../../io/storage/kept/kept-segments.js';
import { archiveStateOf } from '../../../logic/kv/archive-state.js';
import type { KvStateMachine } from '../../../logic/kv/index.js';
import type { ArchiveReport, BackupKind } from '../../../logic/wire/client-messages.js';
import {
  LARGE_DATA_VERSION,
  PROTOCOL_VERSIONS,
  versionOfLevel,
} from '../../../logic/wire/handshake-codec.js';
import type { ArchiveLocation, ArchiveStatus } from '../../../logic/wire/node-status.js';
import type { RequestOf } from '../../../logic/wire/requests.js';
import type { Exposition } from './exposition.js';

/** The connection on which an archiver reports. */
interface Reporter {
  readonly version: number;
  readonly isClosed: boolean;
}

export interface BackupWatchOptions {
  readonly path: string;
  readonly stateMachine: Pick<KvStateMachine, 'stampMs' | 'store' | 'level'>;
  readonly kept: Pick<KeptSegments, 'keepFrom' | 'sizeBytes' | 'limitBytes'>;
  readonly compactedIdx: () => number;
  readonly wallMs: () => number;
}

/** An archive reports every few seconds, and the file need not be that recent. */
const SAVE_INTERVAL_MS = ARCHIVE_WARNING_MS / 2;
const NOTHING_RESTORABLE = 'it has no state to restore yet';
const OLD_ARCHIVER =
  'its archiver runs an older omnikv, which still copies the log but cannot add snapshots; restart it with this version';

export class BackupWatch {
  readonly #options: BackupWatchOptions;
  #reports: BackupReports;
  #savedAtMs = -Infinity;
  #saving = Promise.resolve();
  /** An older archiver counts while it is connected, even if a newer one has reported since. */
  #olderReporter: Reporter | undefined;
  #assertionFailureCount = 0;

  constructor(options: BackupWatchOptions) {
    this.#options = options;
    this.#reports = readBackupsFile(nodeFileSystem, options.path);
  }

  /** Resolves when the file is up to date. Never rejects. */
  receive(
    body: RequestOf<'backupStored' | 'archiveReport' | 'archiveLocation'>,
    reporter?: Reporter,
  ): Promise<void> {
    if (body.kind === 'backupStored') return this.record(body.backup, reporter);
    if (body.kind === 'archiveReport') return this.recordArchive(body.report, reporter);
    return this.#recordLocation(body.location);
  }

  record(kind: BackupKind, reporter?: Reporter): Promise<void> {
    const { wallMs, compactedIdx } = this.#options;
    if (kind === 'file') return this.#update({ file: wallMs() }, true);
    // An archiver of protocol 11 says only that it has the whole log.
    const older = reporter ?? { version: LARGE_DATA_VERSION, isClosed: true };
    return this.recordArchive({ keepFromIdx: compactedIdx(), ageMs: 0 }, older);
  }

  /** The age of an archive that can restore nothing goes on growing. */
  recordArchive(report: Partial<ArchiveReport>, reporter?: Reporter): Promise<void> {
    const protocol = reporter?.version ?? PROTOCOL_VERSIONS.highest;
    if (protocol < PROTOCOL_VERSIONS.highest) this.#olderReporter = reporter;
    const isTooOld = protocol < versionOfLevel(this.#options.stateMachine.level);
    const { keepFromIdx, ageMs, windowStartMs, gapCount } = report;
    if (keepFromIdx !== undefined) this.#options.kept.keepFrom(keepFromIdx);
    const old = this.#reports;
    const reportedAtMs = this.#options.wallMs();
    const archive = ageMs === undefined ? old.archive : reportedAtMs - ageMs;
    const problem = report.error ?? (ageMs === undefined ? NOTHING_RESTORABLE : undefined);
    const text = isTooOld ? OLD_ARCHIVER : problem;
    const error = text && escapeControls(text).replaceAll(/\s+/g, ' ');
    const isNews = error !== old.error || gapCount !== old.gapCount || old.archive === undefined;
    return this.#update(
      { archive, reportedAtMs, windowStartMs, gapCount, error, protocol },
      isNews || protocol !== old.protocol,
    );
  }

  /** A path that is neither a URL nor absolute could pose as a flag in a command, and is ignored. */
  #recordLocation(location: ArchiveLocation): Promise<void> {
    const isNews = JSON.stringify(location) !== JSON.stringify(this.#reports.location);
    const isValid = /^(?:s3:\/)?\/\P{Cc}*$/u.test(location.path);
    return isNews && isValid ? this.#update({ location }, true) : this.#saving;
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
    const { archive, reportedAtMs = archive, windowStartMs, gapCount, error } = this.#reports;
    const { protocol = 0 } = this.#reports;
    return {
      isInherited: state === 'inherited',
      ageMs: this.#msSince(archive),
      reportAgeMs: this.#msSince(reportedAtMs),
      windowStartMs: windowStartMs ?? null,
      gapCount: gapCount ?? null,
      error: error ?? null,
      isArchiverOlder:
        protocol < PROTOCOL_VERSIONS.highest || this.#olderReporter?.isClosed === false,
      assertionFailureCount: this.#assertionFailureCount,
      keptBytes: kept.sizeBytes,
      location: this.#reports.location,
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
    const message = (archive?.reportAgeMs ?? Infinity) < ARCHIVE_WARNING_MS ? archive?.error : null;
    out.gauge(
      'omnikv_archive_error',
      'The error that the archiver reports.',
      message ? [[{ message }, 1]] : [],
    );
    out.gauge(
      'omnikv_archive_kept_bytes',
      'The log that this node keeps for the archive.',
      kept.sizeBytes,
    );
    out.gauge(
      'omnikv_archive_kept_limit_bytes',
      'The most log that this node would keep for the archive.',
      kept.limitBytes,
    );
  }

  /** A time that a wrong clock has put in the future must not look recent until it is reached. */
  #msSince(atMs: number | undefined): number | null {
    return atMs === undefined ? null : Math.abs(this.#options.wallMs() - atMs);
  }

  #update(change: BackupReports, isNews: boolean): Promise<void> {
    const { path, wallMs } = this.#options;
    this.#reports = { ...this.#reports, ...change };
    if (!isNews && Math.abs(wallMs() - this.#savedAtMs) < SAVE_INTERVAL_MS) return this.#saving;
    this.#savedAtMs = wallMs();
    // A lost report only makes the backup look older after a restart.
    this.#saving = this.#saving
      .then(() => writeFile(`${path}.tmp`, JSON.stringify(this.#reports), { mode: 0o600 }))
      .then(() => rename(`${path}.tmp`, path))
      .catch(() => undefined);
    return this.#saving;
  }
}

function secondsOf(ms: number | null | undefined): number | undefined {
  return typeof ms === 'number' ? ms / 1_000 : undefined;
}
