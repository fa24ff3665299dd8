/**
 * Measures how long a position takes to advance while it is behind its target: one flush of this
 * server's disk, or one Accepted of a follower (E11).
 */

/** Each completed step leaves this share of the longest earlier one in `recentTicks`. */
const DECAY = 7 / 8;

export class StepTime {
  readonly #maxRememberedTicks: number;
  #position: number | undefined;
  #ageTicks = 0;
  #rememberedTicks = 0;

  /** A completed step counts as at most `maxRememberedTicks`, so an outage is soon forgotten. */
  constructor(maxRememberedTicks = 0) {
    this.#maxRememberedTicks = maxRememberedTicks;
  }

  /** The ticks that the step in progress has taken so far, or 0 if there is none. */
  get ageTicks(): number {
    return this.#ageTicks;
  }

  /**
   * The time that a step may be expected to take. It follows the longest recent steps, so that a
   * disk whose times vary does not look fast after one quick flush.
   */
  get recentTicks(): number {
    return Math.max(this.#ageTicks, this.#rememberedTicks);
  }

  tick(position: number, target: number): void {
    const hasAdvanced = position !== (this.#position ?? position);
    this.#position = position;
    if (hasAdvanced) {
      const tookTicks = Math.min(this.#ageTicks, this.#maxRememberedTicks);
      this.#rememberedTicks = Math.max(tookTicks, Math.floor(DECAY * this.#rememberedTicks));
    }
    this.#ageTicks = position < target && !hasAdvanced ? this.#ageTicks + 1 : 0;
  }

  /** Discards the step in progress, whose delay has another cause. */
  restart(): void {
    this.#ageTicks = 0;
  }
}
