/**
 * Decides when V8 must return the pages by which its heap has shrunk (R13).
 *
 * An ordinary collection keeps the freed pages in a pool that only the heap can
 * use. After a flush they would count as overhead for good, and leave little budget for values in slabs.
 * Only V8's most thorough collection empties the pool. It blocks the event loop for longer, and discards
 * optimised code, so it runs only if much memory has been unused for a while.
 */

export interface HeapPorts {
  nowMs(): number;
  /** The size of the heap's pages, without the pool, and that of the objects in them. */
  heap(): { readonly totalBytes: number; readonly usedBytes: number };
  emptyPool(): void;
}

const MiB = 1_024 * 1_024;
/** While memory is short, the pool may keep this much, or this share of the objects' size. */
const MIN_POOL_BYTES = 32 * MiB;
const MIN_POOL_SHARE = 1 / 4;
/** Otherwise the pool must be larger than this, and the heap smaller, so that the pause is short. */
const SMALL_HEAP_BYTES = 128 * MiB;
const MIN_UNUSED_MS = 5_000;
/** These collections take at most 1 % of the time. */
const PAUSE_FACTOR = 100;

export class PagePool {
  readonly #ports: HeapPorts;
  /** V8 does not report the pool, but it is at most what the heap has lost since this peak. */
  #peakBytes = 0;
  #dueAtMs = 0;

  constructor(ports: HeapPorts) {
    this.#ports = ports;
  }

  /** `isShort` says that the overhead of the process already restricts its clients. */
  trim(isShort: boolean): void {
    const { totalBytes, usedBytes } = this.#ports.heap();
    const nowMs = this.#ports.nowMs();
    this.#peakBytes = Math.max(this.#peakBytes, totalBytes);
    const poolBytes = this.#peakBytes - totalBytes;
    const isLarge = isShort
      ? poolBytes > Math.max(MIN_POOL_BYTES, MIN_POOL_SHARE * usedBytes)
      : poolBytes > SMALL_HEAP_BYTES && usedBytes < SMALL_HEAP_BYTES;
    if (!isLarge) this.#dueAtMs = Math.max(this.#dueAtMs, nowMs + MIN_UNUSED_MS);
    if (nowMs < this.#dueAtMs) return;
    this.#ports.emptyPool();
    this.#peakBytes = 0;
    this.#dueAtMs = nowMs + PAUSE_FACTOR * (this.#ports.nowMs() - nowMs);
  }
}
