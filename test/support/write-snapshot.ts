/** A snapshot file with meaningless chunks, which a log can name. */

import type { SnapshotStore } from '../../src/core/log/storage/index.ts';

/** Chunks that differ in size, bytes and number for each snapshot. */
export function snapshotChunks(snapshotIdx: number, count = 2): Uint8Array[] {
  return Array.from({ length: count }, (_, i) =>
    new Uint8Array(300 + 40 * i + (snapshotIdx % 100)).fill(snapshotIdx + i + 1),
  );
}

export async function writeSnapshot(
  store: SnapshotStore,
  snapshotIdx: number,
  chunks = snapshotChunks(snapshotIdx),
): Promise<void> {
  const writer = store.create(snapshotIdx);
  for (const chunk of chunks) await ended((done) => writer.write(chunk, done));
  await ended((done) => writer.finish(done));
}

export async function readSnapshot(store: SnapshotStore, snapshotIdx: number): Promise<Uint8Array> {
  const reader = store.open(snapshotIdx);
  const found = new Uint8Array(reader.sizeBytes);
  for (let at = 0; at < found.length; at += 256) {
    await ended((done) =>
      reader.read(at, 256, (error, bytes) => {
        found.set(bytes, at);
        done(error);
      }),
    );
  }
  reader.close();
  return found;
}

/** Rejects with the error, or if `done` was called inline. */
export function ended(start: (done: (error: Error | undefined) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    let isInline = true;
    start((error) => {
      if (isInline) reject(new Error('called inline'));
      else if (error === undefined) resolve();
      else reject(error);
    });
    isInline = false;
  });
}
