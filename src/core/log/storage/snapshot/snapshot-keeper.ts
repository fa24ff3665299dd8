/**
 * Implements `SnapshotStore` for one log, and enforces its ordering rules.
 *
 * The log refers to a snapshot only after the file is durable (D25), and no segment or older
 * snapshot is removed until the log durably refers to the snapshot that replaces it (D33).
 */

import { assert } from '../../../base/assert.ts';
import type { LogIndex } from '../../omnipaxos/model/ballot.ts';
import { BackgroundCalls } from '../directory/background-calls.ts';
import { logPathOf, requireSnapshots } from '../directory/data-directory.ts';
import type { DiskReserve } from '../directory/disk-reserve.ts';
import type { DirectoryIdentity } from '../format/identity.ts';
import type { Retention } from '../kept/kept-log.ts';
import { LogTrimmer, type LogTrimmerOptions, type Trim } from './log-trimmer.ts';
import type { StoragePorts } from '../format/persistent-storage-config.ts';
import { SnapshotFiles } from './snapshot-files.ts';
import type { SnapshotReader, SnapshotStore, SnapshotWriter } from './snapshot-store.ts';

export interface SnapshotKeeperOptions extends Pick<
  LogTrimmerOptions,
  'segments' | 'removing' | 'keep' | 'syncLog' | 'repair' | 'failed'
> {
  readonly ports: StoragePorts;
  /** The data directory. */
  readonly path: string;
  /** The index of the snapshot that the log refers to, or 0 if there is none. */
  readonly snapshotIdx: LogIndex;
  readonly identity: DirectoryIdentity;
  /**
   * Whether the data directory's IDENTITY file already has the snapshot flag, which makes versions
   * without snapshot support reject the data (D4).
   */
  readonly areSnapshotsRequired: boolean;
  readonly reserve: DiskReserve;
  readonly retention: Retention | undefined;
  /** Returns what the current state of the log allows to be removed. */
  readonly covered: () => Trim;
}

export class SnapshotKeeper implements SnapshotStore {
  readonly #options: SnapshotKeeperOptions;
  readonly #calls: BackgroundCalls;
  readonly #files: SnapshotFiles;
  readonly #trimmer: LogTrimmer;
  #isRequired: boolean;

  constructor(options: SnapshotKeeperOptions) {
    const { ports, path, snapshotIdx, segments, removing, syncLog, repair, failed } = options;
    const { fileSystem, largeFiles, asyncFiles, logger } = ports;
    const calls = new BackgroundCalls(ports.scheduler);
    this.#options = options;
    this.#calls = calls;
    this.#isRequired = options.areSnapshotsRequired;
    this.#files = new SnapshotFiles({
      fileSystem,
      largeFiles,
      asyncFiles,
      calls,
      repair,
      logger,
      path,
      snapshotIdx,
      failed,
    });
    this.#trimmer = new LogTrimmer({
      fileSystem,
      calls,
      repair,
      logPath: logPathOf(path),
      segments,
      removing,
      keep: options.keep,
      syncLog,
      failed,
      removeSnapshotsBefore: (snapshotIdx) =>
        this.#files.removeBefore(
          snapshotIdx,
          (idx) => options.retention?.adoptSnapshot(idx) ?? false,
        ),
    });
  }

  create(snapshotIdx: LogIndex): SnapshotWriter {
    const { snapshotIdx: namedIdx } = this.#options.covered();
    assert(snapshotIdx >= Math.max(namedIdx, 1), 'the log names a later snapshot');
    this.#options.retention?.snapshotBegins(snapshotIdx);
    return this.#files.create(snapshotIdx, { isNamed: snapshotIdx === namedIdx });
  }

  open(snapshotIdx: LogIndex): SnapshotReader {
    return this.#files.open(snapshotIdx);
  }

  removeCovered(): void {
    this.#trimmer.want(this.#options.covered());
  }

  reserve(sizeBytes: number): void {
    this.#options.reserve.reserveForSnapshot(sizeBytes);
  }

  hasRoomFor(sizeBytes: number): boolean {
    return this.#options.reserve.hasRoomFor(sizeBytes);
  }

  /** Whether a complete snapshot with this index is on disk. */
  has(snapshotIdx: LogIndex): boolean {
    return this.#files.has(snapshotIdx);
  }

  /** Must be called before the log refers to the snapshot. */
  prepareToName(snapshotIdx: LogIndex): void {
    assert(this.has(snapshotIdx), 'a snapshot is on the disk before the log names it');
    this.requireNewProgram();
  }

  /**
   * Sets the snapshot flag in IDENTITY. Must be called before the log gets an operation that older
   * versions do not know, so that they report an unsupported format and not corruption (D4).
   */
  requireNewProgram(): void {
    if (this.#isRequired) return;
    const { ports, path, identity, failed } = this.#options;
    try {
      requireSnapshots(ports.fileSystem, path, identity);
    } catch (error) {
      failed(error as Error);
      throw error;
    }
    this.#isRequired = true;
  }

  /** Reports that later records confirm the sync of all batches up to number `position`. */
  proven(position: number): void {
    this.#trimmer.proven(position);
  }

  /** Stops all further writes after a disk failure (D17). */
  halt(error: Error): void {
    this.#calls.end(error);
  }

  /** Stops all tasks, and calls `done` when no disk call is in flight. */
  stop(reason: Error, done: () => void): void {
    this.#calls.end(reason);
    this.#calls.settle(() => {
      this.#files.close();
      done();
    });
  }
}
