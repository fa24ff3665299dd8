/** A source of the complete state from which a cluster is restored. */

import { OmnikvError } from '../../../core/base/errors.ts';
import type { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';
import type { Grant, StoredUser } from '../../../core/store/kv/model/access.ts';
import { FragmentJoiner } from '../../../core/store/kv/redis/snapshot-fragments.ts';
import type { SnapshotEnd, SnapshotPart } from '../../../core/store/wire/snapshot-codec.ts';
import type { ReadingKey } from '../object-store/index.ts';
import { nextTurn } from './ended.ts';
import { openBackup, type OpenBackup } from './open-backup.ts';
import { readOpenSnapshot } from './read-snapshot.ts';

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

/** The Redis users of a state. Only its first part is read. */
export function usersOf(source: Pick<StateSource, 'parts'>): readonly StoredUser[] {
  const [head] = source.parts();
  return (head?.kind === 'head' ? head.access?.users : undefined) ?? [];
}

export function grantsOf(source: Pick<StateSource, 'parts'>): readonly Grant[] {
  const [head] = source.parts();
  return (head?.kind === 'head' ? head.access?.grants : undefined) ?? [];
}

/** A state in memory. No entry may be applied to it while the source is in use. */
export function memorySource(
  stateMachine: KvStateMachine,
  { clusterId, loggedBytes }: { readonly clusterId: string; readonly loggedBytes: number },
): StateSource {
  return {
    snapshotIdx: stateMachine.appliedIdx,
    *parts() {
      const frozen = stateMachine.freeze();
      const fragments = new FragmentJoiner();
      try {
        for (let part = frozen.next(); part !== undefined; part = frozen.next()) {
          // A restore writes only whole values, which the decoder of a backup has joined too.
          if (part.kind === 'fragment') yield fragments.add(part) ?? part;
          else yield part.kind === 'head' ? { ...part, clusterId, loggedBytes } : part;
        }
      } finally {
        frozen.thaw();
      }
    },
    close: () => undefined,
  };
}

/**
 * Reads the whole file once, so that a damaged backup is rejected before anything is created. The
 * file stays open, because `restore --force` moves the old cluster's data, which may contain it.
 */
export async function backupSource(path: string, key?: ReadingKey): Promise<StateSource> {
  return await sourceOfBackup(await openBackup(path, key));
}

/** Like `backupSource`, for a file that is open. */
export async function sourceOfBackup({ file, name }: OpenBackup): Promise<StateSource> {
  let snapshotIdx = 0;
  try {
    for (const read of readOpenSnapshot(file, name)) {
      ({ snapshotIdx } = read);
      if (read.part.kind === 'head' && read.part.machineName !== undefined)
        throw backupOfMachine(name, read.part.machineName);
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

function backupOfMachine(name: string, machineName: string): OmnikvError {
  const message = `${name} is a backup of machine ${JSON.stringify(machineName)}, not of the key-value store`;
  return new OmnikvError('OMNIKV_WRONG_MACHINE', message, {
    suggestions: ['Pass the file to replicate() as its option restoreFrom.'],
  });
}
