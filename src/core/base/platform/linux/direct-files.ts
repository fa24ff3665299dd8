/**
 * Log files that bypass the page cache, using O_DIRECT and O_DSYNC (D32).
 *
 * A single system call makes up to 1 MiB durable, with no page allocation or copy in the kernel. In
 * return, writes must be whole blocks from page-aligned memory. The last block, which is usually
 * only partly full, is therefore kept in memory and rewritten with the next batch. A rewrite must
 * repeat the block's existing bytes exactly, and pad the rest with zeros.
 */

import * as fs from 'node:fs';

import { assert } from '../../assert.ts';
import { FILL_BYTES } from '../../limits.ts';
import { alignedMemory } from '../node/aligned-memory.ts';
import { NodeFileHandle } from '../node/node-file-system.ts';
import type { DirectFiles, FileHandle, LogFile } from '../ports/index.ts';
import { alignUp, BLOCK_BYTES, ifSupported, openDirectly, O_DIRECT } from './direct-access.ts';

type Done = (error: Error | undefined) => void;

/** The most bytes that one system call writes. */
const STAGE_BYTES = 1_048_576;
/**
 * The size of the region of zeros for preallocating a file. It has one extra block, because such a
 * write may start in the middle of a block that is already zero.
 */
const ZERO_BYTES = FILL_BYTES + BLOCK_BYTES;

const { O_DSYNC, O_RDWR, O_CREAT, O_EXCL } = fs.constants;

/** Whole blocks of a file, ready to be written. */
interface StagedBlocks {
  readonly blocks: Uint8Array;
  readonly position: number;
  /** The number of the caller's bytes that the blocks contain. */
  readonly takenBytes: number;
}

/** The aligned memory of one log: a staging buffer for writes, and a region of zeros. */
class Stage {
  readonly #memory: Uint8Array;
  readonly #zeros: Uint8Array;
  /** The file whose last block is in the staging buffer. */
  holder: LogFile | undefined;

  constructor(memory: Uint8Array) {
    this.#memory = memory.subarray(0, STAGE_BYTES);
    this.#zeros = memory.subarray(STAGE_BYTES, STAGE_BYTES + ZERO_BYTES);
  }

  static readonly bytes = STAGE_BYTES + ZERO_BYTES;

  /** The buffer into which a file's last block is read when the file is opened. */
  get lastBlock(): Uint8Array {
    return this.#memory.subarray(0, BLOCK_BYTES);
  }

  /** Returns zeros. This region is never written, so it maps to the kernel's shared zero page. */
  zeros(length: number): Uint8Array {
    assert(length <= ZERO_BYTES, 'zeros are written in pieces');
    return this.#zeros.subarray(0, alignUp(length));
  }

  /**
   * Stages as many bytes as fit, after the bytes that the block already holds before `position`.
   */
  put(bytes: Uint8Array, position: number): StagedBlocks {
    const before = position % BLOCK_BYTES;
    const takenBytes = Math.min(bytes.length, STAGE_BYTES - before);
    const end = before + takenBytes;
    this.#memory.set(bytes.subarray(0, takenBytes), before);
    this.#memory.fill(0, end, alignUp(end));
    const blocks = this.#memory.subarray(0, alignUp(end));
    return { blocks, position: position - before, takenBytes };
  }

  /**
   * Moves the last written block to the front, because the next write rewrites it unless it is
   * full.
   */
  keepLast({ blocks }: StagedBlocks): void {
    this.#memory.copyWithin(0, blocks.length - BLOCK_BYTES, blocks.length);
  }
}

class DirectLogFile implements LogFile {
  readonly #file: FileHandle;
  readonly #stage: Stage;
  #end: number;
  #isBusy = false;

  constructor(descriptor: number, stage: Stage, end: number) {
    this.#file = new NodeFileHandle(descriptor);
    this.#stage = stage;
    this.#end = end;
  }

  write(bytes: Uint8Array, position: number, done: Done): void {
    this.#begin(position);
    const writeRest = (rest: Uint8Array): void => {
      const staged = this.#stage.put(rest, this.#end);
      this.#file.write(staged.blocks, staged.position, (error) => {
        if (error === undefined) this.#ended(staged);
        const left = rest.subarray(staged.takenBytes);
        if (error === undefined && left.length > 0) {
          writeRest(left);
          return;
        }
        this.#isBusy = false;
        done(error);
      });
    };
    writeRest(bytes);
  }

  writeNow(bytes: Uint8Array, position: number): void {
    this.#begin(position);
    for (let rest = bytes; rest.length > 0;) {
      const staged = this.#stage.put(rest, this.#end);
      this.#file.writeSync(staged.blocks, staged.position);
      this.#ended(staged);
      rest = rest.subarray(staged.takenBytes);
    }
    this.#isBusy = false;
  }

  fill(position: number, length: number, done: Done): void {
    const before = position % BLOCK_BYTES;
    assert(position - before >= this.#end, 'a fill starts after the written data');
    this.#file.write(this.#stage.zeros(before + length), position - before, done);
  }

  /** Does nothing, because O_DSYNC has already made every write durable. */
  sync(done: Done): void {
    done(undefined);
  }

  identity(): string | undefined {
    return this.#file.identity?.();
  }

  close(): void {
    this.#file.close();
  }

  /**
   * Checks a write's preconditions. A write at another position, or with another file's last block
   * staged, would corrupt existing data.
   */
  #begin(position: number): void {
    assert(!this.#isBusy, 'D14: two writes at a time');
    assert(position === this.#end, 'a write begins where the last one ended');
    assert(position === 0 || this.#stage.holder === this, 'another file was written since');
    this.#stage.holder = this;
    this.#isBusy = true;
  }

  #ended(staged: StagedBlocks): void {
    this.#end += staged.takenBytes;
    this.#stage.keepLast(staged);
  }
}

/** Opens the segments of one log. They are written one after another, and share one buffer. */
export class NodeDirectFiles implements DirectFiles {
  #stage: Stage | undefined;

  /**
   * Reads the file's last block, which the first write needs and which also tests for direct I/O.
   */
  open(path: string, end: number): LogFile | undefined {
    const memory = O_DIRECT === undefined ? undefined : alignedMemory(Stage.bytes);
    if (memory === undefined) return undefined;
    const stage = new Stage(memory);
    const descriptor = openDirectly(path, O_DSYNC);
    if (descriptor === undefined) return undefined;
    const heldBytes = end % BLOCK_BYTES;
    let isHeld = false;
    try {
      const count = ifSupported(() =>
        fs.readSync(descriptor, stage.lastBlock, 0, BLOCK_BYTES, end - heldBytes),
      );
      // The first write rewrites these bytes, so a short read would lose data.
      isHeld = count !== undefined && count >= heldBytes;
    } finally {
      if (!isHeld) fs.closeSync(descriptor);
    }
    if (!isHeld) return undefined;
    this.#stage = stage;
    const file = new DirectLogFile(descriptor, stage, end);
    stage.holder = file;
    return file;
  }

  create(path: string): LogFile {
    assert(O_DIRECT !== undefined && this.#stage !== undefined, 'direct writes were not tried');
    const flags = O_RDWR | O_DIRECT | O_DSYNC | O_CREAT | O_EXCL;
    return new DirectLogFile(fs.openSync(path, flags, 0o600), this.#stage, 0);
  }
}
