/**
 * A large file that is written through the page cache, for systems without direct I/O.
 *
 * Each piece is synced before the next is written, as many dirty pages would delay the log's syncs.
 */

import type { FileHandle, LargeFile, ReadDone } from '../../../base/platform/ports/index.ts';

type Done = (error: Error | undefined) => void;

export class BufferedLargeFile implements LargeFile {
  readonly #handle: FileHandle;
  readonly #isHalted: () => boolean;
  #end = 0;

  /** Once `isHalted` returns true, a write in flight is not followed by a sync (D17). */
  constructor(handle: FileHandle, isHalted: () => boolean) {
    this.#handle = handle;
    this.#isHalted = isHalted;
  }

  append(bytes: Uint8Array, done: Done): void {
    this.#handle.write(bytes, this.#end, (error) => {
      this.#end += bytes.length;
      if (error === undefined && !this.#isHalted()) this.#handle.sync(done);
      else done(error);
    });
  }

  sync(done: Done): void {
    this.#handle.sync(done);
  }

  read(position: number, memory: Uint8Array, done: ReadDone): void {
    this.#handle.startRead(position, memory.length, (error, bytes) => {
      memory.set(bytes);
      done(error, memory.subarray(0, bytes.length));
    });
  }

  close(): void {
    this.#handle.close();
  }
}
