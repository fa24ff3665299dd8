/**
 * The last line of the LOCK file, in which a node notes the number of its last segment (D50).
 *
 * A segment refers only to its predecessor, so a log without its last segment is a valid, shorter log.
 * The note is written once the segment's name is durable, and is never synced. It can therefore be
 * old, torn or absent, but never ahead of an intact log. Every release replaces the file at its start.
 */

import { crc32 } from '../../../base/codec/checksum.js';
import type { FileHandle, FileSystem, FileSystemError } from '../../platform/ports/index.js';
import { hex16 } from '../format/segment-header.js';
import { ioError } from '../format/storage-errors.js';
import { LOCK_FILE } from './data-directory.js';

export class TailNote {
  readonly #handle: FileHandle;
  readonly #offset: number;

  /** The file stays open, so a note never reaches a directory that has taken this one's place. */
  constructor(fileSystem: FileSystem, path: string) {
    this.#handle = fileSystem.open(`${path}/${LOCK_FILE}`, 'readWrite');
    this.#offset = this.#handle.size();
  }

  /** All lines have the same length, so each overwrites the previous one. */
  write(seq: number): void {
    this.#handle.writeSync(new TextEncoder().encode(lineOf(seq)), this.#offset);
  }

  close(): void {
    this.#handle.close();
  }
}

/** Returns the number of a segment that the log has reached, or 0 if there is no intact note. */
export function readTailNote(fileSystem: FileSystem, path: string): number {
  const file = `${path}/${LOCK_FILE}`;
  try {
    const text = new TextDecoder().decode(fileSystem.readFile(file));
    const seq = Number.parseInt(/last segment ([0-9a-f]{16}) /.exec(text)?.[1] ?? '0', 16);
    return text.endsWith(lineOf(seq)) ? seq : 0;
  } catch (error) {
    // The file is optional, and may be left from a process of another user.
    const { code } = error as FileSystemError;
    if (code === 'ENOENT' || code === 'EACCES') return 0;
    throw ioError(file, 'reading', error);
  }
}

function lineOf(seq: number): string {
  const checksum = crc32(new TextEncoder().encode(hex16(seq)));
  return `last segment ${hex16(seq)} ${checksum.toString(16).padStart(8, '0')}\n`;
}
