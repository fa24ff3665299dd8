/**
 * Keeps an archive up to date.
 *
 * One loop copies the decided log. A second one adds snapshots and deletes old files, so a long
 * download never makes the archive miss entries. A new or interrupted log is therefore followed
 * first, and the snapshot from which it can be replayed arrives later.
 */

import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { errorIdOf, OmnikvError, reasonOf, type ErrorId } from '../../base/errors.js';
import { LOG_PAGE_BYTES } from '../../base/limits.js';
import { nodeFileSystem } from '../../io/platform/node/node-file-system.js';
import { withIo } from '../../io/storage/format/storage-errors.js';
import { formatDuration } from '../../base/text.js';
import type { AnswerTo } from '../../logic/wire/requests.js';
import { formatTime, readCatalog, type Catalog } from './catalog.js';
import { checkFiles } from './check-files.js';
import { claimDirectory, INCOMING_SNAPSHOT } from './claim-directory.js';
import { pathOf } from './format.js';
import { LogWriter } from './log-writer.js';
import { prune } from './prune.js';

type Page = AnswerTo<'decidedLog'>;

/** What the archiver needs from a cluster. */
export interface ArchivedCluster {
  readonly clusterId: string;
  readLog(fromIdx: number, signal: AbortSignal): Promise<Page>;
  /** Writes a verified snapshot with every acknowledged write to a new file. */
  saveSnapshot(
    file: string,
    signal: AbortSignal,
  ): Promise<{ readonly snapshotIdx: number; readonly sizeBytes: number }>;
  /** Tells the nodes that the archive is up to date. Never rejects. */
  report(): Promise<void>;
}

export type ArchiveEvent =
  /** The archive can restore the cluster's latest state, for the first time or again. */
  | { readonly kind: 'current'; readonly idx: number }
  | { readonly kind: 'snapshot'; readonly idx: number; readonly sizeBytes: number }
  /** The cluster no longer had the entries from `fromIdx`, which followed `sinceMs`. */
  | {
      readonly kind: 'gap';
      readonly fromIdx: number;
      readonly toIdx: number;
      readonly sinceMs: number;
    }
  | { readonly kind: 'problem'; readonly message: string };

export interface ArchiverOptions {
  readonly directory: string;
  readonly keepMs: number;
  readonly signal: AbortSignal;
  readonly onEvent: (event: ArchiveEvent) => void;
  /** The pause between two requests for entries. Default: `POLL_MS`. */
  readonly pollMs?: number;
}

const POLL_MS = 200;
const REPORT_MS = 5_000;
const MAX_PRUNE_INTERVAL_MS = 600_000;
const MAX_SNAPSHOT_RETRY_MS = 60_000;
/** A snapshot follows this much log, or four times its own size, which bounds the time of a restore. */
const SNAPSHOT_DISTANCE_BYTES = 256 * 2 ** 20;
const MAX_SNAPSHOT_AGE_MS = 86_400_000;
const MAX_CLOCK_DIFFERENCE_MS = 5_000;

/** The errors that a retry cannot resolve. Undefined stands for an error that has no id. */
const FATAL: ReadonlySet<ErrorId | undefined> = new Set([
  undefined,
  'OMNIKV_NOT_ALLOWED',
  'OMNIKV_NO_CREDENTIALS',
  'OMNIKV_WRONG_CLUSTER',
  'OMNIKV_WRONG_MACHINE',
] as const);

/** Runs until the signal aborts. Waits out an outage of the cluster, but throws if a write fails. */
export async function runArchiver(
  cluster: ArchivedCluster,
  options: ArchiverOptions,
): Promise<void> {
  const failed = new AbortController();
  const signal = AbortSignal.any([options.signal, failed.signal]);
  const onLost = (error: unknown): void => failed.abort(error);
  const { directory } = options;
  const release = await claimDirectory({ directory, clusterId: cluster.clusterId, onLost });
  try {
    const archiver = new Archiver(cluster, { ...options, signal });
    await archiver.resume();
    const loops = [archiver.followLog(failed.signal), archiver.maintain()];
    await Promise.all(loops.map((loop) => loop.catch(onLost)));
    failed.signal.throwIfAborted();
    archiver.close();
  } finally {
    await release();
  }
}

class Archiver {
  readonly #cluster: ArchivedCluster;
  readonly #options: ArchiverOptions;
  readonly #pollMs: number;
  #writer: LogWriter | undefined;
  /** The archive as an earlier writer left it, until its files are checked. */
  #found: Catalog | undefined;
  /** A snapshot below this index does not lead to the entries that are being written. */
  #runIdx = 0;
  /** The newest snapshot from which the current log file can be replayed. */
  #snapshot:
    | { readonly idx: number; readonly sizeBytes: number; readonly atMs: number }
    | undefined;
  #bytesSinceSnapshot = 0;
  #isReachable = false;
  #isCurrent = false;
  #reportedAtMs = -Infinity;
  /** The last problem of each source, so that a lasting one is reported once. */
  readonly #problems = new Map<'log' | 'snapshot' | 'prune' | 'clock', string>();

  constructor(cluster: ArchivedCluster, options: ArchiverOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#pollMs = options.pollMs ?? POLL_MS;
  }

  async resume(): Promise<void> {
    const { directory } = this.#options;
    // Deleting comes first, because a full disk may be what stopped the last writer.
    await this.#prune();
    const catalog = readCatalog(directory);
    const [last, snapshot] = [catalog.segments.at(-1), catalog.snapshots.at(-1)];
    if (last === undefined) return;
    LogWriter.seal(directory, this.#cluster.clusterId, last);
    if (snapshot !== undefined && last.endIdx <= catalog.ranges.at(-1)!.toIdx) {
      this.#found = catalog;
      this.#snapshot = { ...snapshot, atMs: snapshot.timeMs };
      for (const { endIdx, sizeBytes = 0 } of catalog.segments) {
        if (endIdx > snapshot.idx) this.#bytesSinceSnapshot += sizeBytes;
      }
    }
    // A full disk leaves the last files empty, without a time.
    this.#beginLog(last.endIdx, Math.max(last.untilMs, catalog.segments.at(-2)?.untilMs ?? 0));
  }

  close(): void {
    this.#writer?.close();
  }

  /** Once `failed` has aborted, the directory may belong to another writer. */
  async followLog(failed: AbortSignal): Promise<void> {
    const { signal } = this.#options;
    for (let copiedBytes = 0; !signal.aborted;) {
      const page = await this.#fetch();
      copiedBytes += page?.entries.length ?? 0;
      if (page !== undefined && !this.#store(page)) continue;
      // The leader keeps only a few MiB of old entries, so a busy one is asked more often.
      await this.#pause(copiedBytes > LOG_PAGE_BYTES / 2 ? this.#pollMs / 10 : this.#pollMs);
      copiedBytes = 0;
    }
    // An orderly stop leaves no acknowledged write behind, if the leader answers at once.
    const deadline = AbortSignal.timeout(10 * POLL_MS);
    while (this.#isReachable && !deadline.aborted && !failed.aborted) {
      const page = await this.#fetch(deadline);
      if (page === undefined || this.#store(page)) return;
    }
  }

  async maintain(): Promise<void> {
    const { signal, keepMs } = this.#options;
    await this.#checkFound();
    let pruneAtMs = 0;
    let retryMs = this.#pollMs;
    while (!signal.aborted) {
      if (Date.now() >= pruneAtMs) {
        await this.#prune();
        pruneAtMs = Date.now() + Math.min(keepMs / 4, MAX_PRUNE_INTERVAL_MS);
      }
      const hasFailed = this.#needsSnapshot() && !(await this.#takeSnapshot());
      retryMs = hasFailed ? Math.min(2 * retryMs, MAX_SNAPSHOT_RETRY_MS) : this.#pollMs;
      await this.#pause(retryMs);
    }
  }

  /** Returns undefined if the cluster does not answer. */
  async #fetch(signal = this.#options.signal): Promise<Page | undefined> {
    try {
      const page = await this.#cluster.readLog(
        this.#writer?.endIdx ?? Number.MAX_SAFE_INTEGER,
        signal,
      );
      this.#isReachable = true;
      this.#problems.delete('log');
      return page;
    } catch (error) {
      if (signal.aborted) return undefined;
      // Nodes that have lost their disks know no certificate, and the archive is needed most then.
      const isRejected = errorIdOf(error) === 'OMNIKV_CERTIFICATE' && this.#writer === undefined;
      if (isRejected || FATAL.has(errorIdOf(error))) throw error;
      this.#isReachable = this.#isCurrent = false;
      this.#problem('log', `waiting for the cluster: ${reasonOf(error)}`, errorIdOf(error));
      return undefined;
    }
  }

  /** Returns true if the archive now has the whole decided log. */
  #store({ compactedIdx, decidedIdx, wallMs, entries }: Page): boolean {
    const old = this.#writer;
    if (old !== undefined && old.endIdx > decidedIdx) throw rolledBack(old.endIdx, decidedIdx);
    if (old === undefined || old.endIdx < compactedIdx) {
      old?.close();
      if (old !== undefined) {
        const gap = { fromIdx: old.endIdx, toIdx: decidedIdx, sinceMs: old.untilMs };
        this.#options.onEvent({ kind: 'gap', ...gap });
      }
      this.#snapshot = undefined;
      this.#isCurrent = false;
      this.#beginLog(decidedIdx, 0);
    }
    const writer = this.#writer!;
    writer.append(entries);
    this.#bytesSinceSnapshot += entries.length;
    if (writer.endIdx < decidedIdx) return false;
    writer.caughtUp(wallMs);
    this.#onCaughtUp(writer);
    return true;
  }

  #onCaughtUp({ endIdx, untilMs }: LogWriter): void {
    const nowMs = Date.now();
    if (untilMs - nowMs > MAX_CLOCK_DIFFERENCE_MS) {
      const lead = `${formatDuration(untilMs - nowMs)} ahead of this host's clock`;
      const message = `the cluster's log has reached ${formatTime(untilMs)}, which is ${lead}`;
      this.#problem('clock', `${message}; --at refers to the times in the log`, 'ahead');
    }
    if (this.#found !== undefined || endIdx < (this.#snapshot?.idx ?? Infinity)) return;
    if (!this.#isCurrent) this.#options.onEvent({ kind: 'current', idx: endIdx });
    this.#isCurrent = true;
    if (Math.abs(nowMs - this.#reportedAtMs) < REPORT_MS) return;
    this.#reportedAtMs = nowMs;
    void this.#cluster.report();
  }

  #beginLog(idx: number, untilMs: number): void {
    const { directory } = this.#options;
    const snapshotIdx = this.#snapshot?.idx ?? 0;
    const { clusterId } = this.#cluster;
    this.#writer = new LogWriter({ directory, clusterId, idx, untilMs, snapshotIdx });
    this.#runIdx = idx;
  }

  /** A new snapshot makes the latest state restorable again if a file that it needs is damaged. */
  async #checkFound(): Promise<void> {
    const found = this.#found;
    if (found === undefined) return;
    const problems = await checkFiles(found, found.snapshots.at(-1)!.idx);
    for (const message of problems) this.#options.onEvent({ kind: 'problem', message });
    if (problems.length > 0) this.#snapshot = undefined;
    this.#found = undefined;
  }

  #needsSnapshot(): boolean {
    const snapshot = this.#snapshot;
    if (!this.#isReachable) return false;
    if (snapshot === undefined) return true;
    if (this.#writer!.endIdx <= snapshot.idx) return false;
    // Old entries can be deleted only up to a snapshot.
    const maxAgeMs = Math.min(this.#options.keepMs / 4, MAX_SNAPSHOT_AGE_MS);
    const maxBytes = Math.max(SNAPSHOT_DISTANCE_BYTES, 4 * snapshot.sizeBytes);
    return Date.now() - snapshot.atMs >= maxAgeMs || this.#bytesSinceSnapshot >= maxBytes;
  }

  /** Returns false if the attempt has failed. */
  async #takeSnapshot(): Promise<boolean> {
    const { directory, signal, onEvent } = this.#options;
    const incoming = join(directory, INCOMING_SNAPSHOT);
    const [atMs, earlierBytes] = [Date.now(), this.#bytesSinceSnapshot];
    const saved = await this.#cluster.saveSnapshot(incoming, signal).catch((error: unknown) => {
      if (signal.aborted) return undefined;
      if (FATAL.has(errorIdOf(error))) throw error;
      this.#problem('snapshot', `a snapshot will be retried: ${reasonOf(error)}`, errorIdOf(error));
      return undefined;
    });
    if (saved === undefined) return false;
    const { snapshotIdx: idx, sizeBytes } = saved;
    withIo(incoming, 'renaming', () => {
      renameSync(incoming, pathOf(directory, 'snapshot', idx));
      nodeFileSystem.syncDirectory(directory);
    });
    this.#problems.delete('snapshot');
    onEvent({ kind: 'snapshot', idx, sizeBytes });
    // A gap has opened during the download.
    if (idx < this.#runIdx) return true;
    this.#snapshot = { idx, sizeBytes, atMs };
    this.#bytesSinceSnapshot -= earlierBytes;
    this.#writer!.nextFile(idx);
    return true;
  }

  async #prune(): Promise<void> {
    const { directory, keepMs } = this.#options;
    const problem = await prune(directory, { keepMs, nowMs: Date.now() });
    if (problem !== undefined) this.#problem('prune', `old files are kept, because ${problem}`);
  }

  #problem(source: 'log' | 'snapshot' | 'prune' | 'clock', message: string, id = message): void {
    if (this.#problems.get(source) !== id) this.#options.onEvent({ kind: 'problem', message });
    this.#problems.set(source, id);
  }

  async #pause(durationMs: number): Promise<void> {
    await sleep(durationMs, undefined, { signal: this.#options.signal }).catch(() => undefined);
  }
}

function rolledBack(endIdx: number, decidedIdx: number): OmnikvError {
  const message = `the archive reaches index ${endIdx}, but the cluster's log ends at ${decidedIdx}`;
  return new OmnikvError('OMNIKV_IDENTITY_MISMATCH', message, {
    suggestions: [
      'The cluster runs on an older copy of its data. Keep this archive, and name a new directory.',
    ],
  });
}
