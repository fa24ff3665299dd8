/**
 * A logger that also keeps the latest lines from which `why` and `top` reconstruct the cluster's
 * past. A command on another host cannot read the log file, and asks the node for these.
 */

import { MAX_RECENT_EVENTS } from '../../base/limits.ts';
import type { Clock, Logger } from '../../base/platform/ports/index.ts';
import { SYMPTOM_EVENTS } from '../../store/wire/node-status.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Any reader may request the lines, so only these events are kept. None names a key or a client. */
const KEPT_EVENTS: ReadonlySet<string> = new Set([
  'starting',
  'started',
  'resumed',
  'peer-down',
  'configuration-entered',
  'quorum-lost',
  'quorum-back',
  'leader-ready',
  'redis-flushed',
  ...Object.values(SYMPTOM_EVENTS).flatMap((event) => [event, `${event}-ended`]),
]);

export class RecentEvents implements Logger {
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #lines: { readonly atMs: number; readonly fields: Fields }[] = [];

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  info(event: string, fields?: Fields): void {
    this.#keep(event, fields);
    this.#logger.info(event, fields);
  }

  warn(event: string, fields?: Fields): void {
    this.#keep(event, fields);
    this.#logger.warn(event, fields);
  }

  error(event: string, fields?: Fields): void {
    this.#keep(event, fields);
    this.#logger.error(event, fields);
  }

  /** Returns the lines as a JSON array. Each has an age, because the clocks of hosts differ. */
  describe(): string {
    const nowMs = this.#clock.nowMs();
    return JSON.stringify(
      this.#lines.map(({ atMs, fields }) => ({ ...fields, ageMs: Math.round(nowMs - atMs) })),
    );
  }

  #keep(event: string, fields: Fields | undefined): void {
    if (!KEPT_EVENTS.has(event)) return;
    // Frequent flushes must not push out the other events, so only the last one is kept.
    const isFlush = event === 'redis-flushed';
    const at = isFlush ? this.#lines.findIndex((line) => line.fields.event === event) : -1;
    if (at !== -1) this.#lines.splice(at, 1);
    this.#lines.push({ atMs: this.#clock.nowMs(), fields: { ...fields, event } });
    if (this.#lines.length > MAX_RECENT_EVENTS) this.#lines.shift();
  }
}
