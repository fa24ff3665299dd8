/**
 * Scratch space on disk. The file is unlinked as soon as it is open, so the operating system
 * reclaims it however the process ends, SIGKILL included.
 *
 * A container with a read-only root has no writable temporary directory. The file is then created in
 * the working directory, which in the image is the node's volume.
 */

import { randomUUID } from 'node:crypto';
import { appendFileSync, closeSync, openSync, readSync, unlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { OmnikvError, reasonOf } from '../base/errors.ts';

const UNWRITABLE: ReadonlySet<string | undefined> = new Set(['EROFS', 'EACCES', 'ENOENT']);

export class TemporaryFile {
  readonly #descriptor: number;
  #directory = tmpdir();
  #sizeBytes = 0;

  constructor() {
    this.#descriptor = this.#attempt(() => {
      try {
        return openUnlinked(this.#directory);
      } catch (error) {
        if (!UNWRITABLE.has((error as NodeJS.ErrnoException).code)) throw error;
        try {
          const descriptor = openUnlinked('.');
          this.#directory = 'the working directory';
          return descriptor;
        } catch {
          throw error;
        }
      }
    });
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  append(bytes: Uint8Array): void {
    this.#attempt(() => appendFileSync(this.#descriptor, bytes));
    this.#sizeBytes += bytes.length;
  }

  /** Returns fewer than `length` bytes only at the end of the file. */
  read(position: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafeSlow(Math.max(0, Math.min(length, this.#sizeBytes - position)));
    this.#attempt(() => {
      for (let at = 0; at < bytes.length;) {
        const count = readSync(this.#descriptor, bytes, at, bytes.length - at, position + at);
        if (count === 0) throw new Error('the file is shorter than what was written to it');
        at += count;
      }
    });
    return bytes;
  }

  close(): void {
    closeSync(this.#descriptor);
  }

  #attempt<Result>(work: () => Result): Result {
    try {
      return work();
    } catch (cause) {
      throw new OmnikvError(
        'OMNIKV_IO',
        `a temporary file in ${this.#directory}: ${reasonOf(cause)}`,
        {
          suggestions: ['Set TMPDIR to a writable directory with enough free space for the data.'],
          cause,
        },
      );
    }
  }
}

function openUnlinked(directory: string): number {
  const path = join(directory, `.omnikv-${randomUUID()}`);
  const descriptor = openSync(path, 'ax+', 0o600);
  unlinkSync(path);
  return descriptor;
}
