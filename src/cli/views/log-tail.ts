/**
 * Reads the last lines of a log file, and follows what is appended.
 *
 * A node rotates its log by renaming the full file to `<path>.1`. The reader therefore checks the
 * inode as well as the size, and finishes the renamed file first. It never creates or locks a file.
 */

import { closeSync, fstatSync, openSync, readSync } from 'node:fs';

import { hasCode } from '../../core/base/errors.ts';

const BLOCK_BYTES = 64 * 1024;

export class LogTail {
  readonly #path: string;
  #inode = -1;
  #offset = 0;
  /** The beginning of a line whose end has not been written yet. */
  #partial = Buffer.alloc(0);

  constructor(path: string) {
    this.#path = path;
  }

  /**
   * Returns the last `lineCount` lines. If the log is shorter or missing, the earlier lines come
   * from the rotated file, if there is one. `readNew` continues after these lines.
   */
  readLast(lineCount: number): string[] {
    const lines = this.#readEnd(lineCount);
    if (lines.length >= lineCount) return lines;
    return [...new LogTail(this.#fullPath).#readEnd(lineCount - lines.length), ...lines];
  }

  get #fullPath(): string {
    return `${this.#path}.1`;
  }

  #readEnd(lineCount: number): string[] {
    return this.#withFile(this.#path, (file, sizeBytes) => {
      let start = sizeBytes;
      let found = 0;
      const blocks: Buffer[] = [];
      while (start > 0 && found <= lineCount) {
        const length = Math.min(BLOCK_BYTES, start);
        start -= length;
        const block = readAt(file, start, length);
        found += countLines(block);
        blocks.push(block);
      }
      this.#offset = sizeBytes;
      const lines = this.#takeLines(Buffer.concat(blocks.reverse()));
      return lines.slice(Math.max(lines.length - lineCount, 0));
    });
  }

  /** The lines that were appended since the last call. */
  readNew(): string[] {
    return this.#withFile(this.#path, (file, sizeBytes, inode) => {
      const isNew = inode !== this.#inode;
      const rest = isNew ? this.#readRest() : [];
      if (isNew || sizeBytes < this.#offset) {
        this.#offset = 0;
        this.#partial = Buffer.alloc(0);
      }
      this.#inode = inode;
      return [...rest, ...this.#readOn(file, sizeBytes)];
    });
  }

  /** Returns the unread lines of the file that was rotated away. */
  #readRest(): string[] {
    return this.#withFile(this.#fullPath, (file, sizeBytes, inode) =>
      inode === this.#inode ? this.#readOn(file, sizeBytes) : [],
    );
  }

  #readOn(file: number, sizeBytes: number): string[] {
    const bytes = readAt(file, this.#offset, Math.max(0, sizeBytes - this.#offset));
    this.#offset += bytes.length;
    return this.#takeLines(bytes);
  }

  #takeLines(bytes: Buffer): string[] {
    const all = Buffer.concat([this.#partial, bytes]);
    const end = all.lastIndexOf(0x0a) + 1;
    this.#partial = all.subarray(end);
    const text = all.subarray(0, end).toString();
    return text.split('\n').filter((line) => line !== '');
  }

  #withFile(
    path: string,
    work: (file: number, sizeBytes: number, inode: number) => string[],
  ): string[] {
    let file: number;
    try {
      file = openSync(path, 'r');
    } catch (error) {
      // A node that never ran has no log.
      if (hasCode(error, 'ENOENT')) return [];
      throw error;
    }
    try {
      const status = fstatSync(file);
      if (this.#inode === -1) this.#inode = status.ino;
      return work(file, status.size, status.ino);
    } finally {
      closeSync(file);
    }
  }
}

function countLines(bytes: Buffer): number {
  let count = 0;
  for (const byte of bytes) if (byte === 0x0a) count += 1;
  return count;
}

function readAt(file: number, position: number, length: number): Buffer {
  const buffer = Buffer.alloc(length);
  const readBytes = readSync(file, buffer, 0, length, position);
  return buffer.subarray(0, readBytes);
}
