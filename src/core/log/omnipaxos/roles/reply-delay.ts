/**
 * Estimates for how long a learner hears nothing while a reply with entries is on its way (R14).
 *
 * A learner sends no heartbeats, so it knows no round trip. If nothing reports the arriving bytes, as
 * in most uses of the library, the silence also includes the time that the entries need on the link.
 */

/** The estimate falls slowly, because a reply that directly follows a duplicate shows no silence at all. */
const DECAY = 0.75;

export class ReplyDelay {
  /** The silence before recent replies. It never includes the wait for a request that was lost. */
  ticks = 0;
  #heardAtTick = 0;
  /** The longest silence since the last reply with new entries, and the longest one before that reply. */
  #silenceTicks = 0;
  #lastSilenceTicks = 0;

  /** Notes that a part of a reply has arrived. */
  onProgress(nowTicks: number): void {
    this.#silenceTicks = Math.max(this.#silenceTicks, nowTicks - this.#heardAtTick);
    this.#heardAtTick = nowTicks;
  }

  /** If the request was repeated, the first one may have been lost, so the silence proves nothing yet. */
  onEntries(nowTicks: number, wasRepeated: boolean): void {
    this.onProgress(nowTicks);
    this.#lastSilenceTicks = this.#silenceTicks;
    this.#silenceTicks = 0;
    if (!wasRepeated) this.ticks = Math.max(this.#lastSilenceTicks, DECAY * this.ticks);
  }

  /** A second copy of the entries shows that the first request was not lost. */
  onDuplicate(): void {
    this.ticks = Math.max(this.ticks, this.#lastSilenceTicks);
  }
}
