/**
 * Joins the events of a history to its entries.
 *
 * A prefix of the events is a history too: what had begun and not ended has an unknown outcome. So
 * a recorder that dies leaves a history that can be judged.
 */

import { assert } from '../assert.js';
import type { HistoryEntry, HistoryEvent } from './data/history.js';

export class HistoryBook {
  readonly #entries = new Map<number, HistoryEntry>();

  add(event: HistoryEvent): void {
    if (event.kind === 'began') {
      const { client, call, operation } = event;
      assert(!this.#entries.has(event.id), `operation ${event.id} began twice`);
      this.#entries.set(event.id, {
        client,
        call,
        return: undefined,
        operation,
        result: undefined,
      });
      return;
    }
    const open = this.#entries.get(event.id);
    assert(open !== undefined, `operation ${event.id} ended before it began`);
    assert(open.return === undefined, `operation ${event.id} ended twice`);
    if (event.kind === 'failed') this.#entries.delete(event.id);
    else {
      const ended = { ...open, return: event.return, result: event.result };
      this.#entries.set(event.id, event.at === undefined ? ended : { ...ended, at: event.at });
    }
  }

  /** Undefined if it has not begun, or is known to have failed. */
  get(id: number): HistoryEntry | undefined {
    return this.#entries.get(id);
  }

  /** In the order in which they began. */
  entries(): HistoryEntry[] {
    return [...this.#entries.values()];
  }
}
