/** Reads how much memory this process may use, and divides a machine between nodes and gateway. */

import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';

import { machine } from '../machine.ts';
import type { Logger } from '../ports/index.ts';

const MiB = 1_024 * 1_024;
/** V8's heap limit includes three semi-spaces, which hold no lasting data. */
const SEMI_SPACE_COUNT = 3;
/** The default of the versions of Node.js on which a process may lack its flags. */
const DEFAULT_SEMI_SPACE_BYTES = 16 * MiB;
/** A process stays below this share of its memory. The rest is for the kernel, and for commands. */
export const CEILING_SHARE = 0.9;
/** More memory would not raise any limit on a single command. */
const MAX_GATEWAY_BYTES = 4_096 * MiB;

/** Below this, a node, its gateway and one command in the same container can exhaust the memory. */
const MIN_MACHINE_BYTES = 512 * MiB;

export interface ProcessMemory {
  /** V8's old generation. */
  readonly heapBytes: number;
  /** The memory of the machine, or the limit of a cgroup if that is lower. */
  readonly machineBytes: number;
}

export function readProcessMemory(): ProcessMemory {
  // Without a limit, Node returns undefined, 0 or a huge number, depending on its version.
  const cgroupBytes = process.constrainedMemory() || Infinity;
  const youngBytes = SEMI_SPACE_COUNT * (givenBytesOf('semi') ?? DEFAULT_SEMI_SPACE_BYTES);
  return {
    heapBytes: givenBytesOf('old') ?? getHeapStatistics().heap_size_limit - youngBytes,
    machineBytes: Math.min(totalmem(), cgroupBytes, machine.memoryLimit()),
  };
}

function givenBytesOf(space: 'semi' | 'old'): number | undefined {
  const flags = [process.env.NODE_OPTIONS, ...process.execArgv].join(' ').replaceAll('_', '-');
  const last = [...flags.matchAll(new RegExp(`--max-${space}-space-size=(\\d+)`, 'g'))].at(-1);
  return Number(last?.[1]) * MiB || undefined;
}

/** The memory to which a Redis gateway limits itself, and which the nodes beside it leave to it. */
export function gatewayShareOf(machineBytes: number): number {
  return Math.min(machineBytes / 4, MAX_GATEWAY_BYTES);
}

/** The kernel kills a process without a word, so a node says at its start that this may happen. */
export function warnOfLittleMemory(
  logger: Pick<Logger, 'warn'>,
  machineBytes = readProcessMemory().machineBytes,
): void {
  if (machineBytes >= MIN_MACHINE_BYTES) return;
  logger.warn('memory-too-small', {
    limitMiB: Math.round(machineBytes / MiB),
    remedy: 'give the machine or container 1 GiB or more, or the kernel may kill the node',
  });
}
