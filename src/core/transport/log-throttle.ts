/**
 * Logs at most one warning per minute for each source of bad input (N5), so that a broken peer
 * cannot fill the log. The next warning reports how many were suppressed.
 *
 * A source is a fixed name, or an id that the cluster has issued. It is never text that a caller
 * can choose, so the map stays small.
 */

import { BAD_INPUT_LOG_INTERVAL_MS } from '../base/limits.ts';
import type { Clock, Logger, Scheduler, Timer } from '../base/platform/ports/index.ts';

type Fields = Readonly<Record<string, unknown>>;

interface Silence {
  readonly untilMs: number;
  /** The last suppressed warning, and how many came before it. */
  held?: { readonly event: string; readonly fields: Fields; readonly heldBack: number };
  timer?: Timer | undefined;
}

export class LogThrottle {
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #silences = new Map<string, Silence>();
  #scheduler: Scheduler | undefined;

  /**
   * With a scheduler, the last suppressed warning is logged at the end of its minute, because no
   * further one may come. The owner must then call `close`.
   */
  constructor(logger: Logger, clock: Clock, scheduler?: Scheduler) {
    this.#logger = logger;
    this.#clock = clock;
    this.#scheduler = scheduler;
  }

  warn(source: string, event: string, fields: Fields): void {
    const nowMs = this.#clock.nowMs();
    const silence = this.#silences.get(source);
    const heldBack = silence?.held === undefined ? 0 : silence.held.heldBack + 1;
    if (silence === undefined || nowMs >= silence.untilMs) {
      this.#write(source, { event, fields, heldBack });
      return;
    }
    silence.held = { event, fields, heldBack };
    silence.timer ??= this.#scheduler?.after(silence.untilMs - nowMs, () => this.#release(source));
  }

  /** Logs the counts that are still held back. */
  close(): void {
    this.#scheduler = undefined;
    for (const source of this.#silences.keys()) this.#release(source);
  }

  #release(source: string): void {
    const held = this.#silences.get(source)?.held;
    if (held !== undefined) this.#write(source, held);
  }

  #write(source: string, { event, fields, heldBack }: NonNullable<Silence['held']>): void {
    this.#silences.get(source)?.timer?.cancel();
    this.#silences.set(source, { untilMs: this.#clock.nowMs() + BAD_INPUT_LOG_INTERVAL_MS });
    this.#logger.warn(event, heldBack > 0 ? { ...fields, heldBack } : fields);
  }
}
