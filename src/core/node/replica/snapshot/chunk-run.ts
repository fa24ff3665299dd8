/**
 * Collects consecutive chunks of a snapshot, so that one disk write stores them all.
 *
 * Even a small write takes several turns of a busy event loop. With one write per chunk, a large
 * snapshot would be written more slowly than the log grows.
 */

import { SNAPSHOT_CHUNK_BYTES, SNAPSHOT_RUN_BYTES } from '../../../base/limits.ts';
import type { SnapshotDone, SnapshotWriter } from '../../../log/storage/snapshot/snapshot-store.ts';
import { ByteWriter } from '../../../base/codec/byte-writer.ts';
import { crc32OfChunk } from '../../../store/wire/snapshot-codec.ts';

export class ChunkRun {
  readonly #writer = new ByteWriter(new Uint8Array(0));
  #checksum = 0;

  /** Whether another chunk might not fit. */
  get isFull(): boolean {
    return this.#writer.sizeBytes + SNAPSHOT_CHUNK_BYTES > SNAPSHOT_RUN_BYTES;
  }

  /**
   * Copies the chunk. It must be freshly encoded or verified, as its stored checksum is trusted.
   */
  add(chunk: Uint8Array): void {
    this.#writer.fixedBytes(chunk);
    this.#checksum = crc32OfChunk(chunk, this.#checksum);
  }

  /** Writes the collected chunks. The buffer is reused, so do not call `add` until `done`. */
  writeTo(file: SnapshotWriter, done: SnapshotDone): void {
    file.write(this.#writer.view(0), done, this.#checksum);
    this.#writer.rewind(0);
    this.#checksum = 0;
  }
}
