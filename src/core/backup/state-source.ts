/** A source of the complete state from which a cluster is restored. */

import type { SnapshotEnd, SnapshotPart } from '../wire/snapshot-codec.js';
import { nextTurn } from './ended.js';
import { openBackup } from './open-backup.js';
import { readOpenSnapshot } from './read-snapshot.js';

export type StatePart = Exclude<SnapshotPart, SnapshotEnd>;

export interface StateSource {
  /** The state reflects all log entries below this index. */
  readonly snapshotIdx: number;
  /**
   * Yields the state as decoded snapshot chunks, without the final `end`. This may be called
   * repeatedly.
   */
  parts(): Iterable<StatePart>;
  close(): void;
}

/**
 * Reads the whole file once, so that a damaged backup is rejected before anything is created. The
 * file stays open, because `restore --force` moves the old cluster's data, which may contain it.
 */
export async function backupSource(path: string): Promise<StateSource> {
  const { file, name } = await openBackup(path);
  let snapshotIdx = 0;
  try {
    for (const read of readOpenSnapshot(file, name)) {
      ({ snapshotIdx } = read);
      await nextTurn();
    }
  } catch (error) {
    file.close();
    throw error;
  }
  return {
    snapshotIdx,
    *parts() {
      for (const { part } of readOpenSnapshot(file, name)) if (part.kind !== 'end') yield part;
    },
    close: () => file.close(),
  };
}
