/**
 * Whether a cluster has an archive. The answer is part of the replicated state, so new nodes and
 * restored clusters know it too (Y11).
 */

import type { KvStateMachine } from './kv-state-machine.ts';
import { storedSetting } from './redis/settings.ts';

/** The `stampMs` of a restored state whose origin had stamps. Every real stamp is later. */
export const INHERITED_STAMP_MS = 1;
/** This setting exists from an admin's `--no-archive` until an archiver reads the log again. */
export const NO_ARCHIVE_SETTING = 'no-archive';
/** The nodes keep no files for the flushes below this index. A node that was down finds it here (Y53). */
export const FORGOTTEN_FLUSHES_SETTING = 'forgotten-flushes';

export function forgottenFlushIdxOf({ store }: Pick<KvStateMachine, 'store'>): number {
  return Number(storedSetting(store.redis, FORGOTTEN_FLUSHES_SETTING) ?? 0);
}

/** `inherited`: the cluster was restored from one with an archive, and has none of its own yet. */
export type ArchiveState = 'none' | 'inherited' | 'archived';

/**
 * `isReported` says that an archiver has told this node of a complete archive. That counts too,
 * because a node that restarts without a quorum may not know that the first stamp was decided (Y19).
 */
export function archiveStateOf(
  { stampMs, store }: Pick<KvStateMachine, 'stampMs' | 'store'>,
  isReported = false,
): ArchiveState {
  if (storedSetting(store.redis, NO_ARCHIVE_SETTING) !== undefined) return 'none';
  if (isReported || stampMs > INHERITED_STAMP_MS) return 'archived';
  return stampMs === 0 ? 'none' : 'inherited';
}
