/**
 * Large files that are written and read past the page cache, with O_DIRECT.
 *
 * The kernel takes whole blocks from page-aligned memory, so what was appended last waits here until
 * its block is full; a sync writes it with zeros behind it, and gives the file its length. Each open
 * file has memory of its own: the log's writes (direct-files.ts) never meet these.
 */

import * as fs from 'node:fs';

import { assert } from '../../assert.js';
import { SNAPSHOT_RUN_BYTES } from '../../limits.js';
import { alignedMemory } from '../node/aligned-memory.js';
import type { LargeFile, LargeFiles, ReadDone } from '../ports/index.js';
import { readFully, type ReadOnce } from '../node/read-fully.js';
import { writeFully } from '../node/write-fully.js';
import { alignUp, BLOCK_BYTES, ifTaken, openDirectly } from './direct-access.js';

type Done = (error: Error | undefined) => void;

/** What one system call writes or reads at most: small pieces leave the disk to the log between. */
const STAGE_BYTES = SNAPSHOT_RUN_BYTES + BLOCK_BYTES;

class DirectLargeFile implements LargeFile {
  readonly #descriptor: number;
  readonly #memory: Uint8Array;
  readonly #closed: () => void;
  /** Where the memory's first byte belongs in the file. */
  #position = 0;
  /** What waits in the memory for the rest of its block. */
  #heldBytes = 0;
  #isBusy = false;

  /** `memory` is free again when `closed` is called. */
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

  /** The blocks that hold `at` and what follows it, as far as the memory reaches. */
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
  /** Memory of files that were closed. Each piece reserves 8 GiB of addresses. */
  readonly #idle: Uint8Array[] = [];

  /** Tried by reading the first block: some file systems refuse only then. */
  open(path: string): LargeFile | undefined {
    const descriptor = openDirectly(path);
    if (descriptor === undefined) return undefined;
    const memory = this.#idle.pop() ?? alignedMemory(STAGE_BYTES);
    if (memory === undefined) {
      fs.closeSync(descriptor);
      return undefined;
    }
    const file = new DirectLargeFile(descriptor, memory, () => this.#idle.push(memory));
    const count = ifTaken(() => fs.readSync(descriptor, memory, 0, BLOCK_BYTES, 0));
    if (count !== undefined) return file;
    file.close();
    return undefined;
  }
}
