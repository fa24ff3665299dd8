/** What a storage must do when its log is compacted, and with the snapshots if it keeps them. */

import type { SavedSnapshot } from '../../../core/log/storage/own-snapshots.ts';
import type { LogIndex } from '../../../core/log/omnipaxos/model/ballot.ts';
import { show, type CheckedStorage } from './checked-storage.ts';
import { ballot, thrownBy, type Checks } from './log-checks.ts';

/** These bytes are not valid UTF-8, so they do not survive a text column. */
function bytesOf(length: number): Uint8Array {
  return new Uint8Array(length).map((_, at) => 255 - at - (at >> 8));
}

/** Returns what `loadSnapshot` must later return, or undefined if the storage keeps no snapshots. */
async function save<T>(
  log: CheckedStorage<T>,
  snapshotIdx: LogIndex,
  sizeBytes: number,
): Promise<SavedSnapshot | undefined> {
  const { storage } = log;
  if (typeof storage.saveSnapshot !== typeof storage.loadSnapshot) {
    log.fail('a storage must have both saveSnapshot() and loadSnapshot(), or neither');
  }
  if (storage.saveSnapshot === undefined) return undefined;
  // A pooled Buffer is also a view of a larger ArrayBuffer.
  const bytes = bytesOf(sizeBytes + 1).subarray(1);
  const info = { ...(await storage.saveSnapshot(snapshotIdx, bytes)) };
  log.expect('snapshotIdx in the result of saveSnapshot()', info.snapshotIdx, snapshotIdx);
  log.expect('sizeBytes in the result of saveSnapshot()', info.sizeBytes, sizeBytes);
  for (const field of ['layout', 'digest', 'chunkCount'] as const) {
    if (typeof info[field] === 'number' && info[field] >>> 0 === info[field]) continue;
    log.fail(
      `saveSnapshot() returned the ${field} ${show(info[field])}, which must be an unsigned 32-bit integer`,
    );
  }
  log.expect(`hasSnapshot(${snapshotIdx})`, storage.hasSnapshot?.(snapshotIdx) ?? true, true);
  log.compare();
  return { info, bytes };
}

function compact<T>(
  log: CheckedStorage<T>,
  snapshotIdx: LogIndex,
  compactedIdx = snapshotIdx,
): void {
  const idx = Math.max(log.expected.decidedIdx, snapshotIdx);
  log.submit({ kind: 'setSnapshot', snapshotIdx, compactedIdx }, { kind: 'setDecidedIdx', idx });
}

async function expectLoaded<T>(
  log: CheckedStorage<T>,
  saved: SavedSnapshot | undefined,
): Promise<void> {
  const loaded = await log.storage.loadSnapshot?.();
  log.expect('the info from loadSnapshot()', loaded?.info, saved?.info);
  // Under Jest, bytes from a native module are not an instance of this realm's Uint8Array.
  const bytes = ArrayBuffer.isView(loaded?.bytes) ? new Uint8Array(loaded.bytes) : loaded?.bytes;
  log.expect('the content from loadSnapshot()', bytes, saved?.bytes);
}

export const SNAPSHOT_CHECKS: Checks = {
  'a snapshot removes only the entries below compactedIdx': async (log) => {
    log.submit({ kind: 'setPromise', ballot: ballot(1) });
    log.submit(log.appendAt(0, 10), { kind: 'setDecidedIdx', idx: 8 });
    const saved = await save(log, 7, 10);
    compact(log, 7, 4);
    await log.restart();
    const error = thrownBy(() => log.storage.entries(3, 5));
    log.expect('the error of entries(3, 5)', error?.name, 'RangeError');
    log.submit(log.appendAt(8, 1));
    compact(log, 7);
    await expectLoaded(log, saved);
  },

  "another server's snapshot keeps the entries that were accepted after it": async (log) => {
    log.submit(log.appendAt(0, 10));
    await save(log, 6, 10);
    compact(log, 6);
  },

  'the log continues after a snapshot that reaches or passes its end': async (log) => {
    log.submit(log.appendAt(0, 10));
    for (const snapshotIdx of [10, 50, 2 ** 32 + 5]) {
      await save(log, snapshotIdx, 10);
      compact(log, snapshotIdx);
      log.submit(log.appendAt(snapshotIdx, 1));
      log.submit(log.appendAt(snapshotIdx, 0));
      await log.restart();
      log.submit(log.appendAt(snapshotIdx, 2));
    }
  },

  'saveSnapshot(), if present, keeps empty and large snapshots unchanged': async (log) => {
    for (const [at, sizeBytes] of [300, 0, 1_500_000].entries()) {
      const saved = await save(log, at + 1, sizeBytes);
      compact(log, at + 1);
      await expectLoaded(log, saved);
      await log.restart();
      await expectLoaded(log, saved);
    }
  },

  'loadSnapshot(), if present, returns the snapshot that the log names, not the newest': async (
    log,
  ) => {
    log.expect('hasSnapshot(3)', log.storage.hasSnapshot?.(3) ?? false, false);
    const named = await save(log, 3, 10);
    await expectLoaded(log, undefined);
    compact(log, 3);
    await save(log, 8, 20);
    await expectLoaded(log, named);
    await log.restart();
    await expectLoaded(log, named);
    // A server that stopped before its log named a snapshot may save the same index again.
    const repeated = await save(log, 8, 30);
    compact(log, 8);
    await expectLoaded(log, repeated);
  },
};

export const SNAPSHOT_CRASH_CHECKS: Checks = {
  'a crash during compaction leaves the snapshot that the log names': async (log) => {
    log.submit(log.appendAt(0, 10));
    const older = await save(log, 3, 10);
    compact(log, 3);
    await log.flush();
    const newer = await save(log, 8, 20);
    compact(log, 8);
    await log.crash();
    await expectLoaded(log, log.expected.snapshotIdx === 8 ? newer : older);
  },
};
