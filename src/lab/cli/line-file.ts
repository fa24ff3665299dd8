/**
 * A buffered writer for a file of lines.
 *
 * Only whole lines are written, and the buffer is flushed when the process exits. A reader
 * therefore finds a prefix of the lines, without a torn line, unless a write itself failed or was
 * killed halfway.
 */

import { closeSync, openSync, writeSync } from 'node:fs';
import { gzipSync } from 'node:zlib';

import { hasCode } from '../../core/base/errors.ts';
import { isStandardOutput } from '../../core/files/index.ts';

const BUFFER_LENGTH = 64 * 1024;
const STANDARD_OUTPUT = 1;

export class LineFile {
  readonly #file: number;
  readonly #isCompressed: boolean;
  readonly #onExit = (): void => {
    try {
      this.#flush();
    } catch {
      // The process is already exiting for another reason, and must not print a stack trace.
    }
  };
  #waiting = '';
  #failure: { readonly cause: unknown } | undefined;

  /**
   * An existing file is emptied. `-` is standard output, and a name that ends in .gz is compressed.
   */
  constructor(path: string) {
    this.#file = isStandardOutput(path) ? STANDARD_OUTPUT : openSync(path, 'w', 0o666);
    this.#isCompressed = path.endsWith('.gz');
    process.on('exit', this.#onExit);
  }

  write(line: string): void {
    this.#waiting += `${line}\n`;
    if (this.#waiting.length >= BUFFER_LENGTH) this.#flush();
  }

  /** Throws if any line could not be written. */
  close(): void {
    process.removeListener('exit', this.#onExit);
    try {
      this.#flush();
    } finally {
      if (this.#file !== STANDARD_OUTPUT) closeSync(this.#file);
    }
  }

  #flush(): void {
    // Nothing is written after a failure, because a file with a gap, such as a recorded history of
    // operations, would be invalid.
    if (this.#failure !== undefined) throw this.#failure.cause;
    const lines = this.#waiting;
    this.#waiting = '';
    if (lines === '') return;
    try {
      // Each write is a gzip member of its own, so the file is valid whenever the process ends.
      writeAll(this.#file, this.#isCompressed ? gzipSync(lines) : Buffer.from(lines));
    } catch (cause) {
      this.#failure = { cause };
      throw cause;
    }
  }
}

/** Standard output may be a non-blocking pipe, which rejects a write while it is full. */
function writeAll(file: number, bytes: Buffer): void {
  for (let at = 0; at < bytes.length;) {
    try {
      at += writeSync(file, bytes, at);
    } catch (error) {
      if (!hasCode(error, 'EAGAIN')) throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
    }
  }
}
