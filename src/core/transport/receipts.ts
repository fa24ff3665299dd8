/**
 * Decides when a node tells a client that its request is still arriving (R14).
 *
 * The client cannot see that progress, because its kernel accepts megabytes even for a frozen node.
 * Its ping waits behind the request, so without receipts it would give up and send everything again.
 */

/** A frame that takes this long to arrive shows that the link is slow. */
const SLOW_FRAME_MS = 50;
/** This is well below the silence after which a client sends a ping. */
export const RECEIPT_MS = 200;
/**
 * Smaller frames get no receipt. `replicate` asks single small questions, for which some releases
 * take the first message on the connection as the answer.
 */
const MIN_FRAME_BYTES = 4_096;

export class Receipts {
  /** When the incomplete frame began to arrive, or undefined if there is none. */
  #openedAtMs: number | undefined;
  #sentAtMs = -Infinity;

  /** Notes that a further part of a frame has arrived, and returns whether to send a receipt now. */
  onPart(frameBytes: number, nowMs: number): boolean {
    this.#openedAtMs ??= nowMs;
    if (frameBytes < MIN_FRAME_BYTES || nowMs - this.#openedAtMs < SLOW_FRAME_MS) return false;
    if (nowMs - this.#sentAtMs < RECEIPT_MS) return false;
    this.#sentAtMs = nowMs;
    return true;
  }

  onFrame(): void {
    this.#openedAtMs = undefined;
  }
}
