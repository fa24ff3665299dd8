/** Counts the jobs of one queue, and decides whether it is stuck. */

import type { ByteString } from '../../../base/codec/byte-string.js';
import { QUEUE_STUCK_MS } from '../../../base/limits.js';
import {
  backlogOf,
  countJobs,
  detailsOf,
  type JobCounts,
  type JobState,
  type LibraryName,
  type QueueDetails,
} from '../../../logic/job-queues/index.js';
import type { KnownQueue, Reading } from './known-queues.js';
import { digestOf } from './worker-record.js';

export interface QueueFigures extends JobCounts, QueueDetails {
  readonly library: LibraryName;
  readonly db: number;
  readonly name: ByteString;
  readonly isStuck: boolean;
}

/** Only a worker puts a job into one of these states. */
const AFTER_START: readonly JobState[] = ['running', 'failed', 'completed'];
/** A queue that an earlier leader found stuck is watched for this long, because it may have recovered since. */
const CONFIRMATION_MS = 10_000;

/** Updates `known` and the record. `nowMs` is monotonic, and `wallMs` is the Unix time. */
export async function measureQueue(
  known: KnownQueue,
  { record, keysOf }: Reading,
  { nowMs, wallMs }: { readonly nowMs: number; readonly wallMs: number },
): Promise<QueueFigures> {
  const { db, digest, queue } = known;
  const keys = keysOf(db);
  const counted = await countJobs(queue, keys, wallMs);
  const details = await detailsOf(queue, counted, keys, wallMs);
  const { isTakenFrom } = known;
  known.isTakenFrom = false;
  const isDue = backlogOf(counted.counts) > 0 && details.isPaused !== true;
  const isWorkedOn = isTakenFrom || (isDue && (await queue.isWorkedOn?.(wallMs, keys)) === true);
  const filled = counted.stores.filter(({ count }) => count > 0);
  known.hasHadWorker ||=
    isWorkedOn ||
    record.has(digest) ||
    filled.some(({ key, state }) => AFTER_START.includes(state) || record.has(digestOf(db, key)));
  if (isTakenFrom || filled.length > 0 || known.seenAtMs === undefined) known.seenAtMs = nowMs;

  const isIdle = known.hasHadWorker && isDue && !isWorkedOn;
  const wasStuck = isIdle && record.wasStuck(digest);
  const startMs = wasStuck ? nowMs - QUEUE_STUCK_MS + CONFIRMATION_MS : nowMs;
  known.idleSinceMs = isIdle ? (known.idleSinceMs ?? startMs) : undefined;
  const isStuck = nowMs - (known.idleSinceMs ?? nowMs) >= QUEUE_STUCK_MS;
  if (known.hasHadWorker) record.noteQueue(digest, isStuck || wasStuck);
  return { library: queue.library, db, name: queue.name, ...counted.counts, ...details, isStuck };
}
