/**
 * Scratch space on disk. The file is unlinked as soon as it is open, so the operating system
 * reclaims it however the process ends, SIGKILL included.
 */

import { randomUUID } from 'node:crypto';
import { appendFileSync, closeSync, openSync, readSync, unlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { OmnikvError, reasonOf } from '../errors.js';

export class TemporaryFile {
  readonly #descriptor: number;
  #sizeBytes = 0;

  constructor() {
    const path = join(tmpdir(), `omnikv-${randomUUID()}`);
    this.#descriptor = inTemporaryDirectory(() => openSync(path, 'ax+', 0o600));
    unlinkSync(path);
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  append(bytes: Uint8Array): void {
    inTemporaryDirectory(() => appendFileSync(this.#descriptor, bytes));
    this.#sizeBytes += bytes.length;
  }

  /** Returns fewer than `length` bytes only at the end of the file. */
  read(position: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafeSlow(Math.max(0, Math.min(length, this.#sizeBytes - position)));
    inTemporaryDirectory(() => {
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
}

function inTemporaryDirectory<Result>(work: () => Result): Result {
  try {
    return work();
  } catch (cause) {
    throw new OmnikvError('OMNIKV_IO', `a temporary file in ${tmpdir()}: ${reasonOf(cause)}`, {
      suggestions: ['Set TMPDIR to a writable directory with enough free space for the data.'],
      cause,
    });
  }
}
