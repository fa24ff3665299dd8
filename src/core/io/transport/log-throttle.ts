/**
 * Logs at most one warning per minute for each source of bad input (N5), so that a broken peer
 * cannot fill the log. The next warning reports how many were suppressed.
 *
 * A source is a fixed name, or an id that the cluster has issued. It is never text that a caller
 * can choose, so the map stays small.
 */

import { BAD_INPUT_LOG_INTERVAL_MS } from '../../base/limits.js';
import type { Clock, Logger } from '../platform/ports/index.js';

interface Silence {
  untilMs: number;
  heldBack: number;
}

export class LogThrottle {
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #silences = new Map<string, Silence>();

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  warn(source: string, event: string, fields: Readonly<Record<string, unknown>>): void {
    const nowMs = this.#clock.nowMs();
    const silence = this.#silences.get(source);
    if (silence !== undefined && nowMs < silence.untilMs) {
      silence.heldBack++;
      return;
    }
    const heldBack = silence?.heldBack ?? 0;
    this.#silences.set(source, { untilMs: nowMs + BAD_INPUT_LOG_INTERVAL_MS, heldBack: 0 });
    this.#logger.warn(event, heldBack > 0 ? { ...fields, heldBack } : fields);
  }
}
