/** Writes a line to the node's log for each discarded Redis command or flush, without keys and values. */

import type { Discard } from '../engine/execution/recorder.ts';
import type { Clock, Logger } from '../../../core/base/platform/ports/index.ts';

/** A full store can discard thousands of commands a second, which must not flood the log (N5). */
const BURST_LINES = 100;
const MS_PER_LINE = 1_000;
/** A command that has stalled the cluster for this long is always logged. */
const STALL_MS = 100;
const MAX_ERROR_BYTES = 400;

export class DiscardLog {
  readonly #logger: Logger;
  readonly #clock: Clock;
  #linesLeft = BURST_LINES;
  #refilledAtMs = 0;
  #heldBack = 0;

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  add({ command, script, user, durationMs, error }: Discard): void {
    const fields = {
      command,
      ...(script !== undefined && { script }),
      user,
      durationMs: Math.round(durationMs),
      error: error.slice(0, MAX_ERROR_BYTES),
    };
    this.warn('redis-command-discarded', fields, durationMs >= STALL_MS);
  }

  warn(event: string, fields: object, isUrgent = false): void {
    const nowMs = this.#clock.nowMs();
    const refill = Math.max(0, nowMs - this.#refilledAtMs) / MS_PER_LINE;
    this.#linesLeft = Math.min(this.#linesLeft + refill, BURST_LINES);
    this.#refilledAtMs = nowMs;
    if (this.#linesLeft >= 1) this.#linesLeft--;
    else if (!isUrgent) {
      this.#heldBack++;
      return;
    }
    this.#logger.warn(event, {
      ...fields,
      ...(this.#heldBack > 0 && { heldBack: this.#heldBack }),
    });
    this.#heldBack = 0;
  }
}
