/** Copies a node's snapshot file over the client connection, with several pieces in flight. */

import type { Client } from '../../../core/client/index.ts';
import { TemporaryFile } from '../../../core/files/index.ts';
import {
  MAX_SNAPSHOT_PIECES_IN_FLIGHT,
  SNAPSHOT_DOWNLOAD_IDLE_MS,
  SNAPSHOT_PIECE_BYTES,
} from '../../../core/base/limits.ts';

/** Returns undefined if the node no longer has the snapshot. The caller must close the file. */
export async function downloadSnapshot(
  client: Pick<Client, 'send'>,
  { node, snapshotIdx }: { readonly node: number; readonly snapshotIdx: number },
  signal: AbortSignal | undefined,
): Promise<TemporaryFile | undefined> {
  const options = { node, signal, deadlineMs: SNAPSHOT_DOWNLOAD_IDLE_MS, isTransfer: true };
  const request = (position: number) => {
    const piece = client.send({ kind: 'snapshotBytes', snapshotIdx, position }, options);
    // After one piece has failed, the later ones are never awaited.
    piece.catch(() => undefined);
    return piece;
  };
  const file = new TemporaryFile();
  let isComplete = false;
  try {
    const pending = [request(0)];
    let next = SNAPSHOT_PIECE_BYTES;
    for (let piece = pending.shift(); piece !== undefined; piece = pending.shift()) {
      const { sizeBytes, bytes } = await piece;
      if (sizeBytes === 0) return undefined;
      file.append(bytes);
      while (next < sizeBytes && pending.length < MAX_SNAPSHOT_PIECES_IN_FLIGHT) {
        pending.push(request(next));
        next += SNAPSHOT_PIECE_BYTES;
      }
    }
    isComplete = true;
    return file;
  } finally {
    if (!isComplete) file.close();
  }
}
