/** What all steps of `omnikv undo` share. */

import { errorIdOf } from '../../../../core/base/errors.ts';
import type { ReachedCluster } from '../../../../core/cluster/index.ts';
import type { Client } from '../../../../core/client/index.ts';
import type { Moment } from '../../../backup/archive/index.ts';
import type { ReadingKey } from '../../../backup/object-store/index.ts';
import { clusterExchange, readTime } from '../../../redis/key-readers/index.ts';
import type { UndoRequirements, NodeAccess } from '../../undo/index.ts';
import type { ReplacementFlags, SourceFlags } from '../import-flags.ts';
import type { SaveContext } from '../save-replaced.ts';

export interface UndoContext extends SaveContext, Pick<NodeAccess, 'nodeClient'> {
  /** The archive that the user has named. */
  readonly archive: string | undefined;
  readonly archiveKey: ReadingKey;
  readonly argv: readonly string[];
  readonly flags: SaveContext['flags'] &
    SourceFlags &
    ReplacementFlags & {
      readonly wait: number;
      /** False stands for --no-keep-jobs. Without either flag, the undo keeps the jobs if it can. */
      readonly 'keep-jobs'?: boolean | undefined;
    };
  /** `latest` stands for the state before the last flush. */
  readonly moment: Moment;
  readonly cluster: ReachedCluster;
  readonly client: Client;
}

export function needOf({ moment, flags }: UndoContext): UndoRequirements {
  return { moment, db: flags.db, keepsJobs: flags['keep-jobs'] === true };
}

export function accessOf({ client, nodeClient, flags, interruption }: UndoContext): NodeAccess {
  return { client, nodeClient, deadlineMs: flags.timeout, signal: interruption.signal };
}

/** Returns the leader's Unix time. The leader has dated the flushes and the TTLs, so this host's clock must not age them. */
export async function clusterTimeOf({
  client,
  flags,
  interruption: { signal },
}: UndoContext): Promise<number> {
  try {
    return await readTime(clusterExchange(client, { deadlineMs: flags.timeout, signal }));
  } catch (error) {
    // A dry run from an archive succeeds without a leader.
    if (flags['dry-run'] !== true || signal.aborted || errorIdOf(error) === undefined) throw error;
    return Date.now();
  }
}
