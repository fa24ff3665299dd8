/** Sorts the keys and values of a snapshot by key, without holding the whole state in memory. */

import { PieceSorter, RecordSorter, type KeyRecord } from '../formats/index.ts';
import type { Coordination } from '../../../core/store/kv/frozen-state.ts';
import {
  ENDLESS,
  isDue,
  NO_EXPIRY,
  timeLeftMs,
  unixDeadlineOf,
  type Lifetime,
} from '../../../core/store/kv/model/expiry.ts';
import type { RowsPart } from '../../../core/store/kv/table/frozen-rows.ts';
import { Rows } from '../../../core/store/kv/table/rows.ts';
import type { FileHandle } from '../../../core/base/platform/ports/index.ts';
import type { OwnedLibrary } from '../../../core/store/kv/redis/libraries.ts';
import type { Times } from '../../redis/key-readers/key-piece.ts';
import { ageingOf, FieldCounts, NO_AGEING, type Ageing } from '../../backup/snapshots/ageing.ts';
import { nextTurn } from '../../backup/snapshots/ended.ts';
import { librariesIn } from '../../backup/snapshots/libraries.ts';
import { readOpenSnapshot } from '../../backup/snapshots/read-snapshot.ts';
import { SnapshotPieces } from '../../backup/snapshots/redis-pieces.ts';

export interface SortOptions {
  readonly signal?: AbortSignal | undefined;
  /**
   * The current wall time. If it is given, the age of the snapshot is subtracted from the TTLs that
   * have started. Otherwise each key keeps the time that it had left in the snapshot.
   */
  readonly wallMs?: number | undefined;
  /** Gives every TTL its Unix deadline, too. */
  readonly withDeadlines?: boolean;
}

export interface SortedRecords {
  /** The native keys. The caller must close both sorters. */
  readonly sorter: RecordSorter;
  /** The keys that only Redis clients see. */
  readonly pieces: PieceSorter;
  readonly redisKeyCount: number;
  readonly libraries: readonly OwnedLibrary[];
  readonly ageing: Ageing;
  /** The keys that have a TTL, including the overdue ones. */
  readonly expiringKeyCount: number;
  /** The keys that were left out, because their deadline has passed. */
  readonly overdueKeyCount: number;
  readonly fields: FieldCounts;
}

/** Reads the whole snapshot, so damage is found before the first record. */
export async function sortRecords(
  file: Pick<FileHandle, 'read'>,
  name: string,
  { signal, wallMs, withDeadlines = false }: SortOptions = {},
): Promise<SortedRecords> {
  const sorter = new RecordSorter();
  let ageing = NO_AGEING;
  let coordination: Coordination | undefined;
  let expiringKeyCount = 0;
  let overdueKeyCount = 0;
  let redisKeyCount = 0;
  const libraries: OwnedLibrary[] = [];
  const fields = new FieldCounts();
  const pieces = new PieceSorter();
  const clock = {
    isOverdue: ({ expiry }: Lifetime) => isDue(expiry, ageing.logMs),
    timesOf: (lifetime: Lifetime) => timesOf(lifetime, ageing, coordination),
  };
  const redis = new SnapshotPieces(clock, ({ expiry, unixMs, ...piece }) => {
    const keyCount = Number(piece.isLast);
    if (expiry !== NO_EXPIRY) expiringKeyCount += keyCount;
    if (isDue(expiry, ageing.logMs)) overdueKeyCount += keyCount;
    else {
      redisKeyCount += keyCount;
      pieces.add({ ...piece, ...clock.timesOf(piece.isLast ? { expiry, unixMs } : ENDLESS) });
    }
  });
  try {
    for (const { part } of readOpenSnapshot(file, name)) {
      if (part.kind === 'head') ageing = ageingOf(part.coordination, wallMs);
      if (part.kind === 'head' && withDeadlines) ({ coordination } = part);
      if (part.kind === 'redisKeys') {
        redis.add(part);
        fields.add(part, clock.isOverdue);
        libraries.push(...librariesIn(part));
      }
      for (const { key, value, expiry, unixMs } of part.kind === 'rows' ? rowsOf(part) : []) {
        if (expiry !== NO_EXPIRY) expiringKeyCount += 1;
        if (isDue(expiry, ageing.logMs)) overdueKeyCount += 1;
        else sorter.add({ key, value, ...clock.timesOf({ expiry, unixMs }) });
      }
      await nextTurn();
      signal?.throwIfAborted();
    }
    redis.end();
    const counts = { redisKeyCount, expiringKeyCount, overdueKeyCount, fields };
    return { sorter, pieces, libraries, ageing, ...counts };
  } catch (error) {
    sorter.close();
    pieces.close();
    throw error;
  }
}

/**
 * Adds the deadline if `coordination` is given. Its last clock entry ties log time to the leader's wall
 * clock, so this host's clock does not matter. Only a TTL that has not started counts from now.
 */
function timesOf(
  lifetime: Lifetime,
  ageing: Ageing,
  coordination: Coordination | undefined,
): Times {
  const ttlMs = timeLeftMs(lifetime.expiry, ageing.logMs);
  if (ttlMs === undefined || coordination === undefined) return { ttlMs };
  const { nowMs, wallMs } = coordination;
  const fromMs = lifetime.expiry > 0 && wallMs > 0 ? wallMs : Math.max(wallMs, Date.now());
  return { ttlMs, expiresAtMs: unixDeadlineOf(lifetime, nowMs, fromMs) };
}

export function* rowsOf(part: RowsPart): Generator<KeyRecord & Lifetime, void> {
  const rows = new Rows();
  const beside = part.beside.map((record) => ({ ...record, row: record.row - part.firstRow }));
  rows.load({ ...part, firstRow: 0, beside });
  for (let row = 0; row < rows.rowCount; row += 1) {
    const key = rows.keyOf(row);
    const expiry = part.expiries?.[row] ?? NO_EXPIRY;
    const time = part.unixTimes?.[row];
    const unixMs = time === 0 ? undefined : time;
    if (key !== undefined) yield { key, value: rows.get(row).value, expiry, unixMs };
  }
}
