/**
 * Reads and writes large files with O_DIRECT, bypassing the page cache.
 *
 * Direct I/O needs whole blocks in page-aligned memory, so a partial last block is buffered until
 * it fills. A sync writes that block padded with zeros, and then truncates the file to its true
 * length. Each open file has its own buffer, separate from the log's (direct-files.ts).
 */

import * as fs from 'node:fs';

import { assert } from '../../assert.ts';
import { SNAPSHOT_RUN_BYTES } from '../../limits.ts';
import { alignedMemory } from '../node/aligned-memory.ts';
import type { LargeFile, LargeFiles, ReadDone } from '../ports/index.ts';
import { readFully, type ReadOnce } from '../node/read-fully.ts';
import { writeFully } from '../node/write-fully.ts';
import { alignUp, BLOCK_BYTES, ifSupported, openDirectly } from './direct-access.ts';

type Done = (error: Error | undefined) => void;

/**
 * The most bytes per system call. Small transfers let the log's writes reach the disk in between.
 */
const STAGE_BYTES = SNAPSHOT_RUN_BYTES + BLOCK_BYTES;

class DirectLargeFile implements LargeFile {
  readonly #descriptor: number;
  readonly #memory: Uint8Array;
  readonly #closed: () => void;
  /** The file offset of the buffer's first byte. */
  #position = 0;
  /** The number of buffered bytes that do not fill a block yet. */
  #heldBytes = 0;
  #isBusy = false;

  /** `closed` is called when the file is closed and `memory` can be reused. */
  constructor(descriptor: number, memory: Uint8Array, closed: () => void) {
    this.#descriptor = descriptor;
    this.#memory = memory;
    this.#closed = closed;
  }

  append(bytes: Uint8Array, done: Done): void {
    const ended = this.#begin(done);
    const appendRest = (rest: Uint8Array): void => {
      const takenBytes = Math.min(rest.length, STAGE_BYTES - this.#heldBytes);
      this.#memory.set(rest.subarray(0, takenBytes), this.#heldBytes);
      this.#heldBytes += takenBytes;
      this.#writeFullBlocks((error) => {
        if (error !== undefined || takenBytes === rest.length) ended(error);
        else appendRest(rest.subarray(takenBytes));
      });
    };
    appendRest(bytes);
  }

  sync(done: Done): void {
    const ended = this.#begin(done);
    const sync = (error?: Error | null): void => {
      if (error) ended(error);
      else fs.fdatasync(this.#descriptor, (syncError) => ended(syncError ?? undefined));
    };
    if (this.#heldBytes === 0) {
      sync();
      return;
    }
    const end = this.#position + this.#heldBytes;
    this.#memory.fill(0, this.#heldBytes, alignUp(this.#heldBytes));
    this.#write(alignUp(this.#heldBytes), (error) => {
      if (error) ended(error);
      else fs.ftruncate(this.#descriptor, end, sync);
    });
  }

  read(position: number, memory: Uint8Array, done: ReadDone): void {
    assert(!this.#isBusy && this.#position + this.#heldBytes === 0, 'it is being written');
    this.#isBusy = true;
    readFully(
      (into, from, at, wasRead) => this.#readPiece(into.subarray(from), at, wasRead),
      memory,
      position,
      (error, bytes) => {
        this.#isBusy = false;
        done(error, bytes);
      },
    );
  }

  close(): void {
    fs.closeSync(this.#descriptor);
    this.#closed();
  }

  #begin(done: Done): Done {
    assert(!this.#isBusy, 'one call at a time');
    this.#isBusy = true;
    return (error) => {
      this.#isBusy = false;
      done(error);
    };
  }

  #writeFullBlocks(done: Done): void {
    const fullBytes = this.#heldBytes - (this.#heldBytes % BLOCK_BYTES);
    if (fullBytes === 0) {
      setImmediate(done, undefined);
      return;
    }
    this.#write(fullBytes, (error) => {
      this.#memory.copyWithin(0, fullBytes, this.#heldBytes);
      this.#position += fullBytes;
      this.#heldBytes -= fullBytes;
      done(error);
    });
  }

  #write(length: number, done: Done): void {
    writeFully(
      (from, offset, at, wrote) =>
        fs.write(this.#descriptor, from, offset, from.length - offset, at, wrote),
      this.#memory.subarray(0, length),
      this.#position,
      done,
    );
  }

  /** Reads the aligned blocks that start with offset `at`, as many as fit in the buffer. */
  #readPiece(into: Uint8Array, at: number, wasRead: Parameters<ReadOnce>[3]): void {
    const before = at % BLOCK_BYTES;
    const wantedBytes = Math.min(into.length, STAGE_BYTES - before);
    const length = alignUp(before + wantedBytes);
    fs.read(this.#descriptor, this.#memory, 0, length, at - before, (error, count) => {
      const foundBytes = error ? 0 : Math.max(0, Math.min(count - before, wantedBytes));
      into.set(this.#memory.subarray(before, before + foundBytes));
      wasRead(error, foundBytes);
    });
  }
}

export class NodeLargeFiles implements LargeFiles {
  /** The buffers of closed files. They are reused, as each reserves 8 GiB of address space. */
  readonly #idle: Uint8Array[] = [];

  /** Reads the first block as a test, because some file systems reject direct I/O only then. */
  open(path: string): LargeFile | undefined {
    const descriptor = openDirectly(path);
    if (descriptor === undefined) return undefined;
    const memory = this.#idle.pop() ?? alignedMemory(STAGE_BYTES);
    if (memory === undefined) {
      fs.closeSync(descriptor);
      return undefined;
    }
    const file = new DirectLargeFile(descriptor, memory, () => this.#idle.push(memory));
    let count: number | undefined;
    try {
      count = ifSupported(() => fs.readSync(descriptor, memory, 0, BLOCK_BYTES, 0));
    } finally {
      if (count === undefined) file.close();
    }
    return count === undefined ? undefined : file;
  }
}
