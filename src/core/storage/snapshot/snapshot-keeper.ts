/**
 * The snapshots of one log, and what may go because of them.
 *
 * It holds the order together that `SnapshotStore` asks for: nothing is named that is not on the
 * disk (D25), and nothing is removed before the log has named what takes its place (D33).
 */

import { assert } from '../../assert.js';
import type { LogIndex } from '../../omnipaxos/model/ballot.js';
import { BackgroundCalls } from './background-calls.js';
import { logPathOf, requireSnapshots } from '../directory/data-directory.js';
import type { DiskReserve } from '../directory/disk-reserve.js';
import type { DirectoryIdentity } from '../format/identity.js';
import { LogTrimmer, type LogTrimmerOptions, type Trim } from './log-trimmer.js';
import type { StoragePorts } from '../format/persistent-storage-config.js';
import { SnapshotFiles } from './snapshot-files.js';
import type { SnapshotReader, SnapshotStore, SnapshotWriter } from './snapshot-store.js';

export interface SnapshotKeeperOptions extends Pick<
  LogTrimmerOptions,
  'segments' | 'removing' | 'syncLog' | 'failed'
> {
  readonly ports: StoragePorts;
  /** The data directory. */
  readonly path: string;
  /** The snapshot that the log names; 0: none. */
  readonly snapshotIdx: LogIndex;
  readonly identity: DirectoryIdentity;
  /** IDENTITY says already that a program must know snapshots (D4). */
  readonly areSnapshotsRequired: boolean;
  readonly reserve: DiskReserve;
  /** What may go as the log is now. */
  readonly covered: () => Trim;
}

export class SnapshotKeeper implements SnapshotStore {
  readonly #options: SnapshotKeeperOptions;
  readonly #calls: BackgroundCalls;
  readonly #files: SnapshotFiles;
  readonly #trimmer: LogTrimmer;
  #isRequired: boolean;

  constructor(options: SnapshotKeeperOptions) {
    const { ports, path, snapshotIdx, segments, removing, syncLog, failed } = options;
    const { fileSystem, largeFiles, logger } = ports;
    const calls = new BackgroundCalls(ports.scheduler);
    this.#options = options;
    this.#calls = calls;
    this.#isRequired = options.areSnapshotsRequired;
    this.#files = new SnapshotFiles({
      ...{ fileSystem, largeFiles, calls, logger, path, snapshotIdx, failed },
    });
    this.#trimmer = new LogTrimmer({
      ...{ fileSystem, calls, logPath: logPathOf(path), segments, removing, syncLog, failed },
      removeSnapshotsBefore: (snapshotIdx) => this.#files.removeBefore(snapshotIdx),
    });
  }

  create(snapshotIdx: LogIndex): SnapshotWriter {
    const { snapshotIdx: namedIdx } = this.#options.covered();
    assert(snapshotIdx >= Math.max(namedIdx, 1), 'the log names a later snapshot');
    return this.#files.create(snapshotIdx, { isNamed: snapshotIdx === namedIdx });
  }

  open(snapshotIdx: LogIndex): SnapshotReader {
    return this.#files.open(snapshotIdx);
  }

  removeCovered(): void {
    this.#trimmer.want(this.#options.covered());
  }

  reserve(sizeBytes: number): void {
    this.#options.reserve.makeRoomForSnapshot(sizeBytes);
  }

  hasRoomFor(sizeBytes: number): boolean {
    return this.#options.reserve.hasRoomFor(sizeBytes);
  }

  /** Whether it is there, whole. */
  has(snapshotIdx: LogIndex): boolean {
    return this.#files.has(snapshotIdx);
  }

  /** Before the log names it. */
  prepareToName(snapshotIdx: LogIndex): void {
    assert(this.has(snapshotIdx), 'a snapshot is on the disk before the log names it');
    this.requireNewProgram();
  }

  /**
   * Before the log holds what earlier programs do not know: they must refuse the data, not call it damaged (D4).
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

  /** Records on the disk prove everything up to `position`. */
  proven(position: number): void {
    this.#trimmer.proven(position);
  }

  /** From now on nothing is written (D17). */
  halt(error: Error): void {
    this.#calls.end(error);
  }

  /** Calls back when nothing is under way. */
  stop(reason: Error, done: () => void): void {
    this.#calls.end(reason);
    this.#calls.settle(() => {
      this.#files.close();
      done();
    });
  }
}
