/**
 * A whole state to make a cluster of.
 */

import { nodeFileSystem } from '../platform/node/node-file-system.js';
import type { SnapshotEnd, SnapshotPart } from '../wire/snapshot-codec.js';
import { nextTurn } from './ended.js';
import { withIo } from '../storage/format/storage-errors.js';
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
  const file = withIo(path, 'opening', () => nodeFileSystem.open(path, 'read'));
  let snapshotIdx = 0;
  try {
    for (const read of readOpenSnapshot(file, path)) {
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
      for (const { part } of readOpenSnapshot(file, path)) if (part.kind !== 'end') yield part;
    },
    close: () => file.close(),
  };
}
