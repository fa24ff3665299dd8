/**
 * Holds the protocol's events until the application takes them.
 *
 * An application need not ever take events, so the queue is bounded. It keeps at least the newest
 * `KEPT_EVENTS`, and the newest event of each kind, so that a flood of one kind cannot hide the
 * last change of leader or configuration.
 */

import { KEPT_EVENTS } from '../../base/limits.ts';
import type { ProtocolEvent } from './roles/protocol-context.ts';

export class EventQueue {
  #events: ProtocolEvent[] = [];

  push(event: ProtocolEvent): void {
    this.#events.push(event);
    if (this.#events.length >= 2 * KEPT_EVENTS) this.#dropOldest();
  }

  take(): ProtocolEvent[] {
    const events = this.#events;
    this.#events = [];
    return events;
  }

  #dropOldest(): void {
    const newestOfKind = new Map(this.#events.map(({ kind }, at) => [kind, at]));
    const keptFrom = this.#events.length - KEPT_EVENTS;
    this.#events = this.#events.filter(
      ({ kind }, at) => at >= keptFrom || at === newestOfKind.get(kind),
    );
  }
}
