/**
 * Keeps the memory that this process really holds below a ceiling (R13).
 *
 * V8 schedules its collections by the size of the heap, and knows nothing of the slabs, of malloc or
 * of the other processes in a container. This class samples the process, and collects when garbage has
 * taken its share of the space below the ceiling. What a collection leaves besides the data is the
 * overhead: code, buffers, the old values of a snapshot, and gaps. Garbage thus never counts as overhead.
 */

import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

import { machine } from '../machine.ts';
import { DeadBuffers } from './dead-buffers.ts';
import { PagePool } from './page-pool.ts';

export interface MemoryPorts {
  nowMs(): number;
  heldBytes(): number;
  /** Collects all garbage, which blocks the event loop. */
  collect(): void;
  /** Makes V8 start its own, incremental collections before the heap has grown by this much. */
  limitHeapGrowth(sizeBytes: number): void;
  /** See `PagePool.trim`. */
  trimPool?(isShort: boolean): void;
  readonly deadBuffers?: DeadBuffers;
}

export interface HeldMemoryOptions {
  readonly ceilingBytes: () => number;
  /** The estimated size of the live data. */
  readonly dataBytes: () => number;
  /** A larger overhead restricts the clients, so it is measured again even if nothing happens. */
  readonly usualOverheadBytes: () => number;
}

const MiB = 1_024 * 1_024;
/** The rest of the space below the ceiling is for what a command allocates between two samples. */
const GARBAGE_SHARE = 1 / 3;
const MIN_GARBAGE_BYTES = 16 * MiB;
/** Samples are as frequent as a process that grows at this rate needs them. */
const BYTES_PER_MS = 2 * MiB;
const MIN_SAMPLE_MS = 5;
const MIN_IDLE_SAMPLE_MS = 25;
const MAX_SAMPLE_MS = 500;
/** Other threads release the memory after a collection. Its result counts once they have had this long. */
const SETTLE_MS = 100;
/** Collections that only measure take at most 1 % of the time, and get rarer while the data is steady. */
const RECHECK_PAUSE_FACTOR = 100;
const MIN_RECHECK_MS = 1_000;
const MAX_RECHECK_MS = 30_000;

export class HeldMemory {
  readonly #options: HeldMemoryOptions;
  readonly #ports: MemoryPorts;
  #overheadBytes = 0;
  /** The least that a sample has shown besides the data, since the last collection. */
  #lowestBytes = Infinity;
  /** The same since `#settlesAtMs` was set, whatever was collected. */
  #candidateBytes = Infinity;
  #lastBytes = 0;
  #dataAtCollectionBytes = 0;
  #settlesAtMs = 0;
  #recheckMs = MIN_RECHECK_MS;
  #recheckAtMs = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: HeldMemoryOptions, ports: MemoryPorts = processPorts()) {
    this.#options = options;
    this.#ports = ports;
  }

  /** What the process holds besides data and garbage. It is negative if the data is overestimated. */
  get overheadBytes(): number {
    return this.#overheadBytes;
  }

  /** What a command may allocate without taking the process over its ceiling. */
  get spareBytes(): number {
    return (1 - GARBAGE_SHARE) * this.#freeBytes(this.#overheadBytes);
  }

  start(): void {
    this.#ports.deadBuffers?.start();
    this.#timer = setTimeout(() => this.start(), this.sample()).unref();
  }

  stop(): void {
    this.#ports.deadBuffers?.stop();
    clearTimeout(this.#timer);
  }

  /** Returns the delay until the next sample is due. */
  sample(): number {
    const extraBytes = this.#measure();
    if (Number.isNaN(extraBytes)) return MAX_SAMPLE_MS;
    const nowMs = this.#ports.nowMs();
    this.#lowestBytes = Math.min(this.#lowestBytes, extraBytes);
    this.#candidateBytes = Math.min(this.#candidateBytes, this.#lowestBytes);
    this.#overheadBytes = Math.min(this.#overheadBytes, extraBytes);
    if (nowMs >= this.#settlesAtMs) {
      this.#overheadBytes = this.#candidateBytes;
      this.#candidateBytes = this.#lowestBytes;
      this.#settlesAtMs = nowMs + SETTLE_MS;
    }
    const shareBytes = GARBAGE_SHARE * this.#freeBytes(this.#lowestBytes);
    const allowedBytes = Math.max(MIN_GARBAGE_BYTES, shareBytes);
    this.#ports.limitHeapGrowth(allowedBytes / 2);
    const leftBytes = this.#lowestBytes + allowedBytes - extraBytes;
    const isUnusual = this.#overheadBytes > this.#options.usualOverheadBytes();
    this.#ports.trimPool?.(isUnusual);
    // Growing data will soon need the part of the overhead that has become garbage.
    const hasGrown = this.#options.dataBytes() > this.#dataAtCollectionBytes + allowedBytes / 2;
    if (leftBytes < 0 || (isUnusual && hasGrown)) this.#collect(MIN_RECHECK_MS);
    else if (isUnusual && nowMs >= this.#recheckAtMs) this.#collect(2 * this.#recheckMs);
    const minMs = extraBytes === this.#lastBytes ? MIN_IDLE_SAMPLE_MS : MIN_SAMPLE_MS;
    this.#lastBytes = extraBytes;
    return Math.min(Math.max(Math.round(leftBytes / BYTES_PER_MS), minMs), MAX_SAMPLE_MS);
  }

  #collect(recheckMs: number): void {
    const ports = this.#ports;
    const startMs = ports.nowMs();
    ports.collect();
    const endMs = ports.nowMs();
    this.#lowestBytes = this.#measure() || this.#lowestBytes;
    this.#dataAtCollectionBytes = this.#options.dataBytes();
    this.#recheckMs = Math.min(recheckMs, MAX_RECHECK_MS);
    this.#recheckAtMs = endMs + Math.max(this.#recheckMs, RECHECK_PAUSE_FACTOR * (endMs - startMs));
  }

  #measure(): number {
    return this.#ports.heldBytes() - this.#options.dataBytes();
  }

  #freeBytes(overheadBytes: number): number {
    return Math.max(0, this.#options.ceilingBytes() - this.#options.dataBytes() - overheadBytes);
  }
}

/** By default V8 lets the heap grow by up to 300 % between collections, which the value 0 selects. */
const GROWTH_PERCENTS = [300, 100, 50, 25, 10];

/** V8's `gc`. The argument `true` asks for a minor collection. */
type Collect = (how?: true | { type: 'major'; execution: 'sync'; flavor: 'last-resort' }) => void;

function processPorts(): MemoryPorts {
  let exposed: Collect | undefined;
  const gc: Collect = (...how) => {
    if (exposed === undefined) setFlagsFromString('--expose-gc');
    (exposed ??= runInNewContext('gc') as Collect)(...how);
  };
  const pool = new PagePool({
    nowMs: () => performance.now(),
    heap() {
      const { total_heap_size: totalBytes, used_heap_size: usedBytes } = getHeapStatistics();
      return { totalBytes, usedBytes };
    },
    emptyPool: () => gc({ type: 'major', execution: 'sync', flavor: 'last-resort' }),
  });
  let growthPercent = GROWTH_PERCENTS[0];
  return {
    nowMs: () => performance.now(),
    heldBytes: () => machine.heldBytes(),
    collect() {
      gc();
      // A background thread frees dead buffers, and the next collection waits for it.
      gc(true);
    },
    deadBuffers: new DeadBuffers({
      bufferBytes: () => getHeapStatistics().external_memory,
      collectYoungSoon: () => setImmediate(() => gc(true)),
    }),
    trimPool: (isShort) => pool.trim(isShort),
    limitHeapGrowth(sizeBytes) {
      const maxPercent = (100 * sizeBytes) / getHeapStatistics().used_heap_size;
      const percent = GROWTH_PERCENTS.find((each) => each <= maxPercent) ?? 5;
      if (percent === growthPercent) return;
      growthPercent = percent;
      setFlagsFromString(`--heap-growing-percent=${percent === GROWTH_PERCENTS[0] ? 0 : percent}`);
    },
  };
}
