/** Derives the limits of a gateway from the memory that it has (G2). */

import {
  MAX_REDIS_ARGUMENTS,
  MAX_REDIS_COMMAND_BYTES,
  MAX_REDIS_REPLY_BYTES,
  MAX_REDIS_SCRIPT_CACHE_BYTES,
  MAX_REDIS_SUBSCRIPTION_BYTES,
  MAX_REDIS_TRACKING_BYTES,
  MAX_REDIS_UNREAD_BYTES,
  REDIS_RESERVED_BYTES,
  REDIS_UNANSWERED_BUDGET_BYTES,
} from '../../../../core/base/limits.ts';
import {
  CEILING_SHARE,
  gatewayShareOf,
  type ProcessMemory,
} from '../../../../core/base/platform/memory/memory-limits.ts';

export interface MemoryLimits {
  /** The arguments of one command or transaction. */
  readonly argumentCount: number;
  readonly commandBytes: number;
  /** The encoded reply to one read. */
  readonly replyBytes: number;
  /** What each connection may buffer in each direction, whatever the others hold. */
  readonly reservedBytes: number;
  /** A connection with this many bytes of unread replies executes no further command. */
  readonly unreadBytes: number;
  /** Above these totals, the connections that use more than their reserve wait. */
  readonly unansweredBudgetBytes: number;
  readonly unreadBudgetBytes: number;
  /** Above this total, an incomplete command or an open transaction is rejected. */
  readonly incompleteBytes: number;
  /** Above this total, a connection with unread replies is closed. */
  readonly totalUnreadBytes: number;
  readonly subscriptionBytes: number;
  readonly scriptBytes: number;
  /** The keys and prefixes of client tracking. */
  readonly trackingBytes: number;
}

/** The memory that an argument, or a piece of one, occupies in addition to its bytes. */
export const ARGUMENT_OVERHEAD_BYTES = 64;

const MiB = 1_024 * 1_024;
/** What a gateway needs before any client has sent anything. */
export const BASE_HEAP_BYTES = 16 * MiB;
export const BASE_PROCESS_BYTES = 64 * MiB;
/** Ordinary commands must work even in a container that is too small. */
export const MIN_USABLE_BYTES = 48 * MiB;

export function memoryLimitsFor({ heapBytes, machineBytes }: ProcessMemory): MemoryLimits {
  const shareBytes = gatewayShareOf(machineBytes) - BASE_PROCESS_BYTES;
  return limitsWithin(
    Math.max(MIN_USABLE_BYTES, Math.min(heapBytes - BASE_HEAP_BYTES, shareBytes)),
  );
}

/** The most that the process should hold, with its garbage. */
export function ceilingOf({ machineBytes }: ProcessMemory): number {
  return Math.max(
    CEILING_SHARE * gatewayShareOf(machineBytes),
    BASE_PROCESS_BYTES + MIN_USABLE_BYTES,
  );
}

/** The limits of a gateway with ample memory. */
export const DEFAULT_MEMORY_LIMITS = limitsWithin(4_096 * MiB);

/** The totals add up to slightly less than `usableBytes`. */
function limitsWithin(usableBytes: number): MemoryLimits {
  const part = (divisor: number, max = Infinity): number =>
    Math.min(Math.floor(usableBytes / divisor), max);
  const argumentCount = part(4 * ARGUMENT_OVERHEAD_BYTES, MAX_REDIS_ARGUMENTS);
  return {
    argumentCount,
    commandBytes: part(7, MAX_REDIS_COMMAND_BYTES),
    replyBytes: part(7, MAX_REDIS_REPLY_BYTES),
    reservedBytes: REDIS_RESERVED_BYTES,
    unreadBytes: part(5, MAX_REDIS_UNREAD_BYTES),
    unansweredBudgetBytes: part(16, REDIS_UNANSWERED_BUDGET_BYTES),
    unreadBudgetBytes: part(5),
    incompleteBytes: part(7) + part(4),
    totalUnreadBytes: part(3),
    subscriptionBytes: part(16, MAX_REDIS_SUBSCRIPTION_BYTES),
    scriptBytes: part(20, MAX_REDIS_SCRIPT_CACHE_BYTES),
    trackingBytes: part(25, MAX_REDIS_TRACKING_BYTES),
  };
}

/** The end of an error message about `limit`, which says so if more memory would raise it to `max`. */
export function memoryAdvice(limit: number, max: number): string {
  return limit >= max
    ? ''
    : ', because this gateway has little memory; give its machine or container more, or give it a ' +
        'larger heap (--max-old-space-size)';
}

/** Describes the limits on a command or a transaction, for an error message. */
export function describeTooLarge(
  limits: Pick<MemoryLimits, 'argumentCount' | 'commandBytes'>,
  exceeded: 'arguments' | 'bytes',
  what: string,
): string {
  const [limit, max] =
    exceeded === 'bytes'
      ? [limits.commandBytes, MAX_REDIS_COMMAND_BYTES]
      : [limits.argumentCount, MAX_REDIS_ARGUMENTS];
  return `omnikv allows at most ${limit} ${exceeded} in ${what}${memoryAdvice(limit, max)}`;
}
