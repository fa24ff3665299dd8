/** Counts the jobs of one queue, and finds out whether its workers are in trouble. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { QUEUE_STUCK_MS } from '../settings.ts';
import {
  backlogOf,
  countJobs,
  detailsOf,
  type JobCounts,
  type JobState,
  type LibraryName,
  type QueueDetails,
} from '../job-queues/index.ts';
import type { KnownQueue, Reading } from './known-queues.ts';
import { QueueTimers, type Moment, type TroubleTimes } from './queue-timers.ts';
import { digestOf } from './worker-record.ts';

export interface QueueFigures extends JobCounts, QueueDetails, TroubleTimes {
  readonly library: LibraryName;
  readonly db: number;
  readonly name: ByteString;
  readonly hasHadWorker: boolean;
  readonly isStuck: boolean;
}

/** Only a worker puts a job into one of these states. */
const AFTER_START: readonly JobState[] = ['running', 'failed', 'completed'];

/** Updates `known` and the record. */
export async function measureQueue(
  known: KnownQueue,
  { record, keysOf }: Reading,
  moment: Moment,
): Promise<QueueFigures> {
  const { nowMs, wallMs } = moment;
  const { db, digest, queue } = known;
  const keys = keysOf(db);
  const counted = await countJobs(queue, keys, wallMs);
  const details = await detailsOf(queue, counted, keys, wallMs);
  const { isTakenFrom } = known;
  known.isTakenFrom = false;
  const isDue = backlogOf(counted.counts) > 0 && details.isPaused !== true;
  const isLimited = isDue && (await queue.isRateLimited?.(keys)) === true;
  const isIdle = isDue && !isTakenFrom && !isLimited;
  const isHeld = isIdle && (await queue.isWorkedOn?.(wallMs, keys)) === true;
  const filled = counted.stores.filter(({ count }) => count > 0);
  known.hasHadWorker ||=
    isTakenFrom ||
    isLimited ||
    isHeld ||
    record.has(digest) ||
    filled.some(({ key, state }) => AFTER_START.includes(state) || record.has(digestOf(db, key)));
  if (isTakenFrom || filled.length > 0 || known.seenAtMs === undefined) known.seenAtMs = nowMs;
  const { hasHadWorker } = known;
  if (hasHadWorker) record.noteQueue(digest);

  const isAbandoned =
    isIdle && hasHadWorker && !((await queue.mayHaveWorker?.(wallMs, keys)) ?? isHeld);
  const outcomes = await queue.outcomes?.(keys);
  const seen = { isIdle, isAbandoned, outcomes, oldestAgeMs: details.oldestAgeMs };
  known.timers ??= new QueueTimers(digest, record, moment, seen);
  const times = known.timers.update(seen, record, moment);
  const isStuck = times.abandonedMs >= QUEUE_STUCK_MS;
  const { library, name } = queue;
  return { library, db, name, ...counted.counts, ...details, ...times, hasHadWorker, isStuck };
}
