/**
 * Decides how many snapshot chunks may be requested from each source at once (E10).
 *
 * A few are enough to keep a local link busy. A long link needs more, but on a narrow link more
 * would only queue up in front of heartbeats. So the window of a distant source grows while chunks
 * take little longer than the fastest one, and shrinks otherwise.
 */

import { CHUNKS_PER_SOURCE } from '../../../base/limits.ts';

/** The queueing delay that the window may cause. */
const TARGET_MS = 70;
/** The window may hold `CHUNKS_PER_SOURCE` more chunks for each such part of the round trip. */
const DISTANCE_STEP_MS = 40;

interface Window {
  readonly size: number;
  readonly fastestMs: number;
}

export class FetchWindows {
  readonly #windows = new Map<number, Window>();

  sizeOf(pid: number): number {
    return this.#windows.get(pid)?.size ?? CHUNKS_PER_SOURCE;
  }

  answered(pid: number, tookMs: number): void {
    const fastestMs = Math.min(tookMs, this.#windows.get(pid)?.fastestMs ?? Infinity);
    const wanted = this.sizeOf(pid) + (tookMs <= fastestMs + TARGET_MS ? 1 : -1);
    const most = CHUNKS_PER_SOURCE * (1 + Math.floor(fastestMs / DISTANCE_STEP_MS));
    const size = Math.max(CHUNKS_PER_SOURCE, Math.min(wanted, most));
    this.#windows.set(pid, { size, fastestMs });
  }
}
