/**
 * The states that a log on disk may hold: the one after each batch, from the last durable batch on.
 *
 * The entries are kept by reference, so a position costs an array of references.
 */

import type { StorageBatch, StoredState } from '../../src/core/log/omnipaxos/model/storage-port.ts';
import { applyBatch, EMPTY_STATE } from '../../src/core/log/storage/format/stored-state.ts';

export interface LogState {
  readonly state: StoredState;
  /** The entries from `compactedIdx` on. */
  readonly entries: readonly Uint8Array[];
}

export class StorageModel {
  /**
   * The states after batch `#firstPosition`, `#firstPosition + 1` and so on, since the last
   * opening.
   */
  #states: LogState[] = [{ state: EMPTY_STATE, entries: [] }];
  #firstPosition = 0;

  get last(): LogState {
    return this.#states.at(-1)!;
  }

  submit(batch: StorageBatch<Uint8Array>): number {
    const state = applyBatch(this.last.state, batch);
    let { entries } = this.last;
    let { compactedIdx } = this.last.state;
    for (const operation of batch) {
      if (operation.kind === 'appendOnPrefix') {
        entries = [...entries.slice(0, operation.fromIdx - compactedIdx), ...operation.entries];
      } else if (operation.kind === 'setSnapshot' && operation.compactedIdx > compactedIdx) {
        entries = entries.slice(operation.compactedIdx - compactedIdx);
        ({ compactedIdx } = operation);
      }
    }
    this.#states.push({ state, entries });
    return this.#firstPosition + this.#states.length - 1;
  }

  /** From now on, a recovered state before `position` is a loss of data. */
  durable(position: number): void {
    this.#states = this.#states.slice(position - this.#firstPosition);
    this.#firstPosition = position;
  }

  /** The position whose state equals the log that was read back, or undefined if there is none. */
  positionOf(found: LogState): number | undefined {
    const at = this.#states.findLastIndex((expected) => isSame(expected, found));
    return at < 0 ? undefined : this.#firstPosition + at;
  }

  /** Starts a new process from `found`, which must be one of the allowed states. */
  reopened(found: LogState): void {
    this.#states = [found];
    this.#firstPosition = 0;
  }

  describe(): string {
    const lengths = this.#states.map(({ state }) => `${state.acceptedIdx}/${state.decidedIdx}`);
    return `positions from ${this.#firstPosition}: accepted/decided ${lengths.join(' ')}`;
  }
}

function isSame(a: LogState, b: LogState): boolean {
  return (
    a.entries.length === b.entries.length &&
    JSON.stringify(a.state) === JSON.stringify(b.state) &&
    a.entries.every((entry, i) => isSameBytes(entry, b.entries[i]!))
  );
}

function isSameBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a === b || (a.length === b.length && a.every((byte, i) => byte === b[i]));
}
