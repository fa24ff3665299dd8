/**
 * Injects faults into one direction of a link: frames are delayed, duplicated, reordered or
 * dropped.
 *
 * Heartbeats and data are treated alike. Frames are delivered in the order in which they were sent,
 * except for those that are chosen for reordering. The queue is bounded and drops frames when it is
 * full, as a network does (R1). A delayed frame uses whichever connection is open when it is due.
 */

import { MAX_PEER_SEND_BUFFER_BYTES } from '../base/limits.ts';
import type { Clock, Random, Scheduler, Timer } from '../base/platform/ports/index.ts';
import type { LinkFault } from '../store/wire/link-fault.ts';

export interface FaultyDirectionOptions {
  readonly fault: LinkFault;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  /** Called for each frame when it is due. */
  readonly deliver: (frame: Uint8Array) => void;
  /**
   * Called while a large frame passes the rate limit. A real link would deliver pieces of the frame
   * in that time, which show the receiver that the sender is alive (E15).
   */
  readonly onPiece?: () => void;
}

interface HeldFrame {
  readonly frame: Uint8Array;
  readonly dueMs: number;
  /** When the first piece of the frame would arrive. It is after `dueMs` for a small frame. */
  readonly firstPieceMs: number;
}

/** The minimum extra delay of a reordered frame. */
const REORDER_MS = 20;
/** The time between two pieces of a frame. */
const PIECE_MS = 20;

export class FaultyDirection {
  readonly #options: FaultyDirectionOptions;
  /** The delayed frames, sorted by due time and then by the order in which they were sent. */
  #held: HeldFrame[] = [];
  #heldBytes = 0;
  /** The due time of the last frame that was not reordered. */
  #lastDueMs = -Infinity;
  /** When the rate-limited link will have transmitted everything that was sent so far. */
  #freeAtMs = -Infinity;
  #timer: Timer | undefined;

  constructor(options: FaultyDirectionOptions) {
    this.#options = options;
  }

  get isCut(): boolean {
    return this.#options.fault.isCut;
  }

  /** The bytes that the rate-limited link has not transmitted yet. */
  get waitingBytes(): number {
    const { clock, fault } = this.#options;
    const { bytesPerSecond = 0 } = fault;
    return (Math.max(0, this.#freeAtMs - clock.nowMs()) * bytesPerSecond) / 1_000;
  }

  get heldCount(): number {
    return this.#held.length;
  }

  send(frame: Uint8Array): void {
    const { fault } = this.#options;
    if (fault.isCut || this.#chance(fault.dropProbability)) return;
    this.#hold(frame);
    if (this.#chance(fault.duplicateProbability)) this.#hold(frame);
  }

  /** Ends the fault and delivers all delayed frames immediately, in order. */
  end(): void {
    this.#timer?.cancel();
    const held = this.#held;
    this.#held = [];
    this.#heldBytes = 0;
    for (const { frame } of held) this.#options.deliver(frame);
  }

  /** Drops all delayed frames, as a cut link would. */
  discard(): void {
    this.#timer?.cancel();
    this.#held = [];
    this.#heldBytes = 0;
  }

  #hold(frame: Uint8Array): void {
    if (this.#heldBytes + frame.length > MAX_PEER_SEND_BUFFER_BYTES) return;
    const nowMs = this.#options.clock.nowMs();
    const dueMs = this.#dueMs(frame.length, nowMs);
    if (dueMs <= nowMs && this.#held.length === 0) {
      this.#options.deliver(frame);
      return;
    }
    this.#heldBytes += frame.length;
    let at = this.#held.length;
    while (at > 0 && this.#held[at - 1]!.dueMs > dueMs) at--;
    const { bytesPerSecond = Infinity } = this.#options.fault;
    const firstPieceMs = dueMs - (frame.length * 1_000) / bytesPerSecond + PIECE_MS;
    this.#held.splice(at, 0, { frame, dueMs, firstPieceMs });
    if (at === 0) this.#arm(nowMs);
  }

  #dueMs(sizeBytes: number, nowMs: number): number {
    const { delayMs, jitterMs, bytesPerSecond, reorderProbability } = this.#options.fault;
    let dueMs = nowMs;
    if (bytesPerSecond !== undefined) {
      this.#freeAtMs = Math.max(nowMs, this.#freeAtMs) + (sizeBytes * 1_000) / bytesPerSecond;
      dueMs = this.#freeAtMs;
    }
    const jitter = jitterMs === 0 ? 0 : (2 * this.#options.random.fraction() - 1) * jitterMs;
    dueMs += Math.max(0, delayMs + jitter);
    // A reordered frame neither delays other frames nor waits for them.
    if (this.#chance(reorderProbability)) return dueMs + REORDER_MS + delayMs;
    this.#lastDueMs = Math.max(dueMs, this.#lastDueMs);
    return this.#lastDueMs;
  }

  #arm(nowMs: number): void {
    this.#timer?.cancel();
    const first = this.#held[0];
    if (first === undefined) return;
    const { scheduler } = this.#options;
    const nextMs = Math.min(first.dueMs, Math.max(first.firstPieceMs, nowMs + PIECE_MS));
    this.#timer = scheduler.after(Math.max(0, nextMs - nowMs), () => this.#release());
  }

  #release(): void {
    const nowMs = this.#options.clock.nowMs();
    // Timers have a resolution of 1 ms, so also deliver the frames due in the next millisecond.
    let count = 0;
    while (count < this.#held.length && this.#held[count]!.dueMs < nowMs + 1) count++;
    for (const { frame } of this.#held.splice(0, count)) {
      this.#heldBytes -= frame.length;
      this.#options.deliver(frame);
    }
    if ((this.#held[0]?.firstPieceMs ?? Infinity) < nowMs + 1) this.#options.onPiece?.();
    this.#arm(nowMs);
  }

  #chance(probability: number): boolean {
    return probability > 0 && this.#options.random.fraction() < probability;
  }
}
