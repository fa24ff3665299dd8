/**
 * Expresses the replacement of a whole table as puts and deletes. A difference is created in constant
 * time, and can be read later, while both tables keep changing (W10).
 */

import type { Value } from '../model/value.ts';
import { NO_ROW, type KeyTable } from './key-table.ts';
import type { RowKeeper, Rows } from './rows.ts';

export interface KeyDifference {
  readonly key: string;
  /** Undefined for a deleted key. Call it before the table changes again. */
  readonly readValue: (() => Value) | undefined;
}

/** A table as it was when this view was created. Unlike `FrozenRows`, it can look keys up. */
export class PastTable implements RowKeeper {
  readonly rowCount: number;
  readonly #rows: Rows;
  readonly #table: KeyTable;
  /** The former key of each changed row, or undefined if the row was free. */
  readonly #keptKeys = new Map<number, string | undefined>();
  readonly #keptValues = new Map<string, Value>();

  constructor(rows: Rows, table: KeyTable) {
    this.rowCount = rows.rowCount;
    this.#rows = rows;
    this.#table = table;
    rows.addKeeper(this);
  }

  keep(row: number): void {
    if (!this.#isUnchanged(row)) return;
    const key = this.#rows.keyOf(row);
    this.#keptKeys.set(row, key);
    if (key !== undefined) this.#keptValues.set(key, this.#rows.get(row).value);
  }

  keyOf(row: number): string | undefined {
    return this.#isUnchanged(row) ? this.#rows.keyOf(row) : this.#keptKeys.get(row);
  }

  valueAt(row: number): Value {
    const key = this.#keptKeys.get(row);
    return key === undefined ? this.#rows.get(row).value : this.#keptValues.get(key)!;
  }

  has(key: string): boolean {
    const row = this.#table.find(key);
    return (row !== NO_ROW && this.#isUnchanged(row)) || this.#keptValues.has(key);
  }

  close(): void {
    this.#rows.thaw(this);
  }

  #isUnchanged(row: number): boolean {
    return row < this.rowCount && !this.#keptKeys.has(row);
  }
}

export interface ReplacedTables {
  readonly before: PastTable;
  /** Undefined after a flush. */
  readonly after: PastTable | undefined;
  /** Whether the entry reports this old key separately, so that the difference omits its delete. */
  readonly isRewritten: (key: string) => boolean;
}

/** Lists the deletes and then the puts, each in row order, which is the same on all nodes. */
export class TableDifference {
  readonly index: number;
  readonly heldBytes: number;
  readonly #tables: ReplacedTables;
  #position = 0;

  /** `index` is that of the entry. `heldBytes` is the size of a dropped table that this keeps alive. */
  constructor(index: number, heldBytes: number, tables: ReplacedTables) {
    this.index = index;
    this.heldBytes = heldBytes;
    this.#tables = tables;
  }

  get isDone(): boolean {
    const { before, after } = this.#tables;
    return this.#position === before.rowCount + (after?.rowCount ?? 0);
  }

  /** Examines one more row, and returns undefined if that has no change. */
  next(): KeyDifference | undefined {
    const { before, after, isRewritten } = this.#tables;
    const position = this.#position++;
    if (after === undefined || position < before.rowCount) {
      const key = before.keyOf(position);
      return key === undefined || isRewritten(key) ? undefined : { key, readValue: undefined };
    }
    const row = position - before.rowCount;
    const key = after.keyOf(row);
    return key === undefined ? undefined : { key, readValue: () => after.valueAt(row) };
  }

  /** Until this is called, the tables save every row that changes. */
  close(): void {
    this.#tables.before.close();
    this.#tables.after?.close();
  }
}
