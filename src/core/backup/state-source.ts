/**
 * A whole state to make a cluster of.
 */

import type { SnapshotEnd, SnapshotPart } from '../wire/snapshot-codec.js';
import { nextTurn } from './ended.js';
import { openBackup } from './open-backup.js';
import { readOpenSnapshot } from './read-snapshot.js';

export type StatePart = Exclude<SnapshotPart, SnapshotEnd>;

export interface StateSource {
  /** The state holds the entries below. */
  readonly snapshotIdx: number;
  /** All but the end, as often as it is asked for. */
  parts(): Iterable<StatePart>;
  close(): void;
}

/**
 * Reads the whole file once, so that a damaged one is refused before anything is made. It stays open: `restore --force`
 * moves what lies in the data of the old cluster.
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
