/**
 * Assembles the events of a history (an operation began, ended or failed) into one entry per
 * operation.
 *
 * Any prefix of the events is also a history, in which unfinished operations have an unknown
 * outcome. A recorder that crashes therefore leaves a history that can be checked.
 */

import { assert } from '../../core/base/assert.ts';
import type { HistoryEntry, HistoryEvent } from './data/history.ts';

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

  /** Returns undefined if the operation has not begun, or is known to have failed. */
  get(id: number): HistoryEntry | undefined {
    return this.#entries.get(id);
  }

  /** Returns the entries in the order in which they began. */
  entries(): HistoryEntry[] {
    return [...this.#entries.values()];
  }
}
