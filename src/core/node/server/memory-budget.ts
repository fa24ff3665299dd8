/** Derives how much memory the state may take from the limits of this process, and from what it holds (R12, R13). */

import { RAISE_HEAP, renderAdvice, type Audience } from '../../base/advice/index.ts';
import { HeldMemory, type MemoryPorts } from '../../base/platform/memory/held-memory.ts';
import {
  CEILING_SHARE,
  gatewayShareOf,
  readProcessMemory,
  type ProcessMemory,
} from '../../base/platform/memory/memory-limits.ts';
import type { MemoryBudget } from '../replica/requests/headroom.ts';

const MiB = 1_024 * 1_024;
/**
 * What a busy node needs without any data: code, requests, the tail of the log, idempotency keys.
 */
const BASE_HEAP_BYTES = 32 * MiB;
const BASE_PROCESS_BYTES = 128 * MiB;
/** An allowance for the histories of changes and messages, and for the buffers of large values. */
const CACHE_BYTES = 160 * MiB;
/**
 * The state normally gets half of the usable memory. With much memory it gets this share minus
 * LARGE_HEADROOM_BYTES instead, because garbage and the old values that a snapshot retains do not
 * need a whole half.
 */
const LARGE_SHARE = 0.8;
const LARGE_HEADROOM_BYTES = 256 * MiB;
/** Only new data can reuse the memory that malloc keeps, so an excess never takes the whole budget. */
const MAX_EXCESS_SHARE = 3 / 4;

export interface NodeMemoryOptions {
  readonly members: () => readonly number[] | undefined;
  /** Whether a member shares this machine. Each member holds the whole state. */
  readonly isHere: (pid: number) => boolean;
  readonly hasGateway: () => boolean;
  readonly dataBytes: () => number;
  readonly audience?: Audience | undefined;
}

export class NodeMemory {
  readonly held: HeldMemory;
  readonly #options: NodeMemoryOptions;
  readonly #limits: ProcessMemory;
  readonly #heapSetting: string;
  #members: readonly number[] | undefined;
  #nodeCount = 1;

  constructor(options: NodeMemoryOptions, limits = readProcessMemory(), ports?: MemoryPorts) {
    this.#options = options;
    this.#limits = limits;
    this.#heapSetting = renderAdvice(RAISE_HEAP, options.audience);
    this.held = new HeldMemory(
      {
        ceilingBytes: () => CEILING_SHARE * this.#shareBytes(),
        dataBytes: options.dataBytes,
        usualOverheadBytes: () => toleratedOverheadOf(this.#shareBytes()),
      },
      ports,
    );
  }

  readonly budget = (): MemoryBudget => {
    const shareBytes = this.#shareBytes();
    const totalBytes = budgetWithin(shareBytes, BASE_PROCESS_BYTES);
    const excessBytes = Math.max(0, this.held.overheadBytes - toleratedOverheadOf(shareBytes));
    return {
      heapBytes: budgetWithin(this.#limits.heapBytes, BASE_HEAP_BYTES),
      totalBytes,
      excessBytes: Math.floor(Math.min(excessBytes, MAX_EXCESS_SHARE * totalBytes)),
      spareBytes: this.held.spareBytes,
      heapSetting: this.#heapSetting,
    };
  };

  /** This node's share of the machine. */
  #shareBytes(): number {
    const { members, isHere, hasGateway } = this.#options;
    if (members() !== this.#members) {
      this.#members = members();
      this.#nodeCount = Math.max(1, this.#members?.filter(isHere).length ?? 1);
    }
    const { machineBytes } = this.#limits;
    return (machineBytes - (hasGateway() ? gatewayShareOf(machineBytes) : 0)) / this.#nodeCount;
  }
}

/**
 * The overhead may take half of what a full store leaves below the ceiling, before the data yields. On a
 * small node it may take two thirds, because the caches have the same size on every node.
 */
function toleratedOverheadOf(shareBytes: number): number {
  const fullBytes = BASE_PROCESS_BYTES + budgetWithin(shareBytes, BASE_PROCESS_BYTES);
  const leftBytes = Math.max(0, CEILING_SHARE * shareBytes - fullBytes);
  return BASE_PROCESS_BYTES + Math.max(leftBytes / 2, Math.min((2 * leftBytes) / 3, CACHE_BYTES));
}

function budgetWithin(limitBytes: number, baseBytes: number): number {
  const usableBytes = limitBytes - baseBytes;
  const largeBytes = LARGE_SHARE * usableBytes - LARGE_HEADROOM_BYTES;
  return Math.floor(Math.max(limitBytes / 8, usableBytes / 2, largeBytes));
}
