/**
 * The last two lines of the LOCK file, in which a node notes how far its log reaches (D50).
 *
 * A log without its last segment, or with an older copy of it, is a valid, shorter log. The note lets
 * recovery reject it. The note can be old, torn or absent, but is never ahead of an intact log. Every
 * release replaces the file at its start. Release 0.8.0 reads only the last line.
 */

import { crc32 } from '../../../base/codec/checksum.ts';
import type {
  FileHandle,
  FileSystem,
  FileSystemError,
} from '../../../base/platform/ports/index.ts';
import { hex16 } from '../format/segment-header.ts';
import { ioError, ShortLogError } from '../format/storage-errors.ts';
import { LOCK_FILE } from './data-directory.ts';

/** A segment and a record that the log has reached. Each is 0 if it is not known. */
export interface NotedTail {
  readonly seq: number;
  readonly lsn: number;
}

const NOTE_BYTES = encode({ seq: 0, lsn: 0 }).length;

export class TailNote {
  readonly #fileSystem: FileSystem;
  readonly #path: string;
  /** The file stays open, so `write` never reaches a directory that has taken this one's place. */
  #file: { readonly handle: FileHandle; readonly offset: number } | undefined;
  /** Identifies the last durable note, so that a waiting repair does not sync it at every check. */
  #synced: string | undefined;

  constructor(fileSystem: FileSystem, path: string) {
    this.#fileSystem = fileSystem;
    this.#path = path;
  }

  /** Opens the file that has the name now, and creates one if that is missing or another user's. */
  open(): void {
    const fileSystem = this.#fileSystem;
    const path = `${this.#path}/${LOCK_FILE}`;
    const hasNote = readTailNote(fileSystem, this.#path).lsn > 0;
    let handle: FileHandle;
    try {
      handle = fileSystem.open(path, 'readWrite');
    } catch (error) {
      if (!isUnavailable(error)) throw error;
      if (fileSystem.status(path) !== undefined) fileSystem.remove(path);
      handle = fileSystem.open(path, 'create');
    }
    this.close();
    this.#file = { handle, offset: Math.max(0, handle.size() - (hasNote ? NOTE_BYTES : 0)) };
  }

  /** Each note overwrites the previous one, so it needs no free space. It is not synced. */
  write(tail: NotedTail): void {
    this.#file?.handle.writeSync(encode(tail), this.#file.offset);
  }

  /** Makes sure that the next start finds this note, even if the file was deleted or replaced. */
  writeDurably(tail: NotedTail): void {
    const describe = (): string | undefined => {
      const changedAt = this.#fileSystem.status(`${this.#path}/${LOCK_FILE}`)?.changedAt;
      return changedAt && `${tail.seq} ${tail.lsn} ${changedAt}`;
    };
    if (this.#synced !== undefined && this.#synced === describe()) return;
    this.open();
    this.write(tail);
    this.#file!.handle.syncNow();
    this.#fileSystem.syncDirectory(this.#path);
    this.#synced = describe();
  }

  close(): void {
    const file = this.#file;
    this.#file = undefined;
    file?.handle.close();
  }
}

export function readTailNote(fileSystem: FileSystem, path: string): NotedTail {
  const file = `${path}/${LOCK_FILE}`;
  try {
    const text = new TextDecoder().decode(fileSystem.readFile(file));
    const before = text.slice(0, -lineOf('segment', 0).length);
    return { seq: lastNumberIn(text, 'segment'), lsn: lastNumberIn(before, 'record') };
  } catch (error) {
    if (isUnavailable(error)) return { seq: 0, lsn: 0 };
    throw ioError(file, 'reading', error);
  }
}

/** Throws OMNIKV_CORRUPT_DATA if the last segment, `file`, ends before the noted record. */
export function requireNotedRecord(
  { lsn }: NotedTail,
  file: string,
  end: { readonly offset: number; readonly position: { readonly nextLsn: number } },
): void {
  const lastLsn = end.position.nextLsn - 1;
  if (lastLsn >= lsn) return;
  const what = `the log ends with record ${lastLsn}, but had reached record ${lsn}; the file was cut, or replaced by an older copy`;
  throw new ShortLogError(`${file} at offset ${end.offset}: ${what}`, end.offset);
}

/** The file is optional, and may be left from a process of another user. */
function isUnavailable(error: unknown): boolean {
  const { code } = error as FileSystemError;
  return code === 'ENOENT' || code === 'EACCES';
}

function lastNumberIn(text: string, unit: 'record' | 'segment'): number {
  const number = Number.parseInt(/ ([0-9a-f]{16}) [0-9a-f]{8}\n$/.exec(text)?.[1] ?? '0', 16);
  return text.endsWith(lineOf(unit, number)) ? number : 0;
}

function encode({ seq, lsn }: NotedTail): Uint8Array {
  return new TextEncoder().encode(lineOf('record', lsn) + lineOf('segment', seq));
}

function lineOf(unit: 'record' | 'segment', number: number): string {
  const checksum = crc32(new TextEncoder().encode(hex16(number)));
  return `last ${unit} ${hex16(number)} ${checksum.toString(16).padStart(8, '0')}\n`;
}
