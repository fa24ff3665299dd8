/**
 * Collects what the archivers have told the nodes. A report says where an archive is, how far it
 * reaches (M30), and when a quorum last answered its archiver (M31). That is all the evidence about an
 * archive on another host, of which a rescue sees at most a copy. This module is pure.
 */

import { DEFAULT_COMMAND_TIMEOUT_MS } from '../../../core/base/limits.ts';
import { UNNAMED_ARCHIVE, type StoredArchive } from '../cluster/backups-file.ts';
import type {
  ArchiveLocation,
  ArchiveStatus,
  ReportedArchive,
} from '../../../core/store/wire/node-status.ts';
import type { ArchiveFacts } from './plan.ts';

/** By this time after a loss, an archiver has given up its request, stored its last entries and reported an error. */
export const ARCHIVER_NOTICE_MS = 3 * DEFAULT_COMMAND_TIMEOUT_MS;
/** A report that is slow on its way makes its confirmation look later than it was. */
const TRANSIT_MS = 5_000;

export type KnownArchive = Pick<ReportedArchive, 'id' | 'location' | 'keepFromIdx' | 'histories'>;

type Ages = Pick<ArchiveStatus, 'ageMs' | 'reportAgeMs' | 'error'>;

export class ArchiverReports {
  readonly #nowMs: () => number;
  readonly #startedAtMs: number;
  readonly #known = new Map<string, KnownArchive>();
  /** When a quorum last answered each archiver. The time stays when the reporting node stops. */
  readonly #confirmedAtMs = new Map<string, number>();
  #configured: ArchiveLocation | undefined;

  /** `nowMs` reads a monotonic clock. */
  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
    this.#startedAtMs = nowMs();
  }

  /** A report without a location is taken to be an earlier one about an archive that has one. */
  get known(): readonly KnownArchive[] {
    const all = [...this.#known.values()];
    const located = all.filter(({ location }) => location !== undefined);
    const location = this.#configured;
    // After a restore, the archive continues in a folder below the configured location.
    const isReported = located.some((each) => {
      return `${each.location?.path}/`.startsWith(`${location?.path.replace(/\/+$/, '')}/`);
    });
    if (location !== undefined && !isReported) located.push({ id: 'configured', location });
    return located.length > 0 ? located : all.slice(0, 1);
  }

  /** Notes the archive of this directory's settings, which counts even if no report names it. */
  noteConfigured(location: ArchiveLocation): void {
    this.#configured = location;
  }

  get facts(): readonly ArchiveFacts[] {
    return Array.from(this.#confirmedAtMs, ([id, atMs]) => ({
      location: this.#known.get(id)?.location?.path ?? 'of this cluster',
      hasGrown: atMs > this.#startedAtMs + TRANSIT_MS,
      quietMs: this.#nowMs() - atMs,
      successorId: undefined,
    }));
  }

  noteStatus(status: ArchiveStatus): void {
    const unnamed = status.isInherited ? [] : [{ ...status, id: UNNAMED_ARCHIVE }];
    for (const report of status.archives?.length ? status.archives : unnamed) {
      this.#learn(report);
      this.#confirm(report.id, report);
    }
  }

  /** `wallMs` is the time on the clock that wrote the file. Without it, the file's times are ignored. */
  noteFile(archives: readonly StoredArchive[], wallMs?: number): void {
    for (const stored of archives) {
      const { id, location, archive: completeAtMs } = stored;
      if ((location ?? completeAtMs) === undefined) continue;
      this.#learn(stored);
      if (wallMs === undefined || completeAtMs === undefined || completeAtMs > wallMs) continue;
      this.#confirm(id, { ageMs: wallMs - completeAtMs, reportAgeMs: null, error: null });
    }
  }

  #learn({ id, location, keepFromIdx, histories }: KnownArchive): void {
    const known = this.#known.get(id);
    if (known !== undefined && (keepFromIdx ?? -1) < (known.keepFromIdx ?? -1)) return;
    this.#known.set(id, { id, location, keepFromIdx, histories: histories ?? known?.histories });
  }

  /** An archiver with a long `--interval` rarely has every write, but soon reports a missing quorum. */
  #confirm(id: string, { ageMs, reportAgeMs, error }: Ages): void {
    const untroubledMs = error === null ? (reportAgeMs ?? Infinity) : Infinity;
    const atMs = this.#nowMs() - Math.min(ageMs ?? Infinity, untroubledMs + ARCHIVER_NOTICE_MS);
    this.#confirmedAtMs.set(id, Math.max(atMs, this.#confirmedAtMs.get(id) ?? -Infinity));
  }
}
