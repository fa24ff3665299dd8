/**
 * Reads the chunks of a snapshot file back and verifies each of them (D42). The file was intact
 * when it was written, but it can rot, shrink or disappear while the node runs.
 */

import { crc32OfRange } from '../../../base/codec/checksum.ts';
import { errorIdOf } from '../../../base/errors.ts';
import type {
  SnapshotReader,
  SnapshotStore,
} from '../../../log/storage/snapshot/snapshot-store.ts';
import { CHUNK_HEADER_BYTES, readChunkHeader } from '../../../store/wire/snapshot-codec.ts';
import type { FinishedSnapshot } from './snapshotter.ts';

export interface StoredSnapshotOptions {
  readonly store: Pick<SnapshotStore, 'open'>;
  /** Called if the file is missing or does not hold what was written. */
  readonly onDamage: (reason: string) => void;
  /** Called with a disk error, which must stop the node (D17). */
  readonly onFailure: (error: Error) => void;
}

export class StoredSnapshot {
  readonly #options: StoredSnapshotOptions;
  readonly #snapshot: FinishedSnapshot;
  #reader: SnapshotReader | undefined;

  constructor(snapshot: FinishedSnapshot, options: StoredSnapshotOptions) {
    this.#snapshot = snapshot;
    this.#options = options;
  }

  /**
   * Reads one chunk at a time. Calls exactly one of `done`, `onDamage` and `onFailure`, unless it
   * is closed first.
   */
  read(number: number, done: (chunk: Uint8Array) => void): void {
    const { info, positions } = this.#snapshot;
    const { onDamage, onFailure } = this.#options;
    const reader = this.#open();
    if (reader === undefined) return;
    if (reader.sizeBytes !== info.sizeBytes) {
      onDamage(`the file has ${reader.sizeBytes} bytes instead of ${info.sizeBytes}`);
      return;
    }
    const position = positions[number]!;
    const end = positions[number + 1] ?? info.sizeBytes;
    reader.read(position, end - position, (error, bytes) => {
      if (this.#reader !== reader) return;
      if (error !== undefined) onFailure(error);
      else if (isIntactChunk(bytes, info.snapshotIdx, number)) done(bytes);
      else onDamage(`the chunk at offset ${position} fails its checksum`);
    });
  }

  close(): void {
    this.#reader?.close();
    this.#reader = undefined;
  }

  #open(): SnapshotReader | undefined {
    try {
      return (this.#reader ??= this.#options.store.open(this.#snapshot.info.snapshotIdx));
    } catch (error) {
      if (errorIdOf(error) === 'OMNIKV_CORRUPT_DATA') this.#options.onDamage('the file is missing');
      else this.#options.onFailure(error as Error);
      return undefined;
    }
  }
}

/**
 * Checks every byte, including the padding, which no checksum covers but which the loader checks.
 */
export function isIntactChunk(bytes: Uint8Array, snapshotIdx: number, number: number): boolean {
  const header = bytes.length < CHUNK_HEADER_BYTES ? undefined : readChunkHeader(bytes);
  if (header?.sizeBytes !== bytes.length) return false;
  const bodyEnd = CHUNK_HEADER_BYTES + header.bodyBytes;
  return (
    header.snapshotIdx === snapshotIdx &&
    header.number === number &&
    crc32OfRange(bytes, CHUNK_HEADER_BYTES, bodyEnd) === header.bodyCrc &&
    bytes.subarray(bodyEnd).every((byte) => byte === 0)
  );
}
