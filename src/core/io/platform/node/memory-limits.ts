/** Reads how much memory this process may use, and divides a machine between nodes and gateway. */

import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';

const MiB = 1_024 * 1_024;
/**
 * V8's heap limit includes three semi-spaces, which hold no lasting data. They have 8 MiB each in a
 * spawned node. Under `omnikv run`, their size depends on the flags of that process.
 */
const YOUNG_HEAP_BYTES = 24 * MiB;
/** More memory would not raise any limit on a single command. */
const MAX_GATEWAY_BYTES = 4_096 * MiB;

export interface ProcessMemory {
  /** V8's old generation. */
  readonly heapBytes: number;
  /** The memory of the machine, or the limit of the cgroup if that is lower. */
  readonly machineBytes: number;
}

export function readProcessMemory(): ProcessMemory {
  // Without a limit, Node returns undefined, 0 or a huge number, depending on its version.
  const cgroupBytes = process.constrainedMemory() || Infinity;
  return {
    heapBytes: getHeapStatistics().heap_size_limit - YOUNG_HEAP_BYTES,
    machineBytes: Math.min(totalmem(), cgroupBytes),
  };
}

/** The memory to which a Redis gateway limits itself, and which the nodes beside it leave to it. */
export function gatewayShareOf(machineBytes: number): number {
  return Math.min(machineBytes / 4, MAX_GATEWAY_BYTES);
}
