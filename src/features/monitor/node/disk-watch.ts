/**
 * Decides from the syncs of the log whether the disk is slow or has stalled.
 *
 * A sync also looks slow if the event loop learns late of its end, for example because the process
 * was paused. Syncs are therefore evaluated at the next tick, without the time that the loop lost.
 * A follower that catches up writes megabytes at a time, so the limit also grows with the size.
 * The watch writes nothing itself, so an idle node notices a bad disk at its next write.
 */

import type { SyncObserver } from '../../../core/base/platform/node/measured-sync-pace.ts';
import type { Symptom } from '../../../core/store/wire/node-status.ts';

/** A disk is slow after this many slow syncs in a row, or if slow syncs fill much of the window. */
const SLOW_SYNC_MS = 200;
const SLOW_RUN_LENGTH = 3;
const WINDOW_MS = 5_000;
const SLOW_TOTAL_MS = 2_000;
/** A sync is allowed extra time for its data, at a conservative speed of about 16 MiB/s. */
const MIN_BYTES_PER_MS = 16 * 1_024;
/** A disk is no longer slow this long after its last slow sync, if a quick one has followed. */
const RECOVERY_MS = 3_000;
/** Without any further sync, the evidence expires. */
const EXPIRY_MS = 30_000;
/** A sync has stalled once it has taken twice as long as the previous one, within these bounds. */
const MIN_STALL_MS = 5_000;
const MAX_STALL_MS = 15_000;
/** Shorter syncs and delays of the event loop are normal on a busy machine. */
export const NOTABLE_DELAY_MS = 50;

/** A period in which the event loop did not run. */
export interface LoopGap {
  readonly fromMs: number;
  readonly toMs: number;
  /** The process received SIGCONT, so it was suspended. */
  readonly isSuspension: boolean;
}

interface EndedSync {
  readonly beganAtMs: number;
  readonly endedAtMs: number;
  readonly isOnLoop: boolean;
  /** The sync is slow if it takes this long. */
  readonly limitMs: number;
  readonly followsQuick: boolean;
  lostMs: number;
}

export class DiskWatch implements SyncObserver {
  /** The sync in flight. It has no object, because nearly every sync needs no further attention. */
  #beganAtMs: number | undefined;
  #isOnLoop = false;
  #limitMs = SLOW_SYNC_MS;
  #lostMs = 0;
  #pendingMs = 0;
  /** The notable syncs since the last evaluation. */
  readonly #ended: EndedSync[] = [];
  #wasLastQuick = true;
  #slow: { readonly endedAtMs: number; readonly durationMs: number }[] = [];
  #lastSlow = { endedAtMs: 0, durationMs: 0 };
  /** The number of slow syncs since the last quick one. */
  #runLength = 0;
  #isSlow = false;

  /** How long the sync in flight had taken at the last evaluation, or 0 if there was none. */
  get pendingMs(): number {
    return this.#pendingMs;
  }

  get symptom(): Symptom | undefined {
    const pendingMs = Math.round(this.#pendingMs);
    const lastMs = Math.round(this.#lastSlow.durationMs);
    const expectedMs = this.#runLength > 0 ? 2 * lastMs : 0;
    if (pendingMs >= Math.min(Math.max(expectedMs, MIN_STALL_MS), MAX_STALL_MS)) {
      return { kind: 'stalledDisk', durationMs: pendingMs };
    }
    if (!this.#isSlow) return undefined;
    // A sync in flight is the news only if it is the first slow one, or clearly the slowest.
    const isUnfinished = pendingMs >= this.#limitMs && pendingMs > expectedMs;
    return isUnfinished
      ? { kind: 'slowDisk', durationMs: pendingMs, isUnfinished }
      : { kind: 'slowDisk', durationMs: lastMs };
  }

  syncBegan(atMs: number, sizeBytes: number, isOnLoop: boolean): void {
    this.#limitMs = SLOW_SYNC_MS + Math.floor(sizeBytes / MIN_BYTES_PER_MS);
    this.#beganAtMs = atMs;
    this.#isOnLoop = isOnLoop;
    this.#lostMs = 0;
  }

  syncEnded(endedAtMs: number): void {
    const beganAtMs = this.#beganAtMs ?? endedAtMs;
    const followsQuick = this.#wasLastQuick;
    this.#beganAtMs = undefined;
    this.#wasLastQuick = endedAtMs - beganAtMs < NOTABLE_DELAY_MS;
    if (this.#wasLastQuick) return;
    this.#ended.push({
      beganAtMs,
      endedAtMs,
      isOnLoop: this.#isOnLoop,
      limitMs: this.#limitMs,
      followsQuick,
      lostMs: this.#lostMs,
    });
  }

  /**
   * Takes the gap off the syncs that it delayed. Returns the part of the gap that the disk caused,
   * because a write ran on the event loop.
   */
  discount({ fromMs, toMs, isSuspension }: LoopGap): number {
    const overlap = (beganAtMs: number, endedAtMs: number): number => {
      return Math.max(0, Math.min(endedAtMs, toMs) - Math.max(beganAtMs, fromMs));
    };
    if (this.#beganAtMs !== undefined) this.#lostMs += overlap(this.#beganAtMs, toMs);
    let blockedMs = 0;
    for (const sync of this.#ended) {
      const overlapMs = overlap(sync.beganAtMs, sync.endedAtMs);
      if (sync.isOnLoop && !isSuspension) blockedMs += overlapMs;
      else sync.lostMs += overlapMs;
    }
    return blockedMs;
  }

  evaluate(nowMs: number): void {
    for (const sync of this.#ended.splice(0)) this.#count(sync);
    if (this.#wasLastQuick) this.#runLength = 0;
    this.#pendingMs = this.#beganAtMs === undefined ? 0 : nowMs - this.#beganAtMs - this.#lostMs;
    this.#slow = this.#slow.filter(({ endedAtMs }) => nowMs - endedAtMs < WINDOW_MS);
    const isPendingSlow = this.#pendingMs >= this.#limitMs;
    const calmMs = isPendingSlow ? 0 : nowMs - this.#lastSlow.endedAtMs;
    if (calmMs >= (this.#runLength === 0 ? RECOVERY_MS : EXPIRY_MS)) {
      this.#isSlow = false;
      this.#slow = [];
      // The run stays, so that three slow syncs are named however far apart they are.
      return;
    }
    const totalMs = this.#slow.reduce((sum, { durationMs }) => sum + durationMs, 0);
    this.#isSlow ||=
      this.#runLength >= SLOW_RUN_LENGTH ||
      totalMs + (isPendingSlow ? this.#pendingMs : 0) >= SLOW_TOTAL_MS;
  }

  #count({ beganAtMs, endedAtMs, limitMs, lostMs, followsQuick }: EndedSync): void {
    const durationMs = endedAtMs - beganAtMs - lostMs;
    if (followsQuick || durationMs < limitMs) this.#runLength = 0;
    if (durationMs < limitMs) return;
    this.#runLength += 1;
    this.#lastSlow = { endedAtMs, durationMs };
    this.#slow.push(this.#lastSlow);
  }
}
