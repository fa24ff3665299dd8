/**
 * The segments and snapshots that the next start needs, with an open handle for each (D50).
 *
 * A file's status only raises a suspicion, and its contents decide. Inode numbers change by themselves
 * on some file systems, and `chmod` or a hard link changes the time of an intact file.
 */

import type { FileHandle, FileStatus, FileSystem } from '../../../base/platform/ports/index.ts';
import { RECORD_HEADER_BYTES } from '../format/record.ts';
import type { RecordsEnd } from '../log/segment-writer.ts';
import type { Sample } from './file-contents.ts';

export interface NeededFile {
  readonly path: string;
  readonly kind: 'segment' | 'snapshot';
  handle?: FileHandle | undefined;
  /** The status at which the contents were last found intact. */
  seen?: FileStatus | undefined;
  /** The size when the file was first opened. A snapshot must keep it. */
  sizeBytes?: number | undefined;
  /** Where the records of a closed segment end. */
  end?: RecordsEnd | undefined;
  /** Set for a segment that this process has written, until it is closed and verified in full. */
  sample?: Sample | undefined;
  /** Whether the file awaits a repair, for which the log is suspended. */
  isSuspect?: boolean;
  /** Set if neither the path nor the handle has the contents. `stamp` is that of the path then. */
  loss?: { readonly kind: 'missing' | 'damaged'; readonly stamp: string } | undefined;
  /** Set if the segment is damaged but compacted. It is neither checked nor a stray until its trim. */
  isGivenUp?: boolean;
}

/** A value that changes when a file is written, or when another file takes its name. */
export function stampOf(status: FileStatus | undefined): string {
  return status === undefined ? '' : `${status.changedAt ?? status.identity} ${status.sizeBytes}`;
}

export class NeededFiles {
  readonly #fileSystem: FileSystem;
  /** Runs a step that the log can do without. */
  readonly #try: (step: () => void) => void;
  /** The files by path, oldest first. */
  readonly #files = new Map<string, NeededFile>();
  #maxHandles = 0;
  #handleCount = 0;
  #pinned: NeededFile | undefined;
  #areInodesStable = true;
  /** The former handle of a last segment that seemed replaced, and where its records ended. */
  #witness:
    | { readonly handle: FileHandle; readonly path: string; readonly offset: number }
    | undefined;

  constructor(fileSystem: FileSystem, attempt: (step: () => void) => void) {
    this.#fileSystem = fileSystem;
    this.#try = attempt;
  }

  get all(): NeededFile[] {
    return [...this.#files.values()].filter(({ isGivenUp }) => isGivenUp !== true);
  }

  get hasGivenUp(): boolean {
    return this.all.length < this.#files.size;
  }

  get(path: string): NeededFile | undefined {
    return this.#files.get(path);
  }

  /** False once the file was trimmed, or a new snapshot has taken its name. */
  has(file: NeededFile): boolean {
    return this.#files.get(file.path) === file;
  }

  /** Keeps the newest `maxHandles` files open from now on. */
  hold(maxHandles: number): void {
    this.#maxHandles = maxHandles;
    for (const file of this.#files.values()) this.#open(file);
  }

  add(file: NeededFile): void {
    this.release(file.path);
    this.#files.set(file.path, file);
    if (this.#maxHandles > 0) this.#open(file);
  }

  release(path: string): void {
    const file = this.#files.get(path);
    this.#files.delete(path);
    if (file !== undefined && file !== this.#pinned) this.#close(file);
  }

  /** Keeps the handle open until the next call, even if the file is released during a read. */
  pin(file: NeededFile | undefined): void {
    const previous = this.#pinned;
    this.#pinned = file;
    if (previous !== undefined && !this.has(previous)) this.#close(previous);
  }

  /** Whether the path, which has this status, has lost the file or a part of a segment. */
  isDisplaced(file: NeededFile, status: FileStatus | undefined): boolean {
    if (status?.kind !== 'file') return true;
    if (stampOf(status) === stampOf(file.seen)) return false;
    if (file.kind === 'segment' && status.sizeBytes < (file.seen?.sizeBytes ?? 0)) return true;
    return this.#isAnotherInode(file, status);
  }

  /**
   * Accepts the file at the path, whose contents were right when it had this status. `tailOffset` is
   * where the log will write next, if this is its last segment.
   */
  adopt(file: NeededFile, status: FileStatus, tailOffset: number | undefined): void {
    const { handle, path } = file;
    if (handle !== undefined) {
      const isWitness = tailOffset !== undefined && this.#isAnotherInode(file, status);
      // If this file has been deleted too, this throws while the old handle is still open.
      file.handle = this.#fileSystem.open(path, 'read');
      if (isWitness) {
        this.#closeWitness();
        this.#witness = { handle, path, offset: tailOffset };
      } else handle.close();
    }
    file.seen = status;
    file.isSuspect = false;
    file.loss = undefined;
  }

  /**
   * If a write to an adopted segment shows through its former handle, both are one file, whose inode
   * number has changed. From then on, only the time and the contents reveal a replaced file.
   */
  testInodes(tailPath: string, durableEnd: number): void {
    const witness = this.#witness;
    if (witness === undefined || (witness.path === tailPath && witness.offset === durableEnd))
      return;
    const bytes = witness.handle.read(witness.offset, RECORD_HEADER_BYTES);
    if (bytes.some((byte) => byte !== 0)) this.#areInodesStable = false;
    this.#closeWitness();
  }

  close(): void {
    for (const path of this.#files.keys()) this.release(path);
    this.#closeWitness();
  }

  #isAnotherInode({ handle, seen }: NeededFile, status: FileStatus): boolean {
    return this.#areInodesStable && status.identity !== (handle?.identity?.() ?? seen?.identity);
  }

  #open(file: NeededFile): void {
    if (this.#handleCount >= this.#maxHandles) {
      const oldest = this.all.find(({ handle, isSuspect }) => handle && isSuspect !== true);
      if (oldest !== undefined) this.#close(oldest);
    }
    this.#try(() => {
      const seen = this.#fileSystem.status(file.path);
      file.seen = seen;
      file.sizeBytes = seen?.sizeBytes;
      if (this.#handleCount >= this.#maxHandles) return;
      file.handle = this.#fileSystem.open(file.path, 'read');
      this.#handleCount += 1;
      if (seen !== undefined && this.#isAnotherInode(file, seen)) this.#areInodesStable = false;
    });
  }

  #close(file: NeededFile): void {
    const { handle } = file;
    if (handle === undefined) return;
    file.handle = undefined;
    this.#handleCount -= 1;
    this.#try(() => handle.close());
  }

  #closeWitness(): void {
    this.#try(() => this.#witness?.handle.close());
    this.#witness = undefined;
  }
}
