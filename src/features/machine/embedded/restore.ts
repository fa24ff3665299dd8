/**
 * Starts the nodes of a new cluster from a backup or from a survivor's directory (F13).
 *
 * Every founder reads its own copy of the source. The founding compares the copies, and its
 * `Origin` lets each founder write the same first snapshot before it votes.
 */

import { OmnikvError } from '../../../core/base/errors.ts';
import type { PersistentStorage } from '../../../core/log/storage/index.ts';
import type { AnyMachine } from '../state/machine.ts';
import type { Admission, Origin } from './node-directory.ts';
import type { EmbeddedSettings } from './settings.ts';

export interface RestoreSource {
  /** The same for all copies of the source. */
  readonly id: string;
  /** Writes the state into an unused log. It is durable once the storage is closed. */
  fill(storage: PersistentStorage<Uint8Array>, origin: Origin): Promise<void>;
}

/** The key-value store's code for backups, which belongs to a higher layer. */
export interface BackupTools {
  readonly openSource: (machine: AnyMachine, path: string) => Promise<RestoreSource>;
  /** Creates a durable file that has its name only when it is complete, and replaces nothing. */
  readonly writeFile: (
    path: string,
    chunks: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ) => Promise<void>;
}

/** A node may restart with its source, but any other source must neither replace data nor be ignored. */
export function checkSource(
  { directory, restoreFrom }: EmbeddedSettings,
  known: Admission | undefined,
  source: RestoreSource | undefined,
): void {
  if (known === undefined || source === undefined || known.origin?.sourceId === source.id) return;
  const message = `${directory} belongs to a cluster that was not restored from the present content of ${restoreFrom}`;
  throw new OmnikvError('OMNIKV_STORAGE_EXISTS', message, {
    suggestions: [
      'To restore, give every node a new, empty dir.',
      'To continue with the data in this directory, omit restoreFrom.',
    ],
  });
}

/** Writes the first snapshot if the node has founded a restored cluster and lacks it. Returns whether it did. */
export async function fillIfNeeded(
  { pid }: EmbeddedSettings,
  storage: PersistentStorage<Uint8Array>,
  { origin, founders }: Admission,
  source: RestoreSource | undefined,
): Promise<boolean> {
  if (origin === undefined || !(pid in founders) || storage.state().snapshotIdx > 0) return false;
  if (source === undefined) {
    throw new OmnikvError('OMNIKV_DATA_MISSING', `the restore of node ${pid} is not finished`, {
      suggestions: ['Start the node again with the same restoreFrom as the other nodes.'],
    });
  }
  await source.fill(storage, origin);
  return true;
}
