/** Begins the log of a restored node, of the store or of a user's machine, with a snapshot. */

import type { PersistentStorage } from '../../../core/log/storage/index.ts';
import { fragmentsOf } from '../../../core/store/kv/redis/snapshot-fragments.ts';
import { SnapshotEncoder } from '../../../core/store/wire/snapshot-codec.ts';
import { ended, stopIfAborted } from './ended.ts';
import type { RestoredState } from './restored-state.ts';
import type { StatePart } from './state-source.ts';

/**
 * The first index is the wall clock times this factor, which stays ahead of any log that grows by
 * less than a million entries per second.
 */
const INDICES_PER_MS = 1_024;
/** How far above its source a log begins if the clock cannot be used. */
const RESTORED_DISTANCE = 2 ** 40;
/** Leaves 2^52 entries before an index stops being a safe integer. The clock gets there in 2109. */
const MAX_CLOCK_IDX = 2 ** 52;

/** Chooses an index that neither the source's log nor another restore of it reaches (D39). */
export function startOfLog(
  sourceIdx: number,
  nowMs: number,
): { readonly snapshotIdx: number; readonly hasUniqueVersions: boolean } {
  const clockIdx = Math.floor(nowMs) * INDICES_PER_MS;
  // A machine without a real-time clock starts in 1970, which gives an index that the old log may
  // reach.
  const hasUniqueVersions =
    clockIdx > Math.max(sourceIdx, RESTORED_DISTANCE) && clockIdx <= MAX_CLOCK_IDX;
  const snapshotIdx = hasUniqueVersions ? clockIdx : sourceIdx + RESTORED_DISTANCE;
  return { snapshotIdx, hasUniqueVersions };
}

export interface FirstSnapshot {
  readonly snapshotIdx: number;
  /** The parts of the source, which `state` converts. */
  readonly parts: Iterable<StatePart>;
  readonly state: RestoredState;
  readonly signal?: AbortSignal | undefined;
}

/** The log refers to the snapshot durably once the caller has closed the storage. */
export async function writeFirstSnapshot(
  storage: PersistentStorage<Uint8Array>,
  { snapshotIdx, parts, state, signal }: FirstSnapshot,
): Promise<void> {
  const encoder = new SnapshotEncoder(snapshotIdx);
  const writer = storage.snapshots.create(snapshotIdx);
  for (const part of parts) {
    const own = state.convert(part);
    if (own === undefined) continue;
    for (const each of own.kind === 'redisKeys' ? fragmentsOf(own) : [own]) {
      const chunk = encoder.encode(each);
      await ended((done) => writer.write(chunk, done));
    }
    stopIfAborted(signal, 'restore');
  }
  for (const part of state.addedParts())
    await ended((done) => writer.write(encoder.encode(part), done));
  await ended((done) => writer.write(encoder.end(), done));
  await ended((done) => writer.finish(done));
  storage.submit([{ kind: 'setSnapshot', snapshotIdx, compactedIdx: snapshotIdx }]);
}
