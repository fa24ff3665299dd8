/**
 * In-memory snapshot files, which outlive the process of their node.
 *
 * Each call completes in a later step of the scheduler, as on a disk. Setting `failure` fails a
 * writer's calls.
 */

import type { Scheduler } from '../../src/core/base/platform/ports/index.ts';
import { missingSnapshot } from '../../src/core/log/storage/format/storage-errors.ts';
import type {
  SnapshotReader,
  SnapshotStore,
  SnapshotWriter,
} from '../../src/core/log/storage/snapshot/snapshot-store.ts';

export class MemorySnapshots implements SnapshotStore {
  readonly files = new Map<number, Uint8Array>();
  /** If set, every call of a writer fails with this error. */
  failure: Error | undefined;
  freeBytes = Infinity;
  removals = 0;
  readCount = 0;
  readMs = 0;
  readonly #scheduler: Scheduler;
  readonly #namedIdx: () => number;

  constructor(scheduler: Scheduler, namedIdx: () => number) {
    this.#scheduler = scheduler;
    this.#namedIdx = namedIdx;
  }

  create(snapshotIdx: number): SnapshotWriter {
    const chunks: Uint8Array[] = [];
    let isAbandoned = false;
    const end = (done: (error: Error | undefined) => void, after = (): void => undefined): void => {
      this.#scheduler.defer(() => {
        if (isAbandoned) return;
        if (this.failure === undefined) after();
        done(this.failure);
      });
    };
    return {
      write: (chunk, done) => end(done, () => chunks.push(chunk.slice())),
      finish: (done) => end(done, () => this.files.set(snapshotIdx, Buffer.concat(chunks))),
      abandon: () => {
        isAbandoned = true;
      },
    };
  }

  open(snapshotIdx: number): SnapshotReader {
    const file = this.files.get(snapshotIdx);
    if (file === undefined) throw missingSnapshot(`snapshot ${snapshotIdx}`);
    return {
      sizeBytes: file.length,
      read: (position, length, done) => {
        this.readCount += 1;
        const end = (): void => done(undefined, file.slice(position, position + length));
        if (this.readMs > 0) this.#scheduler.after(this.readMs, end);
        else this.#scheduler.defer(end);
      },
      close: () => undefined,
    };
  }

  removeCovered(): void {
    this.removals += 1;
    for (const idx of this.files.keys()) if (idx !== this.#namedIdx()) this.files.delete(idx);
  }

  hasRoomFor(sizeBytes: number): boolean {
    return sizeBytes <= this.freeBytes;
  }

  reserve(): void {
    // Only `freeBytes` determines the free space here.
  }
}
