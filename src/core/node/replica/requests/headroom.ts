/** The one computation of how much memory a node has left, for its data and for a command (R12). */

import type { MemoryUse } from '../../../store/kv/memory-use.ts';

export interface MemoryBudget {
  /** How much the state may take, as `MemoryUse` counts it. */
  readonly heapBytes: number;
  readonly totalBytes: number;
  /** The part of `totalBytes` that the process really holds for other things than data (R13). */
  readonly excessBytes?: number;
  /** What a command may allocate before the process reaches its ceiling (R13). */
  readonly spareBytes?: number;
  /** How the heap of this process is raised, if a supervisor or a program runs it. */
  readonly heapSetting?: string;
}

export interface MemoryHeadroom {
  /** How far the applied state may grow under each budget, and under both. Negative beyond it. */
  readonly heapBytes: number;
  readonly memoryBytes: number;
  readonly freeBytes: number;
  /** The smaller budget, and `freeBytes` without the excess, which must not cost a worker its reserve. */
  readonly budgetBytes: number;
  readonly unusedBytes: number;
  /** The budgets under which even a write that adds no data, such as EXPIRE, must not take more. */
  readonly exhausted: readonly ('heapBytes' | 'memoryBytes')[];
  /** What a command may allocate while it runs. */
  readonly spareBytes: number;
  /** The largest changes or replies of one command. */
  readonly commandBytes: number;
}

const MiB = 1_024 * 1_024;
/** Beyond a budget, a node has this share of it for commands, snapshots and garbage. */
export const WORKING_SHARE = 1 / 2;
const MAX_WORKING_BYTES = 256 * MiB;
/** A command may use this share of the memory below the ceiling. The rest is for garbage (R13). */
const SPARE_SHARE = 2 / 3;
/** Reads and deletes must work whatever the process holds. */
const MIN_SPARE_BYTES = 32 * MiB;
/**
 * The leader holds a large command as its request, as arguments, as encoded effects and as collected
 * parts, and then as values. Reading it again after a trial can leave another copy to the collector.
 */
export const COMMAND_COPIES = 6;
/** A TTL is a remedy for a full store, so TTLs may exceed a budget by an eighth of the workers' reserve. */
const GRACE_SHARE = 1 / 64;
const MAX_GRACE_BYTES = 32 * MiB;

export function headroomOf(budget: MemoryBudget, use: MemoryUse): MemoryHeadroom {
  const heapBytes = budget.heapBytes - use.heapBytes;
  const unusedBytes = budget.totalBytes - use.totalBytes;
  const memoryBytes = unusedBytes - (budget.excessBytes ?? 0);
  const budgetBytes = Math.min(budget.heapBytes, budget.totalBytes);
  const graceBytes = Math.min(GRACE_SHARE * budgetBytes, MAX_GRACE_BYTES);
  const exhausted: ('heapBytes' | 'memoryBytes')[] = [];
  if (heapBytes < -graceBytes) exhausted.push('heapBytes');
  if (memoryBytes < -graceBytes) exhausted.push('memoryBytes');
  const realBytes = Math.max(budget.spareBytes ?? Infinity, MIN_SPARE_BYTES);
  const spareBytes = Math.min(
    spareOf(budget.heapBytes, heapBytes, MAX_WORKING_BYTES),
    spareOf(budget.totalBytes, unusedBytes, MAX_WORKING_BYTES),
    realBytes,
  );
  // The copies of a large command are outside the heap.
  const copiesBytes = Math.min(spareOf(budget.totalBytes, unusedBytes, Infinity), realBytes);
  return {
    heapBytes,
    memoryBytes,
    freeBytes: Math.min(heapBytes, memoryBytes),
    budgetBytes,
    unusedBytes: Math.min(heapBytes, unusedBytes),
    exhausted,
    spareBytes: Math.floor(spareBytes),
    commandBytes: Math.floor(copiesBytes / COMMAND_COPIES),
  };
}

/**
 * How far the state may grow before a command of this size lacks the memory for its copies. A negative
 * result is the amount of data that must go first.
 */
export function freeBytesBeside(
  budget: MemoryBudget,
  use: MemoryUse,
  commandBytes: number,
): number {
  const { totalBytes, spareBytes = Infinity } = budget;
  const copiesBytes = COMMAND_COPIES * commandBytes;
  const borrowedBytes = copiesBytes - WORKING_SHARE * totalBytes;
  return Math.min(
    borrowedBytes > 0 ? totalBytes - use.totalBytes - borrowedBytes : Infinity,
    copiesBytes > MIN_SPARE_BYTES ? (spareBytes - copiesBytes) / SPARE_SHARE : Infinity,
  );
}

function spareOf(budgetBytes: number, freeBytes: number, maxWorkingBytes: number): number {
  return Math.max(0, freeBytes) + Math.min(WORKING_SHARE * budgetBytes, maxWorkingBytes);
}
