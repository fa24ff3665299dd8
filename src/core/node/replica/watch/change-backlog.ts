/**
 * The changes that are applied, but not yet in the history of watches.
 *
 * An entry replaces a whole table in constant time, but a watch needs a change for each key. Those are
 * recorded in slices while the node serves its other clients. Later changes wait here, so that the
 * history stays in log order (W10).
 */

import type { Removal } from '../../../store/kv/model/change.ts';
import type { StoredValue } from '../../../store/kv/model/paged-string.ts';
import { TableDifference } from '../../../store/kv/table/table-difference.ts';

/** Visiting a row or a change costs as much as copying this many bytes. */
const CHANGE_BYTES = 64;
/** Each new change drains this multiple of its own cost, so the backlog empties under any load. */
const CATCH_UP_FACTOR = 8;

export interface ChangeRecorder {
  put(index: number, key: string, value: StoredValue): void;
  delete(index: number, key: string, removal: Removal): void;
  /** Tells from the present state why an unexpired key is missing from the native table. */
  removalOf(key: string): Removal;
  /** Reports a change that need not be recorded. */
  wake(index: number, key: string): void;
  /** An entry that has overflowed the history matters only to the watches that it may have to wake. */
  needOf(index: number): 'changes' | 'keys' | 'nothing';
}

interface LaterChange {
  readonly index: number;
  readonly key: string;
  readonly value: StoredValue | Removal;
}

export class ChangeBacklog {
  readonly #recorder: ChangeRecorder;
  /** The places before `#first` are cleared, which releases their tables. */
  #items: (TableDifference | LaterChange | undefined)[] = [];
  #first = 0;
  #heldBytes = 0;

  constructor(recorder: ChangeRecorder) {
    this.#recorder = recorder;
  }

  get isEmpty(): boolean {
    return this.#items.length === 0;
  }

  /** The size of the flushed tables that cannot be freed yet. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  addTable(difference: TableDifference): void {
    this.#items.push(difference);
    this.#heldBytes += difference.heldBytes;
  }

  addChange(index: number, key: string, value: StoredValue | Removal): void {
    this.#items.push({
      index,
      key,
      value: typeof value === 'object' ? apartFromEntry(value) : value,
    });
    this.record(CATCH_UP_FACTOR * costOf(key, value));
  }

  /** Records the oldest changes, up to about this size. */
  record(budgetBytes: number): void {
    for (let leftBytes = budgetBytes; leftBytes > 0 && !this.isEmpty;) {
      const item = this.#items[this.#first]!;
      if (item instanceof TableDifference) leftBytes -= this.#recordRow(item);
      else {
        leftBytes -= this.#recordChange(item);
        this.#dropFirst();
      }
    }
  }

  clear(): void {
    while (!this.isEmpty) this.#dropFirst();
  }

  #recordRow(difference: TableDifference): number {
    const { index } = difference;
    const need = this.#recorder.needOf(index);
    if (difference.isDone || need === 'nothing') {
      this.#dropFirst();
      return 0;
    }
    const change = difference.next();
    if (change === undefined) return CHANGE_BYTES;
    const { key, readValue } = change;
    if (need === 'changes')
      return this.#recordChange({
        index,
        key,
        value: readValue?.() ?? this.#recorder.removalOf(key),
      });
    this.#recorder.wake(index, key);
    return CHANGE_BYTES;
  }

  #recordChange({ index, key, value }: LaterChange): number {
    if (typeof value === 'string') this.#recorder.delete(index, key, value);
    else this.#recorder.put(index, key, value);
    return costOf(key, value);
  }

  #dropFirst(): void {
    const item = this.#items[this.#first];
    if (item instanceof TableDifference) {
      item.close();
      this.#heldBytes -= item.heldBytes;
    }
    this.#items[this.#first++] = undefined;
    if (this.#first < this.#items.length) return;
    this.#items = [];
    this.#first = 0;
  }
}

function costOf(key: string, value: StoredValue | Removal): number {
  if (typeof value === 'string' || value.kind === 'u64') return CHANGE_BYTES + key.length;
  return CHANGE_BYTES + key.length + (value.kind === undefined ? value : value.value).length;
}

/** A view would keep its whole log entry alive. */
function apartFromEntry(value: StoredValue): StoredValue {
  if (value.kind === undefined) return value.detached();
  return value.kind === 'bytes' ? { ...value, value: new Uint8Array(value.value) } : value;
}
