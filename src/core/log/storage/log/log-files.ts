/**
 * Opens segment files for writing, with direct I/O if it is enabled and supported, unless `sync` is
 * `never` (D32).
 *
 * The last segment is opened first. If it supports direct writes, all later segments use them too.
 */

import type {
  DirectFiles,
  FileHandle,
  FileSystem,
  LogFile,
  Scheduler,
} from '../../../base/platform/ports/index.ts';
import { BufferedLogFile } from './buffered-log-file.ts';

export interface LogFilesOptions {
  readonly fileSystem: FileSystem;
  readonly scheduler: Scheduler;
  readonly directFiles: DirectFiles | undefined;
  readonly sync: 'always' | 'never';
  readonly isSyncForced?: (() => boolean) | undefined;
  /** Whether a write whose sync runs in a thread must itself run in a thread (R8). */
  readonly avoidsBlocking: boolean;
}

export class LogFiles {
  readonly #options: LogFilesOptions;
  #direct: DirectFiles | undefined;
  #failure: Error | undefined;

  constructor(options: LogFilesOptions) {
    this.#options = options;
  }

  /** Whether writes bypass the page cache. */
  get isDirect(): boolean {
    return this.#direct !== undefined;
  }

  /** Opens the last segment, whose records end at offset `end`. */
  openTail(path: string, end: number): LogFile {
    const { directFiles, sync, fileSystem } = this.#options;
    // Direct writes always wait for the disk, which would defeat `sync: 'never'`.
    const direct = sync === 'always' ? directFiles : undefined;
    const file = direct?.open(path, end);
    if (file === undefined) return this.#buffered(fileSystem.open(path, 'readWrite'));
    this.#direct = direct;
    return file;
  }

  create(path: string): LogFile {
    if (this.#direct !== undefined) return this.#direct.create(path);
    return this.#buffered(this.#options.fileSystem.open(path, 'create'));
  }

  /** Prevents buffered writes that are in flight from being followed by a sync (D17). */
  halt(failure: Error): void {
    this.#failure = failure;
  }

  #buffered(handle: FileHandle): LogFile {
    const { scheduler, sync, isSyncForced } = this.#options;
    const avoidsBlocking = this.#options.avoidsBlocking && sync === 'always';
    return new BufferedLogFile(handle, {
      scheduler,
      sync,
      isSyncForced,
      avoidsBlocking,
      failure: () => this.#failure,
    });
  }
}
