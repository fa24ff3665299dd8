/** The limits on the size of a value, and on the changes and replies of one unit. */

import { MAX_REDIS_VALUE_BYTES } from '../../../../core/store/kv/model/format-constants.ts';
import {
  MAX_REDIS_CHANGE_BYTES,
  MAX_REDIS_REPLY_BYTES,
  MAX_REDIS_UNIT_BYTES,
} from '../../../../core/base/limits.ts';
import { DiscardError, LimitError } from '../model/errors.ts';

/** What the leader's memory and disk allow for one unit, with the copies that it causes. */
export interface Capacity {
  /** For the changes, and separately for the replies. */
  readonly memoryBytes: number;
  readonly onOutOfMemory?: (() => void) | undefined;
  /** For both together. A unit that does not grow the data may use more of the disk's reserve. */
  readonly diskBytes: number;
  readonly diskBytesWithoutGrowth: number;
}

export const AMPLE_CAPACITY: Capacity = {
  memoryBytes: Infinity,
  diskBytes: Infinity,
  diskBytesWithoutGrowth: Infinity,
};

export interface UnitSize {
  readonly changeBytes: number;
  readonly replyBytes: number;
  readonly isGrowing: boolean;
  /** Whether the sender can fetch a reply that does not fit one entry. */
  readonly takesHeldReply: boolean;
}

export function checkValueSize(sizeBytes: number): void {
  if (sizeBytes > MAX_REDIS_VALUE_BYTES) {
    throw new DiscardError(
      `ERR a value in omnikv has at most ${MAX_REDIS_VALUE_BYTES} bytes, not ${sizeBytes}`,
    );
  }
}

/** Checks a unit that may write, and that has outgrown one log entry. */
export function checkLargeUnit(size: UnitSize, capacity: Capacity): void {
  const { changeBytes, replyBytes } = size;
  if (changeBytes > MAX_REDIS_CHANGE_BYTES) throw tooLarge('changes', MAX_REDIS_CHANGE_BYTES);
  if (replyBytes > MAX_REDIS_REPLY_BYTES) throw tooLarge('replies', MAX_REDIS_REPLY_BYTES);
  if (replyBytes > MAX_REDIS_UNIT_BYTES && !size.takesHeldReply) {
    throw tooLarge(
      'replies',
      MAX_REDIS_UNIT_BYTES,
      ' through this gateway, which is older than the nodes',
      'Upgrade it with: omnikv restart redis',
    );
  }
  if (Math.max(changeBytes, replyBytes) > capacity.memoryBytes) {
    capacity.onOutOfMemory?.();
    const what = changeBytes > replyBytes ? 'changes' : 'replies';
    throw tooLarge(
      what,
      capacity.memoryBytes,
      ' with the memory that the leader has free',
      'Delete keys, or give the nodes more memory',
    );
  }
  const diskBytes = size.isGrowing ? capacity.diskBytes : capacity.diskBytesWithoutGrowth;
  if (changeBytes + replyBytes <= diskBytes) return;
  throw new DiscardError(
    `MISCONF the disk of the leader has space for ${Math.max(diskBytes, MAX_REDIS_UNIT_BYTES)} bytes of one command, script or transaction, so it was discarded. Free some disk space`,
  );
}

function tooLarge(
  what: 'changes' | 'replies',
  maxBytes: number,
  reason = '',
  advice = 'Let it handle fewer keys or elements at a time',
): LimitError {
  return new LimitError(
    `ERR the ${what} of one command, script or transaction have at most ${maxBytes} bytes${reason}. This one needed more, so it was discarded. ${advice}`,
  );
}
