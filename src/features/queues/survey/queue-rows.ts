/** The rows of `omnikv queues` and of the dashboard, and their order. */

import { compareBytes, type ByteString } from '../../../core/base/codec/byte-string.ts';
import { shapeOf, type QueueKey } from '../../redis/engine/batch/queue-keys.ts';
import {
  backlogOf,
  type CommonFailure,
  type CountedQueue,
  type JobCounts,
  type JobQueue,
  type JobState,
  type LibraryName,
  type QueueDetails,
} from '../job-queues/index.ts';

export interface QueuePart extends Pick<QueueKey, 'key' | 'type'> {
  readonly name: ByteString;
  readonly count: number;
  /** Whether the count belongs to the row's `waitingCount`. */
  readonly isWaiting: boolean;
  /** Null outside the queue of a library. */
  readonly state: JobState | 'bookkeeping' | null;
}

/** The `waitingCount` of a stream is the lag of its groups, and that of an unrecognised list its length. */
export interface Queue extends JobCounts, QueueDetails {
  readonly db: number;
  /** A key, a prefix without its colon, or a pattern. */
  readonly name: ByteString;
  readonly kind: LibraryName | 'stream' | 'unrecognised';
  readonly commonestFailure: CommonFailure | null;
  /** The waiting parts come first. */
  readonly parts: readonly QueuePart[];
}

/** More lists than this with one shape, such as `chat:17`, share a row, and leave the others to the queues. */
const MAX_ROWS_PER_SHAPE = 20;
const UNKNOWN = {
  delayedCount: null,
  overdueCount: null,
  runningCount: null,
  stalledCount: null,
  failedCount: null,
  commonestFailure: null,
  recentFailureCount: null,
  isPaused: null,
  oldestAgeMs: null,
} as const;

/** `lengthOf` returns undefined for a key that has not existed lately. Such a key is no part. */
export function rowOfQueue(
  db: number,
  { library, name, bookkeeping }: JobQueue,
  { counts, stores }: CountedQueue,
  lengthOf: (key: Pick<QueueKey, 'key' | 'type'>) => number | undefined,
): Queue {
  const parts: QueuePart[] = [];
  for (const store of stores) {
    const { key, type, count, state } = store;
    if (count > 0 || lengthOf(store) !== undefined)
      parts.push({ key, type, name: store.name, count, isWaiting: state === 'waiting', state });
  }
  for (const part of bookkeeping) {
    const count = lengthOf(part);
    if (count !== undefined) parts.push({ ...part, count, isWaiting: false, state: 'bookkeeping' });
  }
  return { db, name, kind: library, ...UNKNOWN, ...counts, parts: parts.sort(compareParts) };
}

/** Takes the keys of no library. Only lists and streams with consumer groups get rows. */
export function rowsOfOthers(db: number, keys: readonly QueueKey[]): Queue[] {
  const row = (name: ByteString, kind: Queue['kind'], parts: QueuePart[]): Queue => {
    const waitingCount = parts.reduce((sum, part) => sum + (part.isWaiting ? part.count : 0), 0);
    return { db, name, kind, waitingCount, ...UNKNOWN, parts: parts.sort(compareParts) };
  };
  const rows: Queue[] = [];
  const families = new Map<ByteString, QueueKey[]>();
  for (const found of keys) {
    if (found.groups.length > 0) rows.push(row(found.key, 'stream', partsOf(found, 'stream')));
    if (found.type !== 'list') continue;
    families.getOrInsert(shapeOf(found.key), []).push(found);
  }
  for (const [shape, lists] of families) {
    if (lists.length > MAX_ROWS_PER_SHAPE) {
      const parts = lists.flatMap((list) => partsOf(list, list.key));
      rows.push(row(shape, 'unrecognised', parts));
    } else rows.push(...lists.map((list) => row(list.key, 'unrecognised', partsOf(list, 'list'))));
  }
  return rows;
}

/**
 * A queue with stalled jobs comes first, because its workers are probably gone.
 * The others rank by the jobs that wait, are overdue or have just failed. An unrecognised list may hold no jobs
 * at all, so it precedes only the idle queues. Ties keep the order of the names, so that idle rows do not move.
 */
export function compareQueues(a: Queue, b: Queue): number {
  const hasKnownWork = (queue: Queue) =>
    Number(queue.kind !== 'unrecognised' && urgencyOf(queue) > 0);
  return (
    Math.sign(b.stalledCount ?? 0) - Math.sign(a.stalledCount ?? 0) ||
    hasKnownWork(b) - hasKnownWork(a) ||
    urgencyOf(b) - urgencyOf(a) ||
    a.db - b.db ||
    compareBytes(a.name, b.name)
  );
}

function urgencyOf(queue: Queue): number {
  return backlogOf(queue) + (queue.recentFailureCount ?? 0);
}

function compareParts(a: QueuePart, b: QueuePart): number {
  if (a.isWaiting !== b.isWaiting) return a.isWaiting ? -1 : 1;
  return (a.isWaiting ? b.count - a.count : 0) || compareBytes(a.name, b.name);
}

function partsOf({ key, type, length, groups }: QueueKey, name: ByteString): QueuePart[] {
  const part = (label: ByteString, count: number, isWaiting: boolean): QueuePart => {
    return { key, type, name: label, count, isWaiting, state: null };
  };
  return [
    part(name, length, type === 'list'),
    ...groups.flatMap((group) => [
      part(`${group.name} lag`, group.lag, true),
      part(`${group.name} pending`, group.pendingCount, false),
    ]),
  ];
}
