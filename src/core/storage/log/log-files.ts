/**
 * Opens the files that the log is written to, for direct writes if that is wanted and possible
 * (D32).
 *
 * The tail is opened first. If it takes direct writes, every segment after it gets them too.
 */

import type {
  DirectFiles,
  FileHandle,
  FileSystem,
  LogFile,
  Scheduler,
} from '../../platform/ports/index.js';
import { BufferedLogFile } from './buffered-log-file.js';

export interface LogFilesOptions {
  readonly fileSystem: FileSystem;
  readonly scheduler: Scheduler;
  readonly directFiles: DirectFiles | undefined;
  readonly sync: 'always' | 'never';
}

export class LogFiles {
  readonly #options: LogFilesOptions;
  #direct: DirectFiles | undefined;
  #failure: Error | undefined;

  constructor(options: LogFilesOptions) {
    this.#options = options;
  }

  /** Whether writes go past the page cache. */
  get isDirect(): boolean {
    return this.#direct !== undefined;
  }

  /** The last segment, which is written up to `end`. */
  openTail(path: string, end: number): LogFile {
    const { directFiles, sync, fileSystem } = this.#options;
    // A log without syncs is meant to stay in the page cache.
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

  /** Writes under way end, and nothing follows them (D17). */
  halt(failure: Error): void {
    this.#failure = failure;
  }

  #buffered(handle: FileHandle): LogFile {
    const { scheduler, sync } = this.#options;
    return new BufferedLogFile(handle, { scheduler, sync, failure: () => this.#failure });
  }
}
