/**
 * Neighbouring chunks of a snapshot, which one write brings to the disk.
 *
 * A write takes some turns of a busy event loop, however small it is. Chunk by chunk, a large snapshot would be written
 * more slowly than the log grows.
 */

import { SNAPSHOT_CHUNK_BYTES, SNAPSHOT_RUN_BYTES } from '../limits.js';
import { ByteWriter } from '../wire/byte-writer.js';

export class ChunkRun {
  readonly #writer = new ByteWriter(new Uint8Array(0));

  /** The next chunk may not fit. */
  get isFull(): boolean {
    return this.#writer.sizeBytes + SNAPSHOT_CHUNK_BYTES > SNAPSHOT_RUN_BYTES;
  }

  /** Copies it. */
  add(chunk: Uint8Array): void {
    this.#writer.fixedBytes(chunk);
  }

  /** The next run is written over it. */
  take(): Uint8Array {
    const bytes = this.#writer.view(0);
    this.#writer.rewind(0);
    return bytes;
  }
}
