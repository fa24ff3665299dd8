/**
 * A log file that is written through the page cache. Each write is followed by one fdatasync,
 * unless `sync` is `never` and no sync is forced.
 *
 * Invariant: nothing is written during an fdatasync, because that sync would not cover the write.
 */

import { FILL_BYTES } from '../../../base/limits.ts';
import type { FileHandle, LogFile, Scheduler } from '../../../base/platform/ports/index.ts';

type Done = (error: Error | undefined) => void;

/** Up to this size, a blocking write to the page cache is faster than using the thread pool. */
const INLINE_WRITE_BYTES = 64 * 1024;

const ZEROS = new Uint8Array(FILL_BYTES);

export interface BufferedLogFileOptions {
  readonly scheduler: Scheduler;
  readonly sync: 'always' | 'never';
  readonly isSyncForced?: (() => boolean) | undefined;
  /** Leaves even small writes to a thread, because a stalled disk can block the page cache too. */
  readonly avoidsBlocking?: boolean;
  /** Returns the storage's first disk error, after which nothing may be written or synced (D17). */
  readonly failure: () => Error | undefined;
}

export class BufferedLogFile implements LogFile {
  readonly #handle: FileHandle;
  readonly #options: BufferedLogFileOptions;

  constructor(handle: FileHandle, options: BufferedLogFileOptions) {
    this.#handle = handle;
    this.#options = options;
  }

  write(bytes: Uint8Array, position: number, done: Done): void {
    if (this.#options.avoidsBlocking === true || bytes.length > INLINE_WRITE_BYTES) {
      this.#handle.write(bytes, position, (error) => this.#written(error, done));
      return;
    }
    let failure: Error | undefined;
    try {
      this.#handle.writeSync(bytes, position);
    } catch (error) {
      failure = error as Error;
    }
    if (failure === undefined && this.#syncsWrites()) this.#handle.sync(done);
    else this.#options.scheduler.defer(() => done(failure));
  }

  writeNow(bytes: Uint8Array, position: number): void {
    this.#handle.writeSync(bytes, position);
    if (this.#options.sync === 'always') this.#handle.syncNow();
  }

  fill(position: number, length: number, done: Done): void {
    const zeros = length === FILL_BYTES ? ZEROS : ZEROS.subarray(0, length);
    this.#handle.write(zeros, position, (error) => this.#written(error, done));
  }

  sync(done: Done): void {
    if (this.#options.sync === 'never') this.#handle.sync(done);
    else done(undefined);
  }

  identity(): string | undefined {
    return this.#handle.identity?.();
  }

  close(): void {
    this.#handle.close();
  }

  #syncsWrites(): boolean {
    return this.#options.sync === 'always' || this.#options.isSyncForced?.() === true;
  }

  #written(error: Error | undefined, done: Done): void {
    const failure = error ?? this.#options.failure();
    if (failure === undefined && this.#syncsWrites()) this.#handle.sync(done);
    else done(failure);
  }
}
