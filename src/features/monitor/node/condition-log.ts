/** Logs when a condition begins and ends, and stays brief about one that comes and goes. */

import type { Logger } from '../../../core/base/platform/ports/index.ts';

/** After this many beginnings in quick succession, one is logged for each interval. */
const BURST_COUNT = 3;
const INTERVAL_MS = 60_000;

type Fields = Readonly<Record<string, unknown>>;

export class ConditionLog {
  readonly #logger: Logger;
  readonly #event: string;
  readonly #fields: Fields;
  #beganAtMs: number | undefined;
  #isLogged = false;
  #longestMs = 0;
  #unloggedCount = 0;
  /** When the whole burst is available again. */
  #refilledAtMs = -Infinity;

  /** The end is logged as `event` with the suffix `-ended`. Both lines have `fields`. */
  constructor(logger: Logger, event: string, fields: Fields = {}) {
    this.#logger = logger;
    this.#event = event;
    this.#fields = fields;
  }

  /** `durationMs` is the time that the condition shows now, or undefined if it does not hold. */
  update(nowMs: number, durationMs: number | undefined): void {
    if (durationMs === undefined) {
      this.#end(nowMs);
      return;
    }
    this.#beganAtMs ??= nowMs;
    this.#longestMs = Math.max(this.#longestMs, durationMs);
    if (this.#isLogged || this.#refilledAtMs - nowMs > (BURST_COUNT - 1) * INTERVAL_MS) return;
    this.#refilledAtMs = Math.max(this.#refilledAtMs, nowMs) + INTERVAL_MS;
    const unloggedCount = this.#unloggedCount > 0 ? this.#unloggedCount : undefined;
    this.#logger.warn(this.#event, { ...this.#fields, durationMs, unloggedCount });
    this.#isLogged = true;
    this.#unloggedCount = 0;
  }

  #end(nowMs: number): void {
    if (this.#beganAtMs === undefined) return;
    const times = { afterMs: Math.round(nowMs - this.#beganAtMs), longestMs: this.#longestMs };
    if (this.#isLogged) this.#logger.info(`${this.#event}-ended`, { ...this.#fields, ...times });
    else this.#unloggedCount += 1;
    this.#beganAtMs = undefined;
    this.#isLogged = false;
    this.#longestMs = 0;
  }
}
