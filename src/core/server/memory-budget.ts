/** Derives how much memory the state may take from the limits of this process (R12). */

import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';

import type { MemoryBudget } from '../replica/requests/memory-guard.js';

const MiB = 1_024 * 1_024;
/**
 * V8's heap limit includes three semi-spaces, which hold no lasting data. They have 8 MiB each in a
 * spawned node. Under `omnikv run`, their size depends on the flags of that process.
 */
const YOUNG_HEAP_BYTES = 24 * MiB;
/**
 * What a busy node needs without any data: code, requests, the tail of the log, idempotency keys.
 */
const BASE_HEAP_BYTES = 32 * MiB;
const BASE_PROCESS_BYTES = 128 * MiB;
/**
 * The state normally gets half of the usable memory. With much memory it gets this share minus
 * LARGE_HEADROOM_BYTES instead, because garbage and the old values that a snapshot retains do not
 * need a whole half.
 */
const LARGE_SHARE = 0.8;
const LARGE_HEADROOM_BYTES = 256 * MiB;

export interface MemoryLimits {
  /** V8's old generation. */
  readonly heapBytes: number;
  /** The memory of the machine, or the limit of the cgroup if that is lower. */
  readonly machineBytes: number;
}

export function readMemoryLimits(): MemoryLimits {
  // Without a limit, Node returns undefined, 0 or a huge number, depending on its version.
  const cgroupBytes = process.constrainedMemory() || Infinity;
  return {
    heapBytes: getHeapStatistics().heap_size_limit - YOUNG_HEAP_BYTES,
    machineBytes: Math.min(totalmem(), cgroupBytes),
  };
}

/** `nodeCount` nodes share the machine, and each of them holds the whole state. */
export function memoryBudget(limits: MemoryLimits, nodeCount: number): MemoryBudget {
  return {
    heapBytes: budgetWithin(limits.heapBytes, BASE_HEAP_BYTES),
    totalBytes: budgetWithin(limits.machineBytes / nodeCount, BASE_PROCESS_BYTES),
  };
}

/**
 * Returns the budget of a node for its current members, of which only those that `isHere` accepts
 * share its machine. That is checked again only when the members change.
 */
export function trackMemoryBudget(
  isHere: (pid: number) => boolean,
): (members: readonly number[] | undefined) => MemoryBudget {
  const limits = readMemoryLimits();
  let known: readonly number[] | undefined;
  let budget = memoryBudget(limits, 1);
  return (members) => {
    if (members === known) return budget;
    known = members;
    budget = memoryBudget(limits, Math.max(1, members?.filter(isHere).length ?? 1));
    return budget;
  };
}

function budgetWithin(limitBytes: number, baseBytes: number): number {
  const usableBytes = limitBytes - baseBytes;
  const largeBytes = LARGE_SHARE * usableBytes - LARGE_HEADROOM_BYTES;
  return Math.floor(Math.max(limitBytes / 8, usableBytes / 2, largeBytes));
}
