/** Derives how much memory the state may take from the limits of this process (R12). */

import {
  gatewayShareOf,
  readProcessMemory,
  type ProcessMemory,
} from '../../io/platform/node/memory-limits.js';
import type { MemoryBudget } from '../replica/requests/memory-guard.js';

const MiB = 1_024 * 1_024;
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

/** `nodeCount` nodes share the machine, and each of them holds the whole state. */
export function memoryBudget(
  limits: ProcessMemory,
  nodeCount: number,
  hasGateway = false,
): MemoryBudget {
  const nodesBytes = limits.machineBytes - (hasGateway ? gatewayShareOf(limits.machineBytes) : 0);
  return {
    heapBytes: budgetWithin(limits.heapBytes, BASE_HEAP_BYTES),
    totalBytes: budgetWithin(nodesBytes / nodeCount, BASE_PROCESS_BYTES),
  };
}

/**
 * Returns the budget of a node for its current members, of which only those that `isHere` accepts
 * share its machine. That is checked again only when the members change, or a Redis gateway is added.
 */
export function trackMemoryBudget(
  isHere: (pid: number) => boolean,
  hasGateway: () => boolean,
): (members: readonly number[] | undefined) => MemoryBudget {
  const limits = readProcessMemory();
  let known: readonly number[] | undefined;
  let hadGateway = false;
  let budget = memoryBudget(limits, 1);
  return (members) => {
    if (members === known && hasGateway() === hadGateway) return budget;
    known = members;
    hadGateway = hasGateway();
    budget = memoryBudget(limits, Math.max(1, members?.filter(isHere).length ?? 1), hadGateway);
    return budget;
  };
}

function budgetWithin(limitBytes: number, baseBytes: number): number {
  const usableBytes = limitBytes - baseBytes;
  const largeBytes = LARGE_SHARE * usableBytes - LARGE_HEADROOM_BYTES;
  return Math.floor(Math.max(limitBytes / 8, usableBytes / 2, largeBytes));
}
