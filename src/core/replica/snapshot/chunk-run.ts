/**
 * Neighbouring chunks of a snapshot, which one write brings to the disk.
 *
 * A write takes some turns of a busy event loop, however small it is. Chunk by chunk, a large snapshot would be written
 * more slowly than the log grows.
 */

import { SNAPSHOT_CHUNK_BYTES, SNAPSHOT_RUN_BYTES } from '../../limits.js';
import type { SnapshotDone, SnapshotWriter } from '../../storage/snapshot/snapshot-store.js';
import { ByteWriter } from '../../codec/byte-writer.js';
import { crc32OfChunk } from '../../wire/snapshot-codec.js';

export class ChunkRun {
  readonly #writer = new ByteWriter(new Uint8Array(0));
  #checksum = 0;

  /** The next chunk may not fit. */
  get isFull(): boolean {
    return this.#writer.sizeBytes + SNAPSHOT_CHUNK_BYTES > SNAPSHOT_RUN_BYTES;
  }

  /** Copies it. It was just made, or checked. */
  add(chunk: Uint8Array): void {
    this.#writer.fixedBytes(chunk);
    this.#checksum = crc32OfChunk(chunk, this.#checksum);
  }

  /** The next run is written over this one, so nothing may be added until `done`. */
  writeTo(file: SnapshotWriter, done: SnapshotDone): void {
    file.write(this.#writer.view(0), done, this.#checksum);
    this.#writer.rewind(0);
    this.#checksum = 0;
  }
}
